import type { Disk, Random } from '@quorate/base';
import type { MemoryStorage } from '@quorate/raft';
import { bootstrapTerm, replacedError } from '@quorate/recovery';
import {
  type DataDirectoryLayout,
  hasSeparateLog,
  type Instance,
  type InstanceRecord,
  isBeginning,
  pairWithLog,
  type Replaced,
  readInstanceRecord,
  unknownInstance,
  unpairLog,
  writeInstanceRecord,
} from '@quorate/storage';
import { newInstanceId } from '../instance/candidate.ts';
import type { ClusterInstanceOptions } from '../instance/cluster-instance.ts';
import type { FirstStart } from './first-start-contract.ts';
import type { MemberStorage } from './member-storage.ts';

type Deps = { readonly disk: Disk; readonly random: Random };
type Ids = Pick<InstanceRecord, 'clusterId' | 'memberId'>;

/** A member that keeps `--force-new-cluster` in its flags gets a new id at each start. */
const formerIdsMax = 16;

export const hasLeaderEntries = (log: MemoryStorage): boolean => log.term(log.lastIndex()) > bootstrapTerm;

const recordOf = ({ clusterId, memberId }: Ids, instance: Instance): InstanceRecord => ({
  clusterId,
  memberId,
  instance,
  confirmedIds: [],
  formerIds: [],
});

async function readOwnRecord(disk: Disk, layout: DataDirectoryLayout, ids: Ids): Promise<InstanceRecord> {
  const record = await readInstanceRecord(disk, layout);
  const isOwn = record?.clusterId === ids.clusterId && record.memberId === ids.memberId;
  return isOwn ? record : { ...recordOf(ids, unknownInstance), pairId: record?.pairId };
}

/** Records how a new directory begins. Call it before the log exists. */
export function recordFirstStart(disk: Disk, layout: DataDirectoryLayout, first: FirstStart): Promise<void> {
  const instance = first.instance ?? { origin: first.bootstrap === undefined ? 'joined' : 'founded' };
  return writeInstanceRecord(disk, layout, recordOf(first, instance));
}

/** Gives a directory a new instance. Call it before `--force-new-cluster` changes the log. */
export async function recordForcedStart({ disk, random }: Deps, layout: DataDirectoryLayout, ids: Ids): Promise<void> {
  const { instance, formerIds, pairId } = await readOwnRecord(disk, layout, ids);
  await writeInstanceRecord(disk, layout, {
    ...recordOf(ids, { origin: 'forced', id: newInstanceId(random) }),
    pairId,
    formerIds: [...formerIds, ...(instance.id === undefined ? [] : [instance.id])].slice(-formerIdsMax),
  });
}

/**
 * Records which clusters a recovery has replaced. Call it when the log has the ids of the new cluster. The first start
 * of a restored member completes the record.
 */
export async function recordReplaced(
  disk: Disk,
  layout: DataDirectoryLayout,
  ids: Ids,
  replaced: Replaced,
): Promise<void> {
  await writeInstanceRecord(disk, layout, { ...(await readOwnRecord(disk, layout, ids)), replaced });
}

/**
 * Reads the instance of an open member.
 * @throws CodedError member/replaced
 */
export async function openInstance(
  { disk, random }: Deps,
  storage: MemberStorage,
  revision: number,
): Promise<ClusterInstanceOptions> {
  const { raftStorage, backend } = storage;
  const { layout } = storage.directory;
  const lastIndex = raftStorage.lastIndex();
  let record = await readOwnRecord(disk, layout, storage);
  // A record in a restored directory may be left from the data before.
  if (storage.found === 'restored' && record.restoredRevision !== revision) {
    const restored = recordOf(storage, { origin: 'restored', revision });
    const replaced = record.instance.id === undefined ? record.replaced : undefined;
    record = { ...restored, pairId: record.pairId, restoredRevision: revision, ...(replaced && { replaced }) };
    await writeInstanceRecord(disk, layout, record);
  }
  if (record.successor !== undefined) throw replacedError(record.successor, layout.root);
  if (hasSeparateLog(layout) && !record.pairId) record = await pairWithLog(disk, layout, record, newInstanceId(random));
  if (!hasSeparateLog(layout) && record.pairId !== undefined) record = await unpairLog(disk, layout, record);
  if (isBeginning(record.instance) && backend.consistentTerm <= bootstrapTerm)
    return { layout, record, watchedIndex: 0 };
  // The old entries that a new member receives may have the candidate of the history before a `--force-new-cluster`.
  return {
    layout,
    record,
    watchedIndex: record.instance.origin === 'joined' ? Number.POSITIVE_INFINITY : Math.max(lastIndex, 1),
  };
}
