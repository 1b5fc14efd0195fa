import type { MemberInfo } from '@quorate/api';
import { assert, type Disk } from '@quorate/base';
import { copyFile, type DataDirectoryLayout, instanceFileName, touchDirectory } from '@quorate/storage';
import { salvageReportPath, unfinishedCopyIn } from '../directory/file-names.ts';
import type { InspectionDeps } from '../directory/inspect-directory.ts';
import { finishMove } from '../directory/journaled-move.ts';
import { type Progress, RecoveryFile, type RestoreWork, type Seat, type Work } from '../directory/recovery-file.ts';
import { RepairHistory } from '../directory/repair-history.ts';
import { removeStagings } from '../directory/salvage-files.ts';
import {
  checkSetAside,
  hasFiles,
  layoutAfterMove,
  layoutOfCopy,
  setAside,
  unusedTime,
} from '../directory/set-aside.ts';
import type { Findings } from './findings.ts';
import type { Plan, Replacement } from './verdict.ts';

/** Changes the members of a running cluster, as a client. */
interface Membership {
  remove(id: bigint): Promise<void>;
  add(peerUrls: readonly string[], isLearner: boolean): Promise<MemberInfo>;
}

/** The steps that need a client, or the code of a member. */
export interface RecoverySteps {
  /** Runs `use` with a connection to this cluster. */
  readonly withMembership: (
    cluster: { readonly clusterId: bigint; readonly clientUrls: readonly string[] },
    use: (membership: Membership) => Promise<void>,
  ) => Promise<void>;
  /** Removes all other members from the files in the directory. */
  force(work: Extract<Work, { kind: 'continue' }>): Promise<void>;
  /** Makes the database in the directory that of a new cluster of this member, and writes its log. */
  beginCluster(work: RestoreWork): Promise<void>;
}

/** The paths that a recovery has left for the operator. */
export interface Changed {
  /** The directory with the files that were set aside. */
  readonly aside?: string | undefined;
  /** The report of a salvage. */
  readonly report?: string | undefined;
}

type FileSteps = InspectionDeps & Pick<RecoverySteps, 'beginCluster'> & Partial<Pick<RecoverySteps, 'force'>>;

/**
 * Carries out a plan. The caller has the lock of the directory.
 */
export async function carryOut(deps: InspectionDeps & RecoverySteps, findings: Findings, plan: Plan): Promise<Changed> {
  const { layout } = findings.own;
  if (plan.replacement !== undefined) await checkSetAside(deps.disk, layout);
  // A cluster that refuses the change leaves the directory as it was.
  const seat = plan.replacement && (await takeSeat(deps, plan.replacement, findings.advertisedUrls));
  const work: Work =
    plan.work.kind === 'rejoin' && seat ? { ...plan.work, join: { ...plan.work.join, seat } } : plan.work;
  const timeMs = await unusedTime(deps.disk, layout, deps.clock.wallMs());
  const [keep, losses] = [findings.choice?.text, plan.losses];
  return changeFiles(deps, layout, { keep, losses, timeMs, isSetAside: false, ...plan.progress, work });
}

/**
 * Begins or continues the work of a recovery. From the first change of a file until the last one, `quorate.recovery`
 * keeps members from starting, and lets a later run finish the work.
 */
export async function changeFiles(deps: FileSteps, layout: DataDirectoryLayout, progress: Progress): Promise<Changed> {
  const { disk, clock } = deps;
  const { work } = progress;
  const file = new RecoveryFile(disk, layout);
  const report = work.kind === 'restore' && work.isSalvage ? salvageReportPath(layout, progress.timeMs) : undefined;
  await file.save({ ...progress, kind: 'working' });
  if (work.kind === 'rejoin' || work.source !== undefined) {
    await finishMove(disk, layout, progress);
    // These files are usually an unfinished copy, but somebody may have put others there since.
    if (await hasFiles(disk, layout)) await setAside(disk, layout, await unusedTime(disk, layout, clock.wallMs()));
  }
  if (work.kind === 'rejoin') await file.save({ kind: 'joining', ...work.join });
  else {
    await install(
      deps,
      layout,
      work,
      work.source && (await layoutAfterMove(disk, layout, progress.timeMs, work.source)),
    );
    if (report !== undefined) await copyFile(disk, salvageReportPath(work.source as DataDirectoryLayout), report);
    await file.remove();
    await removeStagings(disk, layout.member);
  }
  const aside = await layoutOfCopy(disk, layout, progress.timeMs);
  return { aside: (await disk.exists(aside.root)) ? aside.root : undefined, report };
}

/**
 * Returns the files that an interrupted recovery has set aside. With `mayChange`, it first finishes their move, so that
 * the log and the database stay together whichever plan follows.
 */
export async function findFormerFiles(
  disk: Disk,
  layout: DataDirectoryLayout,
  mayChange: boolean,
): Promise<DataDirectoryLayout | undefined> {
  const record = await new RecoveryFile(disk, layout).load();
  if (record?.kind !== 'working') return undefined;
  const { snap, wal } = await layoutOfCopy(disk, layout, record.timeMs);
  if (!(await disk.exists(snap)) && !(await disk.exists(wal))) return undefined;
  if (mayChange) await finishMove(disk, layout, record);
  return layoutOfCopy(disk, layout, record.timeMs);
}

/** Tells whether the files that an interrupted recovery copies still exist. */
export async function canResume(disk: Disk, layout: DataDirectoryLayout, progress: Progress): Promise<boolean> {
  const { work, timeMs, isSetAside } = progress;
  if (work.kind === 'rejoin' || work.source === undefined) return true;
  const moved = await layoutAfterMove(disk, layout, timeMs, work.source);
  const needed =
    work.kind === 'restore'
      ? (['database'] as const)
      : work.rebuilds
        ? (['wal'] as const)
        : (['database', 'wal'] as const);
  for (const part of needed) {
    const isLeft = (await disk.exists(moved[part])) || (!isSetAside && (await disk.exists(work.source[part])));
    if (!isLeft) return false;
  }
  return true;
}

async function takeSeat(steps: RecoverySteps, replacement: Replacement, ownUrls: readonly string[]): Promise<Seat> {
  const { cluster, clientUrls, removedId, added, isLearner, promotes } = replacement;
  const rest = cluster.members.filter((member) => member.id !== removedId && member !== added);
  let member = added;
  if (member === undefined) {
    await steps.withMembership({ clusterId: cluster.clusterId, clientUrls }, async (membership) => {
      if (removedId !== undefined) await membership.remove(removedId);
      member = await membership.add(ownUrls, isLearner);
    });
  }
  assert(member !== undefined, 'the cluster has added the member');
  return { memberId: member.id, members: [...rest, member], promotes };
}

async function install(
  deps: FileSteps,
  layout: DataDirectoryLayout,
  work: Exclude<Work, { kind: 'rejoin' }>,
  source: DataDirectoryLayout | undefined,
): Promise<void> {
  const { disk } = deps;
  await touchDirectory(disk, layout.snap, 'member');
  if (work.kind === 'restore') {
    await copyWhole(disk, (source as DataDirectoryLayout).database, layout.snap, 'db');
    return deps.beginCluster(work);
  }
  if (source !== undefined) await copyMember(disk, source, layout, work.rebuilds);
  // The operator has chosen these files, so earlier findings against them no longer count.
  const history = new RepairHistory(deps, layout);
  const { damage, isMoving } = await history.load();
  if (damage !== undefined || isMoving === true) await history.update({ damage: undefined, isMoving: undefined });
  if (work.forces) await deps.force?.(work);
}

/** The first segment and the database come last, so that an unfinished copy never looks like a usable directory. */
async function copyMember(
  disk: Disk,
  from: DataDirectoryLayout,
  to: DataDirectoryLayout,
  skipsDatabase: boolean,
): Promise<void> {
  await touchDirectory(disk, to.wal, 'member');
  const copyAll = async (source: string, target: string, isWanted: (name: string) => boolean) => {
    for (const name of (await disk.list(source)).filter(isWanted).reverse())
      await copyWhole(disk, `${source}/${name}`, target, name);
  };
  await copyAll(from.member, to.member, (name) => name === instanceFileName);
  await copyAll(from.wal, to.wal, (name) => name === instanceFileName || name.endsWith('.wal'));
  if (skipsDatabase) return;
  await copyAll(from.snap, to.snap, (name) => name.endsWith('.snap') || name.endsWith('.snap.db'));
  await copyAll(from.snap, to.snap, (name) => name === 'db');
}

/** The copy gets its name when it is complete. */
async function copyWhole(disk: Disk, path: string, directory: string, name: string): Promise<void> {
  await copyFile(disk, path, unfinishedCopyIn(directory), { isDatabase: name === 'db' });
  await disk.rename(unfinishedCopyIn(directory), `${directory}/${name}`);
  await disk.syncDirectory(directory);
}
