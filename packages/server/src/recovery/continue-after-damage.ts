import { isUnreadable, messageOf, noMetrics, silentLogger } from '@quorate/base';
import {
  automaticMarkPath,
  changeFiles,
  damageShownBy,
  listCopies,
  type Progress,
  purgeCopies,
  RecoveryFile,
  readRevision,
  removeStagings,
  type SalvageResult,
  salvage,
  salvageWork,
  stagingIn,
  TolerantDisk,
  unusedTime,
  withLock,
} from '@quorate/recovery';
import {
  type DataDirectoryLayout,
  hasMemberData,
  hasSeparateLog,
  layoutOf,
  readInstanceRecord,
} from '@quorate/storage';
import type { MemberConfig } from '../config/config.ts';
import type { MemberDeps } from '../member/member-deps.ts';
import { otherPeerUrls } from '../membership/bootstrap/join-cluster.ts';
import { beginCluster } from './begin-cluster.ts';
import { repairConfigOf } from './repair-config.ts';

/** It stands in place of `--keep` in the record of the recovery, so that a start knows its own interrupted work. */
const flag = '--continue-after-damage';

/**
 * Calls `open`. With `--continue-after-damage`, the only member of a cluster salvages files that `open` cannot heal,
 * and calls `open` again.
 */
export async function openContinued<Opened>(
  deps: MemberDeps,
  config: MemberConfig,
  open: () => Promise<Opened>,
): Promise<Opened> {
  if (config.continuesAfterDamage !== true) return open();
  await finishContinuation(deps, config);
  try {
    return await open();
  } catch (error) {
    if (!(await continueAfterDamage(deps, config, error))) throw error;
    return open();
  }
}

/** Finishes the salvage that a crash has interrupted. It leaves the work of `quorate recover` alone. */
export async function finishContinuation(deps: MemberDeps, config: MemberConfig): Promise<void> {
  const layout = layoutOf(config.dataDir, config.walDir);
  const load = async () => {
    const record = await new RecoveryFile(deps.disk, layout).load();
    if (record?.kind !== 'working' || record.keep !== flag || record.work.kind === 'replace') return undefined;
    return { ...record, work: record.work };
  };
  if (config.continuesAfterDamage !== true || (await load()) === undefined) return;
  await withLock(
    deps,
    layout,
    async () => {
      const progress = await load();
      if (progress !== undefined) await install(deps, config, layout, progress);
    },
    'change',
  );
}

/** Salvages the files if the error shows damage and the flag allows that. @returns whether it has */
export async function continueAfterDamage(deps: MemberDeps, config: MemberConfig, error: unknown): Promise<boolean> {
  const isDamage = damageShownBy(error)?.kind === 'unusable' || isUnreadable(error);
  if (config.continuesAfterDamage !== true || !isDamage) return false;
  const layout = layoutOf(config.dataDir, config.walDir);
  const reason =
    (await findObstacleInFlags(deps, config, layout)) ??
    (await withLock(deps, layout, () => salvageInPlace(deps, config, layout), 'change').catch(messageOf));
  if (reason !== undefined) deps.logger.warn('cannot continue after the damage', { reason });
  return reason === undefined;
}

async function findObstacleInFlags(deps: MemberDeps, config: MemberConfig, layout: DataDirectoryLayout) {
  if (otherPeerUrls(config).length > 0 || (config.autopilot?.joinUrls.length ?? 0) > 0)
    return 'the flags name other members';
  if (hasSeparateLog(layout) && !((await hasMemberData(deps, layout)) && (await deps.disk.exists(layout.database))))
    return 'the volume of the log or of the database may only be unmounted';
  return undefined;
}

/** @returns the reason if the member must not continue */
async function salvageInPlace(deps: MemberDeps, config: MemberConfig, layout: DataDirectoryLayout) {
  const { disk, clock } = deps;
  deps.onStartStep?.('healing damaged files');
  await removeStagings(disk, layout.member);
  const timeMs = await unusedTime(disk, layout, clock.wallMs());
  await purgeCopies(deps, layout, 'salvage', timeMs);
  try {
    const result = await salvage(
      deps,
      repairConfigOf(config),
      [{ kind: 'directory', layout }],
      stagingIn(layout.member, timeMs),
    );
    const obstacle = await findObstacleInFiles(deps, layout, result);
    if (obstacle !== undefined) return obstacle;
    let earlierRevision = 0;
    const reading = { ...deps, disk: new TolerantDisk(disk) };
    for (const { database } of await listCopies(disk, layout))
      earlierRevision = Math.max(earlierRevision, await readRevision(reading, database));
    await (await disk.open(automaticMarkPath(layout, timeMs), { write: true, create: true })).close();
    await install(deps, config, layout, {
      ...salvageWork(result, earlierRevision),
      keep: flag,
      timeMs,
      isSetAside: false,
    });
    return undefined;
  } finally {
    if ((await new RecoveryFile(disk, layout).load()) === undefined) await removeStagings(disk, layout.member);
  }
}

async function findObstacleInFiles({ disk }: MemberDeps, layout: DataDirectoryLayout, result: SalvageResult) {
  const { state, auth, counts } = result.facts;
  const record = await readInstanceRecord(new TolerantDisk(disk), layout);
  const ownId = result.memberId ?? record?.memberId;
  const [only, second] = state.members;
  // The instance file still knows a member that the lost end of the log has added.
  const hasMetOthers = record?.confirmedIds.some((id) => !state.removedIds.includes(id)) === true;
  if (only === undefined || second !== undefined || only.id !== ownId || hasMetOthers || result.areMembersUncertain)
    return 'the files do not prove that this member is the only one of its cluster';
  if (result.keys === 0) return 'no key is intact';
  if (auth.isSwitchedOn || auth.password !== undefined) return 'the state of authentication is lost';
  return counts.unchecked > 0 ? 'a value is damaged, and nothing shows which one' : undefined;
}

async function install(deps: MemberDeps, config: MemberConfig, layout: DataDirectoryLayout, progress: Progress) {
  const quiet = { ...deps, logger: silentLogger, metrics: noMetrics };
  const steps = { ...quiet, beginCluster: (bump: number) => beginCluster(quiet, config, layout, bump) };
  const { aside, report } = await changeFiles(steps, layout, progress);
  const fields = { losses: progress.losses ?? [], report: report ?? '', 'damaged-files': aside ?? '' };
  deps.logger.error('continuing after damage with the newest intact state', fields);
}
