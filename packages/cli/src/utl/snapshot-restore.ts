import { realpath } from 'node:fs/promises';
import { hasCode, noMetrics } from '@quorate/base';
import { NodeClock, NodeDisk, NodeRandom, sha256 } from '@quorate/base/node';
import {
  clockRevision,
  findOwnLog,
  type NewMemberDeps,
  type OwnLog,
  readLastRevision,
  revisionGap,
} from '@quorate/recovery';
import { applyLogToCopy, restoreSnapshot } from 'quorate/parts';
import { badArguments, onlyArgument } from '../command-line/arguments.ts';
import { ExitError, exitCodes, type Invocation } from '../command-line/command.ts';
import { Progress } from '../command-line/progress.ts';
import { tellPerson } from '../command-line/tell-person.ts';
import { consoleLog } from './console-log.ts';
import { failureText, withExitCodes } from './failures.ts';
import { hasPeers, layoutOfFlags, newMemberOf } from './new-member-flags.ts';
import { verifyRestored, wantsVerification } from './verify-restored.ts';

/** Creates the data directory of a member of a new cluster with the content of a snapshot. */
export async function snapshotRestore(invocation: Invocation): Promise<void> {
  const { program, flags } = invocation;
  const source = onlyArgument(invocation, 'snapshot restore requires exactly one argument');
  const bump = flags.integer('bump-revision');
  if (bump > 0 !== flags.isOn('mark-compacted')) {
    throw badArguments('--mark-compacted required if --revision-bump > 0', { reason: 'utl/bump' });
  }
  const log = consoleLog(program, 'restore');
  // A person gets one sentence instead of the steps.
  const logger = program.stderr.isTTY === true ? { ...log, info: () => {} } : log;
  await withExitCodes(async () => {
    const clock = new NodeClock();
    const deps = { clock, disk: new NodeDisk(), logger, metrics: noMetrics, random: new NodeRandom(), sha256 };
    const member = await newMemberOf(flags, clock, logger);
    const dataDir = flags.text('data-dir') || `${flags.text('name')}.etcd`;
    const layout = layoutOfFlags(flags, dataDir);
    const fields = {
      path: source,
      'wal-dir': layout.wal,
      'data-dir': dataDir,
      'snap-dir': layout.snap,
      'initial-memory-map-size': flags.integer('initial-memory-map-size'),
    };
    const progress = new Progress(program.stderr, 'copying');
    const skipsHashCheck = flags.isOn('skip-hash-check');
    const ownLog = skipsHashCheck ? await findOwnLog(deps, await realpath(source).catch(() => source)) : undefined;
    let notes: readonly string[] = [];
    const settleCluster = async (path: string) => {
      const settled = await settle(deps, invocation, path, ownLog);
      notes = settled.notes;
      return {
        member: await newMemberOf(flags, clock, logger, settled.origin),
        bumpRevision: settled.bump,
        marksCompacted: flags.isOn('mark-compacted'),
      };
    };
    try {
      await restoreSnapshot(deps, {
        snapshotPath: source,
        layout,
        member,
        bumpRevision: bump,
        settleCluster,
        skipsHashCheck,
        onStart: () => logger.info('restoring snapshot', fields),
        onNewerData: (text) => logger.warn(text),
        onProgress: (done, total) => (done < total ? progress.report(done, total) : progress.end()),
      });
    } catch (error) {
      if (!hasCode(error, 'restore/open-database')) throw error;
      const { message, cause } = error as Error;
      throw new ExitError(exitCodes.badConnection, `${message}: ${failureText(cause)}`, { cause });
    } finally {
      progress.end();
    }
    for (const note of notes) logger.info(note);
    logger.info('restored snapshot', fields);
    if (wantsVerification(program.env)) await verifyRestored(deps, layout);
    tellPerson(program, `Restored ${source} into ${dataDir}. Start the member with this --data-dir.`, ...notes);
  });
}

/**
 * Completes the copied database with its log, and chooses the bump.
 * @returns also a text for the cluster's token, so that members with different states reject each other. etcd
 * members would otherwise form one cluster with members that etcd's tool has restored without a bump
 */
async function settle(deps: NewMemberDeps, invocation: Invocation, path: string, ownLog: OwnLog | undefined) {
  const { flags } = invocation;
  const lastIndex = ownLog?.hasLaterWrites === true ? await applyLogToCopy(deps, ownLog, path) : undefined;
  const notes = lastIndex === undefined ? [] : ['The last writes come from the write-ahead log beside the database.'];
  const givenBump =
    flags.isSet('bump-revision') || flags.isSet('mark-compacted') ? flags.integer('bump-revision') : undefined;
  // With a given bump, the ids are those of etcd's tool, which may restore the other members.
  if (givenBump !== undefined && lastIndex === undefined) return { bump: givenBump, origin: '', notes };
  const revision = await readLastRevision(deps, path);
  const clockBump = clockRevision(deps.clock.wallMs(), revision) - revision;
  // The members of a cluster are restored at different times, and have only the file in common.
  const bump = givenBump ?? (hasPeers(flags) ? revisionGap : clockBump);
  if (givenBump === undefined) {
    notes.push(`The revision is raised by ${bump} and compacted, so that clients read everything again.`);
    const safeFlags = `--bump-revision=${Math.max(clockBump, 2 * revisionGap)} --mark-compacted`;
    // etcd's tests restore several members without these flags.
    if (hasPeers(flags) && invocation.path.startsWith('quorate '))
      throw badArguments(
        `all members need the same new revision, above that of any earlier restore. Nothing is restored. Add these flags here and for each other member:\n  ${safeFlags}`,
      );
    if (hasPeers(flags))
      notes.push(
        `If clients have used a cluster that was restored after this snapshot was saved, restore all members with ${safeFlags} instead.`,
      );
  }
  return { bump, origin: hasPeers(flags) ? ` ${revision} ${bump} ${lastIndex ?? ''}` : '', notes };
}
