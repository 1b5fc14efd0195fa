import assert from 'node:assert/strict';
import {
  type AtomicTransaction,
  type Client,
  EtcdError,
  json,
  type Lock,
  op,
  UnknownOutcomeError,
} from '@quorate/client';
import { waitUntil } from '@quorate/testing/network';
import type { Scenario, ScenarioCluster } from './scenario.ts';

const waitMs = 60_000;
/** The steps of work that must succeed between two faults. */
const stepsPerFault = 30;

/**
 * Repeats each step while the leader is killed twice, the leader is cut off, and all connections are cut five times.
 * A step may fail with an error of the client.
 */
async function runUnderFaults(cluster: ScenarioCluster, steps: readonly (() => Promise<void>)[]): Promise<void> {
  let [done, isStopped] = [0, false];
  const countStep = () => done++;
  const tolerate = (error: unknown) => {
    if (!(error instanceof EtcdError)) throw error;
  };
  const working = Promise.all(
    steps.map(async (step) => {
      while (!isStopped) await step().then(countStep, tolerate);
    }),
  );
  const progress = () => {
    const goal = done + stepsPerFault;
    return Promise.race([working, waitUntil('work after a fault', waitMs, () => isStopped || done >= goal)]);
  };
  try {
    for (let kills = 0; kills < 2; kills++) {
      await progress();
      const leader = await cluster.leader();
      await leader.kill();
      await progress();
      await leader.start();
    }
    (await cluster.leader()).cutOff();
    await progress();
    cluster.reconnect();
    for (let cuts = 0; cuts < 5; cuts++) {
      for (const member of cluster.members) member.resetClients();
      await progress();
    }
  } finally {
    isStopped = true;
  }
  await working;
}

/** Checks the holders as the clients see them, and by the writes that the cluster has accepted from them. */
async function limitedLock(cluster: ScenarioCluster, limits: readonly number[]): Promise<void> {
  const observer = cluster.connect();
  const { revision } = await observer.put('begin', '');
  const running = new Map<Lock, number>();
  const task = async (client: Client, lock: Lock, limit: number) => {
    running.set(lock, limit);
    try {
      const held = [...running].filter(([{ isHeld }]) => isHeld).map(([, one]) => one);
      assert.ok(held.length <= Math.min(...held), `holders with the limits ${held} run together`);
      for (let writes = 0; writes < 3; writes++) {
        const write = op.put(`work/${lock.key}`, String(limit));
        await client.transaction().if(lock.condition).do(write).commit();
      }
    } finally {
      running.delete(lock);
    }
  };
  const steps = limits.map((limit) => {
    const client = cluster.connect();
    return () => client.withLock('pool', (lock) => task(client, lock, limit), { limit });
  });
  await runUnderFaults(cluster, steps);
  // A client holds the lock at least from its first accepted write until the delete of its key.
  const end = await observer.put('end', '');
  const holders = new Map<string, number>();
  let holdersMax = 0;
  for await (const event of observer.watch({ prefix: '' }, { fromRevision: revision })) {
    if (event.revision === end.revision) break;
    if (event.type === 'delete') holders.delete(`work/${event.key}`);
    else if (event.key.startsWith('work/')) holders.set(event.key, Number(event.current.value));
    assert.ok(holders.size <= Math.min(...holders.values()), `${holders.size} holders at revision ${event.revision}`);
    holdersMax = Math.max(holdersMax, holders.size);
  }
  assert.equal(holdersMax, Math.max(...limits), 'the lock admits as many holders as it may');
}

/** Each transfer also counts its own applications in a key. An empty account is deleted, and later created again. */
async function transfers(cluster: ScenarioCluster): Promise<void> {
  const [names, total] = [['a', 'b', 'c', 'd', 'e'], 20];
  const auditor = cluster.connect().withValues(json<number>());
  await auditor.put('accounts/a', total);
  /** The numbers of applications that each transfer may have. */
  const allowed: (readonly number[])[] = [];
  const transfer = async (client: Client) => {
    const number = allowed.push([0]) - 1;
    const [from, to] = [number, Math.floor(number / names.length)].map((i) => names[i % names.length] as string);
    try {
      await client.withValues(json<number>()).atomically(async (tx) => {
        const accounts = tx.namespace('accounts/');
        const [source, applied] = await Promise.all([accounts.get(from as string), tx.get(`applied/${number}`)]);
        const amount = Math.min(source?.value ?? 0, 1 + (number % 7));
        if (source?.value === amount) accounts.delete(source.key);
        else if (source !== undefined) accounts.put(source.key, source.value - amount);
        accounts.put(to as string, ((await accounts.get(to as string))?.value ?? 0) + amount);
        tx.put(`applied/${number}`, (applied?.value ?? 0) + 1);
      });
      allowed[number] = [1];
    } catch (error) {
      if (error instanceof UnknownOutcomeError) allowed[number] = [0, 1];
      throw error;
    }
  };
  const audit = async () => {
    const sum = await auditor.namespace('accounts/').atomically(async (tx) => {
      const entries = [await tx.get('a'), ...(await Promise.all(names.slice(1).map((name) => tx.get(name))))];
      return entries.reduce((sum, entry) => sum + (entry?.value ?? 0), 0);
    });
    assert.equal(sum, total);
  };
  const clients = Array.from({ length: 4 }, () => cluster.connect());
  const steps = [...clients, ...clients].map((client) => () => transfer(client).then(audit));
  await runUnderFaults(cluster, steps);
  await audit();
  const entries = await auditor.namespace('applied/').range({ prefix: '' }).toArray();
  const counts = new Map(entries.map(({ key, value }) => [Number(key), value]));
  for (const [number, possible] of allowed.entries()) {
    const count = counts.get(number) ?? 0;
    assert.ok(possible.includes(count), `transfer ${number} was applied ${count} times, expected ${possible}`);
  }
}

/**
 * The range has a number of permanent keys, and room for a few bookings. A booking stores the number of keys that its
 * transaction has counted, so the history shows a missed removal as well as a missed addition.
 */
async function bookings(cluster: ScenarioCluster, permanent: number): Promise<string> {
  const limit = permanent + 3;
  const observer = cluster.connect();
  await Promise.all(Array.from({ length: permanent }, (_, i) => observer.put(`seats/permanent/${i}`, '')));
  const begin = await observer.put('begin', '');
  let [number, refusals] = [0, 0];
  const book = async (client: Client) => {
    const key = `seats/booked/${number++}`;
    const isBooked = await client.atomically(async (tx) => {
      const count = await tx.count({ prefix: 'seats/' });
      if (count < limit) tx.put(key, String(count));
      return count < limit;
    });
    if (!isBooked) refusals++;
  };
  const cancel = async (client: Client) => {
    const [first] = await client.range({ prefix: 'seats/booked/' }, { limit: 1 }).toArray();
    if (first !== undefined) await client.delete(first.key);
  };
  const clients = Array.from({ length: 4 }, () => cluster.connect());
  await runUnderFaults(cluster, [
    ...[...clients, ...clients].map((client) => () => book(client)),
    ...clients.slice(2).map((client) => () => cancel(client)),
  ]);
  const end = await observer.put('end', '');
  const booked = new Set<string>();
  let [count, countMax] = [permanent, permanent];
  for await (const event of observer.watch({ prefix: '' }, { fromRevision: begin.revision + 1 })) {
    if (event.revision === end.revision) break;
    if (event.type === 'put') {
      assert.equal(Number(event.current.value), count, `the count of the booking at revision ${event.revision}`);
      assert.ok(!booked.has(event.key), `${event.key} was booked twice`);
      booked.add(event.key);
    }
    count += event.type === 'put' ? 1 : -1;
    countMax = Math.max(countMax, count);
  }
  assert.equal(countMax, limit, 'the bookings reach their limit, and never exceed it');
  await assertMembersAgree(cluster);
  return `${booked.size} bookings, ${refusals} refusals, at most ${countMax} of ${limit} keys`;
}

/** All members must reject the same commits, and not only the member that responds. */
async function assertMembersAgree(cluster: ScenarioCluster): Promise<void> {
  const { revision } = await cluster.connect().put('agreement', '');
  const states = cluster.members.map(async ({ endpoint }) => {
    const entries = await cluster
      .connect({ endpoints: [endpoint] })
      .range({ prefix: '' }, { revision })
      .toArray();
    return entries.map(({ key, modRevision }) => `${key}@${modRevision}`);
  });
  const [first, ...others] = await Promise.all(states);
  for (const state of others) assert.deepEqual(state, first);
}

/** The range has no end, and far more keys than a transaction has operations. */
async function largeRange(cluster: ScenarioCluster): Promise<void> {
  const size = 10_000;
  const [client, other] = [cluster.connect(), cluster.connect()];
  const keyOf = (i: number) => `range/${String(i).padStart(5, '0')}`;
  for (let start = 0; start < size; start += 100) {
    const puts = Array.from({ length: 100 }, (_, i) => op.put(keyOf(start + i), ''));
    await other
      .transaction()
      .do(...puts)
      .commit();
  }
  const changes = [
    ...[0, 4_321, size - 1].map((i) => () => other.delete(keyOf(i))),
    () => other.put('z', 'added'),
    () => other.put(keyOf(1), 'changed'),
  ];
  const counts: number[] = [];
  const task = async (tx: AtomicTransaction) => {
    counts.push(await tx.count({ from: 'range/' }));
    await changes.shift()?.();
    tx.put(`done/${counts.length}`, '');
  };
  await client.atomically(task, { timeoutMs: waitMs });
  const done = await other.range({ prefix: 'done/' }).toArray();
  assert.deepEqual([counts.map((count) => size - count), done.map(({ key }) => key)], [[0, 1, 2, 3, 2, 2], ['done/6']]);
  await assertMembersAgree(cluster);
}

export const contentionScenarios: readonly Scenario[] = [
  {
    name: 'members and connections fail under contention for a lock with a limit',
    run: (cluster) => limitedLock(cluster, [3, 3, 3, 3, 3, 3, 3, 3]),
  },
  {
    name: 'members and connections fail under contention for a lock with different limits',
    run: (cluster) => limitedLock(cluster, [1, 2, 3, 3, 3, 3, 3, 3]),
  },
  { name: 'members and connections fail under contention for accounts', run: transfers },
  { name: 'members and connections fail under contention for bookings', run: (cluster) => bookings(cluster, 0) },
  {
    name: 'members and connections fail under contention for bookings in a range of 200 keys',
    run: (cluster) => bookings(cluster, 200),
  },
  { name: 'keys change in a counted range of 10,000 keys', run: largeRange },
];
