import { join } from 'node:path';
import { services } from '@quorate/api';
import { messageOf, repeat } from '@quorate/base';
import { nodeClock } from '@quorate/base/node';
import { PermissionDeniedError } from '@quorate/client';
import { badArguments, onlyArgument } from '../../command-line/arguments.ts';
import { ExitError, exitCodes, type Invocation } from '../../command-line/command.ts';
import { keyCount, Progress } from '../../command-line/progress.ts';
import { connectDestination } from '../destination.ts';
import { runMirror } from '../mirror/run-mirror.ts';
import { positionPrefix, type Side } from '../mirror/sides.ts';
import { digestOf, readStateFile, type StateFile } from '../mirror/state-file.ts';
import { type Session, withSession } from '../session.ts';
import { warn } from '../transfer/write-keys.ts';

const { Range } = services.KV.methods;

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
  if (flags.isSet('position-key') && flags.text('position-key') === '')
    throw badArguments('--position-key must be a key, or none');
  const prefix = flags.text('prefix');
  const targetPrefix = flags.isOn('no-dest-prefix') ? '' : flags.text('dest-prefix') || prefix;
  const target = { client: await connectDestination(invocation, destination), prefix: Buffer.from(targetPrefix) };
  await withSession(invocation, async (session) => {
    const source = { client: session.client, prefix: Buffer.from(prefix) };
    const sides = { source, target, positionKey: positionKeyOf(session, source, target) };
    let total = 0;
    const progress = new Progress(program.stderr, 'mirror', keyCount);
    const progressTimer = repeat(nodeClock, progressMs, () => progress.report(total));
    const timer = repeat(nodeClock, reportMs, () => {
      progress.end();
      program.stdout.write(`${total}\n`);
    });
    try {
      await reach(session, source, target);
      const onCopied = (keys: number) => {
        total += keys;
      };
      await runMirror(
        { sides, onCopied, warn: (message) => warn(program, message) },
        {
          firstRevision: flags.integer('rev') > 1 ? flags.integer('rev') : 0,
          operationsMax: Math.max(1, flags.integer('max-txn-ops')),
          unknownKeys: flags.text('unknown-keys'),
          readStateFile: () => findStateFile(session, source, target),
        },
      );
    } catch (error) {
      throw session.failure(error);
    } finally {
      timer.cancel();
      progressTimer.cancel();
      progress.end();
      await target.client.close();
    }
  });
}

/** A wrong address ends the command. Later, the mirror waits for a cluster that is down. */
async function reach(session: Session, source: Side, target: Side): Promise<void> {
  const keyOf = ({ prefix }: Side) => (prefix.length > 0 ? prefix : Uint8Array.of(0));
  await session.tryCall(source.client, Range, Range.request.create({ key: keyOf(source), countOnly: true }));
  await target.client.count(keyOf(target)).catch((error: unknown) => {
    if (!(error instanceof PermissionDeniedError)) throw error;
  });
}

/** Different clusters may have the same id, and a restore changes the id. So the addresses name a cluster. */
const nameOf = ({ client, prefix }: Side) => [client.endpoints.toSorted(), prefix.toString('hex')];

function positionKeyOf({ flags }: Session, source: Side, target: Side): Uint8Array | undefined {
  const given = flags.text('position-key');
  if (given === 'none') return undefined;
  const name = JSON.stringify([nameOf(source), target.prefix.toString('hex')]);
  return Buffer.from(given || `${positionPrefix}${digestOf(name)}`);
}

async function findStateFile({ flags, program }: Session, ...sides: Side[]): Promise<StateFile | undefined> {
  const given = flags.text('state-file');
  if (given !== '')
    return readStateFile(given).catch((error: unknown) => {
      throw new ExitError(exitCodes.failure, `cannot use --state-file: ${messageOf(error)}`);
    });
  const { XDG_STATE_HOME, HOME, LOCALAPPDATA } = program.env;
  const folder = XDG_STATE_HOME || LOCALAPPDATA || (HOME && join(HOME, '.local', 'state'));
  const name = `mirror-${digestOf(JSON.stringify(sides.map(nameOf)))}.jsonl`;
  return folder ? readStateFile(join(folder, 'quorate', name)).catch(() => undefined) : undefined;
}
