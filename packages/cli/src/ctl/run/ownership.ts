import { once } from 'node:events';
import { services } from '@quorate/api';
import type { Lock } from '@quorate/client';
import { badArguments, badUsage } from '../../command-line/arguments.ts';
import { ExitError, exitCodes, type Invocation } from '../../command-line/command.ts';
import { noteSignal } from '../../npm-shell.ts';
import { endingSignals } from '../../signal-policy.ts';
import { rangeRendering } from '../output/key-values.ts';
import { type Session, withSession } from '../session.ts';
import { runLocked } from './locked-command.ts';

const { Range } = services.KV.methods;

/** Is aborted by the first SIGINT or SIGTERM, which then do not end the process. */
function endingSignal(): AbortSignal {
  const controller = new AbortController();
  for (const name of endingSignals) {
    process.removeAllListeners(name);
    process.on(name, () => {
      noteSignal();
      controller.abort(new ExitError(exitCodes.failure, 'context canceled'));
    });
  }
  return controller.signal;
}

const aborted = (signal: AbortSignal): Promise<unknown> => (signal.aborted ? Promise.resolve() : once(signal, 'abort'));

const readKey = (session: Session, key: string) => session.call(Range, Range.request.create({ key: Buffer.from(key) }));

/** Keeps the ownership until a signal or its loss. */
async function hold(session: Session, owned: Lock, end: AbortSignal, lostText: string): Promise<void> {
  const response = await readKey(session, owned.key);
  if (response.kvs.length === 0) throw new ExitError(exitCodes.failure, 'lock lost on init');
  session.print(rangeRendering(response, session));
  await Promise.race([
    aborted(end),
    new Promise<void>((resolve) => owned.signal.addEventListener('abort', () => resolve())),
  ]);
  if (!end.aborted) throw new ExitError(exitCodes.failure, lostText);
  await owned.release();
}

export async function lock(invocation: Invocation): Promise<void> {
  const [name, ...command] = invocation.args;
  if (name === undefined) throw badUsage('lock takes a lock name argument and an optional command to execute');
  await withSession(invocation, async (session) => {
    const end = endingSignal();
    // etcdctl takes the default of a session for a TTL of 0 or less.
    const given = invocation.flags.integer('ttl');
    const ttlSeconds = given > 0 ? given : sessionTtlSeconds;
    const owned = await session.client.lock(name, { ttlSeconds, signal: end }).catch((error: unknown) => {
      throw session.failure(error);
    });
    if (command.length === 0) await hold(session, owned, end, 'session expired');
    else await runWithLock(session, owned, command, end);
  });
}

async function runWithLock(session: Session, owned: Lock, command: readonly string[], end: AbortSignal): Promise<void> {
  const { kvs, header } = await readKey(session, owned.key);
  if (kvs.length === 0 || header === undefined) throw new ExitError(exitCodes.failure, 'lock lost on init');
  end.throwIfAborted();
  // The revision of the response is larger than that of any earlier owner.
  const variables = { ETCD_LOCK_KEY: owned.key, ETCD_LOCK_REV: String(header.revision) };
  await runLocked(owned, command, { ...session.program.env, ...variables });
  // After a failure, the end of the session revokes the lease. That gives up soon during an outage.
  await owned.release();
}

/** The default of etcd's sessions. After this time, another candidate wins if this one has stopped. */
const sessionTtlSeconds = 60;

export async function elect(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  const [name, proposal] = args;
  if (name === undefined || args.length > 2) {
    throw badUsage('elect takes one election name argument and an optional proposal argument');
  }
  await withSession(invocation, async (session) => {
    if (proposal !== undefined && flags.isOn('listen')) throw badArguments('proposal given but -l is set');
    if (proposal === undefined && !flags.isOn('listen'))
      throw badArguments('no proposal argument but -l not set', { reason: 'ctl/proposal' });
    const end = endingSignal();
    const election = session.client.election(name);
    if (proposal === undefined) {
      await observe(session, name, end);
      return;
    }
    const options = { ttlSeconds: sessionTtlSeconds, signal: end };
    const leadership = await election.campaign(proposal, options).catch((error: unknown) => {
      throw session.failure(error);
    });
    await hold(session, leadership, end, 'elect: session expired');
  });
}

/** Prints the leader, and each later one, until a signal. */
async function observe(session: Session, name: string, end: AbortSignal): Promise<void> {
  const leaders = session.client.election(name).observe();
  const report = async (): Promise<void> => {
    for await (const leader of leaders) {
      if (leader === undefined) continue;
      const response = await readKey(session, leader.key);
      if (response.kvs.length > 0) session.print(rangeRendering(response, session));
    }
    throw new ExitError(exitCodes.failure, 'elect: observer lost');
  };
  await Promise.race([aborted(end), report()]);
}
