import type { MemberInfo } from '@quorate/api';
import { assert, type Disk } from '@quorate/base';
import { LogStatusFile } from '@quorate/replica/core';
import { copyFile, type DataDirectoryLayout, instanceFileName, touchDirectory } from '@quorate/storage';
import type { InspectionDeps } from '../directory/inspect-directory.ts';
import { type Progress, RecoveryFile, type Seat, type Source, type Work } from '../directory/recovery-file.ts';
import { RepairJournal } from '../directory/repair-journal.ts';
import { layoutOfCopy, recordNames, removeFiles, setAside, unusedTime } from '../directory/set-aside.ts';
import type { Findings } from './findings.ts';
import type { Plan, Replacement } from './plan-recovery.ts';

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
  force(): Promise<void>;
  /** Makes the database in the directory that of a new cluster of this member, and writes its log. */
  beginCluster(): Promise<void>;
}

/**
 * Carries out a plan. The caller has the lock of the directory. From the first change of a file until the last one,
 * `quorate.recovery` keeps members from starting, and lets a later run finish the work.
 * @returns the directory with the files that were set aside, if there is one
 */
export async function carryOut(
  deps: InspectionDeps & RecoverySteps,
  findings: Findings,
  plan: Plan,
): Promise<string | undefined> {
  const { disk, clock } = deps;
  const { layout } = findings.own;
  const file = new RecoveryFile(disk, layout);
  // A cluster that refuses the change leaves the directory as it was.
  const seat = plan.replacement && (await takeSeat(deps, plan.replacement, findings.advertisedUrls));
  const work: Work =
    plan.work.kind === 'rejoin' && seat ? { ...plan.work, join: { ...plan.work.join, seat } } : plan.work;
  const progress: Progress = plan.progress ?? {
    work,
    keep: findings.choice?.text,
    timeMs: await unusedTime(disk, layout, clock.wallMs()),
    isSetAside: false,
  };
  await file.save({ ...progress, kind: 'working' });
  if (!progress.isSetAside && (work.kind === 'rejoin' || work.source !== undefined)) {
    await setAside(disk, layout, progress.timeMs);
    await file.save({ ...progress, kind: 'working', isSetAside: true });
  }
  const aside = await layoutOfCopy(disk, layout, progress.timeMs);
  const filesOf = (source: Source) => (source === 'own' ? aside : source);
  switch (work.kind) {
    case 'rejoin':
      await file.save({ kind: 'joining', ...work.join });
      break;
    case 'continue':
      if (work.source !== undefined) await copyMember(disk, filesOf(work.source), layout, work.rebuilds);
      await removeMarks(deps, layout);
      if (work.forces) await deps.force();
      await file.remove();
      break;
    case 'restore': {
      const { source } = work;
      await removeUnfinishedCopy(disk, layout);
      const isSaved = source !== 'own' && 'snapshotPath' in source;
      await copyFile(disk, isSaved ? source.snapshotPath : filesOf(source).database, layout.database, {
        isDatabase: true,
      });
      await disk.syncDirectory(layout.snap);
      await deps.beginCluster();
      await file.remove();
      break;
    }
    default:
      work satisfies never;
  }
  return (await disk.exists(aside.root)) ? aside.root : undefined;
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

/** Everything else was set aside, so these files are from an interrupted copy, whose source still exists. */
async function removeUnfinishedCopy(disk: Disk, layout: DataDirectoryLayout): Promise<void> {
  await touchDirectory(disk, layout.snap, 'member');
  for (const directory of [layout.snap, layout.wal]) await removeFiles(disk, directory);
  for (const name of recordNames) await disk.removeAll(`${layout.member}/${name}`);
  await disk.syncDirectory(layout.member);
}

async function copyMember(
  disk: Disk,
  from: DataDirectoryLayout,
  to: DataDirectoryLayout,
  skipsDatabase: boolean,
): Promise<void> {
  await removeUnfinishedCopy(disk, to);
  await touchDirectory(disk, to.wal, 'member');
  const copyAll = async (source: string, target: string, isWanted: (name: string) => boolean) => {
    for (const name of (await disk.list(source)).filter(isWanted))
      await copyFile(disk, `${source}/${name}`, `${target}/${name}`);
    await disk.syncDirectory(target);
  };
  if (!skipsDatabase) await copyAll(from.snap, to.snap, (name) => /^db$|\.snap(\.db)?$/.test(name));
  await copyAll(from.wal, to.wal, (name) => name.endsWith('.wal') || name === instanceFileName);
  await copyAll(from.member, to.member, (name) => name === instanceFileName);
}

/** The operator has chosen these files, so earlier findings against them no longer count. */
async function removeMarks(deps: InspectionDeps, layout: DataDirectoryLayout): Promise<void> {
  const journal = new RepairJournal(deps, layout);
  if ((await journal.load()).damage !== undefined) await journal.update({ damage: undefined });
  const status = new LogStatusFile(deps.disk, layout);
  if ((await status.load()).kind === 'stale') await status.save({ kind: 'complete' });
}
