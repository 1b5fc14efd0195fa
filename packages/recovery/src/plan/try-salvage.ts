import { type DataDirectoryLayout, readInstanceRecord, readLogRecord } from '@quorate/storage';
import { readRevision } from '../directory/database-overview.ts';
import type { InspectionDeps } from '../directory/inspect-directory.ts';
import { listCopies } from '../directory/set-aside.ts';
import { TolerantDisk } from '../directory/tolerant-disk.ts';
import type { RepairConfig } from '../repair-config.ts';
import { type SalvageDeps, salvage } from '../salvage/salvage.ts';
import type { SalvageTrial } from './plan-repair.ts';

/** Salvages the files of a member into `staged`. */
export async function trySalvage(
  deps: SalvageDeps,
  config: RepairConfig,
  layout: DataDirectoryLayout,
  staged: DataDirectoryLayout,
): Promise<SalvageTrial> {
  const result = await salvage(deps, config, [{ kind: 'directory', layout }], staged);
  const record = await readInstanceRecord(new TolerantDisk(deps.disk), layout);
  return { result, record, otherRevision: await readEarlierRevision(deps, layout), wallMs: deps.clock.wallMs() };
}

/** Returns the highest revision in the files that were set aside, and of the restore that has begun a separate log. */
export async function readEarlierRevision(deps: InspectionDeps, layout: DataDirectoryLayout): Promise<number> {
  const reading = { ...deps, disk: new TolerantDisk(deps.disk) };
  let revision = (await readLogRecord(reading.disk, layout))?.instance.revision ?? 0;
  for (const { database } of await listCopies(deps.disk, layout))
    revision = Math.max(revision, await readRevision(reading, database));
  return revision;
}
