import { join } from 'node:path';
import { messageOf, repeat } from '@quorate/base';
import { nodeClock } from '@quorate/base/node';
import { badArguments, onlyArgument } from '../../command-line/arguments.ts';
import { ExitError, exitCodes, type Invocation } from '../../command-line/command.ts';
import { keyCount, Progress } from '../../command-line/progress.ts';
import { connectDestination } from '../destination.ts';
import { Copier } from '../mirror/copier.ts';
import type { Sides } from '../mirror/sides.ts';
import { digestOf, WrittenKeys } from '../mirror/written-keys.ts';
import { type Session, withSession } from '../session.ts';
import { warn } from '../transfer/write-keys.ts';

const reportMs = 30_000;
const progressMs = 250;

/** Copies the keys of one cluster to another one, and then all changes. It ends only with an error. */
export async function makeMirror(invocation: Invocation): Promise<void> {
  const { flags, program } = invocation;
  const destination = onlyArgument(invocation, 'make-mirror takes one destination argument');
  if (flags.isOn('no-dest-prefix') && flags.text('dest-prefix') !== '') {
    throw badArguments('`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one');
  }
  if (!['stop', 'keep', 'delete'].includes(flags.text('unknown-keys')))
    throw badArguments('--unknown-keys must be stop, keep or delete');
  const prefix = flags.text('prefix');
  const targetPrefix = flags.isOn('no-dest-prefix') ? '' : flags.text('dest-prefix') || prefix;
  const target = await connectDestination(invocation, destination);
  await withSession(invocation, async (session) => {
    const sides = {
      source: { client: session.client, prefix: Buffer.from(prefix) },
      target: { client: target, prefix: Buffer.from(targetPrefix) },
    };
    const written = new WrittenKeys();
    const copier = new Copier(session, sides, written);
    const progress = new Progress(program.stderr, 'mirror', keyCount);
    const progressTimer = repeat(nodeClock, progressMs, () => progress.report(copier.total));
    const timer = repeat(nodeClock, reportMs, () => {
      progress.end();
      program.stdout.write(`${copier.total}\n`);
    });
    try {
      await openState(session, sides, written);
      await copier.run();
    } catch (error) {
      throw session.failure(error);
    } finally {
      timer.cancel();
      progressTimer.cancel();
      progress.end();
      await Promise.all([target.close(), written.close()]);
    }
  });
}

/** A mirror also runs without its default file, as on a read-only file system. It then deletes nothing at its start. */
async function openState({ flags, program }: Session, { source, target }: Sides, written: WrittenKeys): Promise<void> {
  const { XDG_STATE_HOME, HOME, LOCALAPPDATA } = program.env;
  const folder = XDG_STATE_HOME || LOCALAPPDATA || (HOME && join(HOME, '.local', 'state'));
  // Different clusters may have the same id, so the addresses name the file.
  const names = [source, target].map(({ client, prefix }) => [client.endpoints.toSorted(), prefix.toString('hex')]);
  const given = flags.text('state-file');
  const path = given || (folder && join(folder, 'quorate', `mirror-${digestOf(JSON.stringify(names))}.jsonl`));
  const problem = path ? await written.open(path).catch(messageOf) : 'HOME is not set';
  if (problem === undefined) return;
  if (given !== '') throw new ExitError(exitCodes.failure, `cannot use --state-file: ${problem}`);
  warn(program, `the mirror has no state file (${problem}), so a restart may stop and ask; set --state-file`);
}
