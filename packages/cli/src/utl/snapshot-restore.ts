import { hasCode, noMetrics } from '@quorate/base';
import { NodeClock, NodeDisk, NodeRandom, sha256 } from '@quorate/base/node';
import { restoreSnapshot } from 'quorate/parts';
import { badArguments, onlyArgument } from '../command-line/arguments.ts';
import { ExitError, exitCodes, type Invocation } from '../command-line/command.ts';
import { Progress } from '../command-line/progress.ts';
import { tellPerson } from '../command-line/tell-person.ts';
import { consoleLog } from './console-log.ts';
import { failureText, withExitCodes } from './failures.ts';
import { layoutOfFlags, newMemberOf } from './new-member-flags.ts';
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
    try {
      await restoreSnapshot(deps, {
        snapshotPath: source,
        layout,
        member,
        bumpRevision: bump,
        skipsHashCheck: flags.isOn('skip-hash-check'),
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
    logger.info('restored snapshot', fields);
    if (wantsVerification(program.env)) await verifyRestored(deps, layout);
    tellPerson(program, `Restored ${source} into ${dataDir}. Start the member with this --data-dir.`);
  });
}
