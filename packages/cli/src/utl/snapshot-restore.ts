import { realpath } from 'node:fs/promises';
import { hasCode, noMetrics } from '@quorate/base';
import { NodeClock, NodeDisk, NodeRandom, sha256 } from '@quorate/base/node';
import {
  chooseRevision,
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
import { hasPeers, layoutOfFlags, newMemberOf, revisionNotes } from './new-member-flags.ts';
import { verifyRestored, wantsVerification } from './verify-restored.ts';

/** Under the names of etcd's tools, the command must pass etcd's tests. */
const isOwnName = ({ path }: Invocation): boolean => path.startsWith('quorate ');

/** Creates the data directory of a member of a new cluster with the content of a snapshot. */
export async function snapshotRestore(invocation: Invocation): Promise<void> {
  const { program, flags } = invocation;
  const source = onlyArgument(invocation, 'snapshot restore requires exactly one argument');
  const bump = flags.integer('bump-revision');
  if (!isOwnName(invocation) && bump > 0 !== flags.isOn('mark-compacted')) {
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
      const { origin, notes: settledNotes, ...mark } = await settle(deps, invocation, path, ownLog);
      notes = settledNotes;
      return { member: await newMemberOf(flags, clock, logger, origin), ...mark };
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
  const log = ownLog?.hasLaterWrites === true ? await applyLogToCopy(deps, ownLog, path) : undefined;
  const notes = log === undefined ? [] : ['The last writes come from the write-ahead log beside the database.'];
  const marksCompacted = flags.isOn('mark-compacted');
  const mark = { marksCompacted, from: { fromRevision: log?.committedRevision } };
  const isGiven = flags.isSet('bump-revision') || (flags.isSet('mark-compacted') && !isOwnName(invocation));
  const givenBump = isGiven ? flags.integer('bump-revision') : undefined;
  // With flags that etcd's tool accepts, the ids are those of that tool, which may restore the other members.
  if (givenBump !== undefined && givenBump > 0 === marksCompacted && log === undefined)
    return { ...mark, bumpRevision: givenBump, origin: '', notes };
  const revision = await readLastRevision(deps, path);
  const chosenBump = chooseRevision(deps.clock.wallMs(), revision) - revision;
  // The members of a cluster are restored at different times, and have only the file in common.
  const lacksBump = givenBump === undefined && hasPeers(flags);
  if (lacksBump && isOwnName(invocation))
    throw badArguments(
      `all members need the same new revision, above that of any earlier restore. Nothing is restored. If any member runs etcd, all members also need --mark-compacted. Add this flag here and for each other member:\n  --bump-revision=${chosenBump}`,
    );
  // etcd's tests restore several members without a bump.
  const bumpRevision = givenBump ?? (lacksBump ? revisionGap : chosenBump);
  const etcdFlags = `--bump-revision=${givenBump ?? chosenBump} --mark-compacted`;
  if (bumpRevision > 0) notes.push(...revisionNotes(revision + bumpRevision, marksCompacted, etcdFlags));
  if (lacksBump)
    notes.push(
      'You also need these flags if clients have used a cluster that was restored after this snapshot was saved.',
    );
  const origin = ` ${revision} ${bumpRevision} ${log?.lastIndex ?? ''}${marksCompacted ? ' compacted' : ''}`;
  return { ...mark, bumpRevision, origin: hasPeers(flags) ? origin : '', notes };
}
