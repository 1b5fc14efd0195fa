import { type KeyValue, op } from '@quorate/client';
import { chance, pick } from '@quorate/simulated-io';
import { abortReason, createController, type Program } from './program.ts';

export const queueNames = ['lock', 'election'] as const;
export const fencedPrefix = 'fenced/';

/** Takes a lock or becomes the leader, and writes its token under the condition of the lock. */
export async function hold(program: Program): Promise<void> {
  const { model, client, random } = program;
  const { log } = model;
  const name = pick(random, queueNames);
  const controller = createController();
  program.sometime(0.2, () => controller.abort(abortReason));
  const options = { ttlSeconds: 2, waitMs: pick(random, [0, 500, 2_000]), signal: controller.signal };
  const lock = await (name === 'lock'
    ? client.lock(name, { ...options, etcd3: chance(random, 0.3) })
    : client.elect(name, program.nextValue(), options));
  const holder = { name, lock, log };
  model.holders.add(holder);
  try {
    const held = [...model.holders].filter((one) => one.name === name && one.lock.isHeld && !model.isDisturbed(one));
    model.check('exclusion', held.length <= 1, `${held.map((one) => one.lock.key).join(' and ')} are held`);
    await program.pause(400);
    const { succeeded } = await client
      .namespace(fencedPrefix)
      .transaction()
      .if(lock.condition)
      .do(op.put(name, String(lock.token)))
      .commit();
    model.check(
      'condition',
      succeeded || !lock.isHeld || model.isDisturbed(holder),
      `${lock.key} is held and its condition is false`,
    );
    if (succeeded) return;
    // The program goes on until the client tells it about the loss.
    model.finalChecks.push(() => model.check('lost-key', lock.signal.aborted, `${lock.key} is held without its key`));
    while (!lock.signal.aborted) await program.pause(200);
  } finally {
    model.holders.delete(holder);
    await lock.release();
  }
}

/** An observer reports only leaders that have existed, and none when all candidates have left. */
export async function observe(program: Program): Promise<void> {
  const { model, client } = program;
  let last: KeyValue | undefined;
  model.finalChecks.push(() =>
    model.check('observe', program.isClosed || last === undefined, `${last?.key} remains the leader`),
  );
  for await (const leader of client.election('election').observe()) {
    last = leader;
    if (leader === undefined) continue;
    const change = { ...leader, revision: leader.modRevision };
    model.finalChecks.push(() =>
      model.check(
        'observe',
        model.logs.some((log) => log.has(change)),
        `${leader.key} was no candidate`,
      ),
    );
  }
}

/** Grants a lease, and may close the client while the grant is on its way. */
export async function useLease(program: Program): Promise<void> {
  const { model, client, random } = program;
  const { log } = model;
  const granted = client.grantLease(2);
  if (chance(random, 0.3)) void program.pause(2).then(() => program.close());
  const lease = await granted;
  try {
    for (let i = 0; i < 6 && !program.isClosed; i++) await program.pause(500);
    const { remainingSeconds } = await client.leases.timeToLive(lease.id);
    model.check(
      'lease',
      remainingSeconds >= 0 || !lease.isAlive || log !== model.log,
      `the expired lease ${lease.id} is alive`,
    );
  } finally {
    if (!program.isClosed) await lease.revoke();
  }
}
