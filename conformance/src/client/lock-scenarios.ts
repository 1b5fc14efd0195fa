import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { NodeClock } from '@quorate/base/node';
import { type Client, LeaseLostError, type Lock, op } from '@quorate/client';
import { waitUntil } from '@quorate/testing/network';
import type { HolderReport } from './lock-holder.ts';
import type { Scenario, ScenarioCluster } from './scenario.ts';

const ttlSeconds = 3;
const waitMs = 20_000;

/** Writes as the holder of a lock. @returns whether the cluster has accepted it */
async function writeFenced(client: Client, lock: Lock, value: string): Promise<boolean> {
  return (await client.transaction().if(lock.condition).do(op.put('resource', value)).commit()).succeeded;
}

async function leaseThroughLeaderLoss(cluster: ScenarioCluster): Promise<void> {
  const client = cluster.connect();
  const lease = await client.grantLease(ttlSeconds);
  await client.put('leased', 'x', { lease });
  const leader = await cluster.leader();
  await leader.kill();
  await sleep(2 * ttlSeconds * 1000);
  assert.equal(lease.isAlive, true, 'the client has renewed the lease');
  assert.equal((await client.get('leased'))?.value, 'x');
  await leader.start();
  await lease.revoke();
  assert.equal(await client.get('leased'), undefined);
}

async function lockThroughLeaderLoss(cluster: ScenarioCluster): Promise<void> {
  const [first, second] = [cluster.connect(), cluster.connect()];
  const lock = await first.lock('job', { ttlSeconds });
  let next: Lock | undefined;
  const waiting = second.lock('job', { ttlSeconds }).then((got) => {
    next = got;
  });
  const leader = await cluster.leader();
  await leader.kill();
  await sleep(1.5 * ttlSeconds * 1000);
  assert.deepEqual([lock.isHeld, next], [true, undefined], 'the first client keeps the lock');
  assert.equal(await writeFenced(first, lock, 'first'), true);
  await lock.release();
  await waiting;
  assert.ok(next !== undefined && next.token > lock.token);
  assert.deepEqual([await writeFenced(first, lock, 'late'), await writeFenced(second, next, 'second')], [false, true]);
  await next.release();
  await leader.start();
}

/** The holder loses the connection to all members for longer than the time to live. */
async function lockOfCutOffClient(cluster: ScenarioCluster): Promise<void> {
  const [first, second] = [cluster.connect(), cluster.connect()];
  let isHeldAtHandover: boolean | undefined;
  const work = first.withLock(
    'cut-off',
    async (lock) => {
      first.setEndpoints(['http://127.0.0.1:9']);
      const next = await second.lock('cut-off', { ttlSeconds });
      isHeldAtHandover = lock.isHeld;
      assert.equal(lock.signal.aborted, true);
      await next.release();
    },
    { ttlSeconds },
  );
  await assert.rejects(work, LeaseLostError);
  assert.equal(isHeldAtHandover, false, 'the first client knows that it may have lost the lock');
}

async function lockOfSuspendedProcess(cluster: ScenarioCluster): Promise<void> {
  const client = cluster.connect();
  const endpoints = cluster.members.map(({ endpoint }) => endpoint).join(',');
  const program = fileURLToPath(new URL('lock-holder.ts', import.meta.url));
  const child = fork(program, [endpoints, 'suspended', String(ttlSeconds)]);
  try {
    const reports: HolderReport[] = [];
    child.on('message', (message) => reports.push(message as HolderReport));
    await waitUntil('the other process to have the lock', waitMs, () => reports.length === 1);
    child.kill('SIGSTOP');
    const lock = await client.lock('suspended', { ttlSeconds });
    child.kill('SIGCONT');
    await waitUntil('the other process to continue', waitMs, () => reports.length === 2);
    assert.deepEqual(reports[1], { name: 'resumed', isHeld: false, hasWritten: false, isSignalled: true });
    await lock.release();
    if (child.exitCode === null) await once(child, 'exit');
  } finally {
    child.kill('SIGKILL');
  }
}

async function lockThroughClockJumps(cluster: ScenarioCluster): Promise<void> {
  const client = cluster.connect();
  const lock = await client.lock('clock');
  const clock = NodeClock.prototype;
  const { wallMs } = clock;
  const hourMs = 3_600_000;
  try {
    clock.wallMs = () => Date.now() + hourMs;
    assert.equal(lock.isHeld, false, 'the machine may have slept');
    while (!lock.isHeld && !lock.signal.aborted) await client.get(lock.key);
    clock.wallMs = () => Date.now() - hourMs;
    assert.deepEqual([lock.isHeld, await writeFenced(client, lock, 'after the jumps')], [true, true]);
  } finally {
    clock.wallMs = wallMs;
  }
  await lock.release();
}

async function leaderOfElection(cluster: ScenarioCluster): Promise<void> {
  const [first, second, observer] = [cluster.connect(), cluster.connect(), cluster.connect()];
  const seen: (string | undefined)[] = [];
  const observation = (async () => {
    for await (const leader of observer.election('boss').observe()) seen.push(leader?.value);
  })();
  const leadership = await first.election('boss').campaign('first', { ttlSeconds });
  const successor = second.election('boss').campaign('second', { ttlSeconds });
  // An observer may skip a value that is soon replaced.
  const observed = (value: string) => waitUntil(`the observer to see "${value}"`, waitMs, () => seen.at(-1) === value);
  await observed('first');
  const member = await cluster.leader();
  await member.kill();
  await leadership.proclaim('first, again');
  await observed('first, again');
  await member.start();
  await leadership.resign();
  const next = await successor;
  await assert.rejects(leadership.proclaim('too late'), LeaseLostError);
  await observed('second');
  await next.resign();
  await observer.close();
  await observation;
  const expected = ['first', 'first, again', 'second'];
  assert.deepEqual(seen.filter((value) => value !== undefined).slice(0, 3), expected);
}

export const lockScenarios: readonly Scenario[] = [
  { name: 'the leader is killed while a lease is renewed', run: leaseThroughLeaderLoss },
  { name: 'the leader is killed while a client has a lock', run: lockThroughLeaderLoss },
  { name: 'a client with a lock loses its connection', run: lockOfCutOffClient },
  { name: 'a process with a lock is suspended', run: lockOfSuspendedProcess },
  { name: 'the clock of a lock holder jumps', run: lockThroughClockJumps },
  { name: 'the leader is killed during an election', run: leaderOfElection },
];
