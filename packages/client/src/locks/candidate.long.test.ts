import assert from 'node:assert/strict';
import { once } from 'node:events';
import { describe, test } from 'node:test';
import { Deferred } from '@quorate/base';
import { startTestCluster } from '@quorate/testing';
import { waitUntil } from '@quorate/testing/network';
import { connect, type LeaderTask } from '../index.ts';
import { startClients } from '../testing/start-clients.ts';

const until = (condition: () => boolean | Promise<boolean>) => waitUntil(`${condition}`, 40_000, condition);
const options = { ttlSeconds: 4 };

/** Returns a task that records its start and its abort, and then waits for `end`. */
const recording =
  (events: string[], name: string, end?: Deferred): LeaderTask =>
  async ({ signal }) => {
    events.push(`+${name}`);
    await once(signal, 'abort');
    events.push(`-${name}`);
    await end?.promise;
  };

describe('candidates', { concurrency: true, timeout: 120_000 }, () => {
  test('a leader that is cut off stops before the next one starts, and campaigns again', async (t) => {
    const cluster = await startTestCluster({ members: 3 });
    const leader = await cluster.leader();
    const follower = cluster.members.find((member) => member !== leader) ?? assert.fail();
    const [a, b] = [connect(follower.endpoint, { onWarning() {} }), connect(leader.endpoint)];
    t.after(() => Promise.all([a.close(), b.close()]).then(() => cluster.stop()));
    const events: string[] = [];
    const first = a.lead('job', recording(events, 'a'), { ...options, value: 'a' });
    await until(() => first.isLeader);
    assert.equal((await b.election('job').leader())?.value, 'a');
    const second = b.lead('job', recording(events, 'b'));
    follower.cutOff();
    await until(() => second.isLeader);
    follower.reconnect();
    await second.close();
    await until(() => first.isLeader);
    assert.deepEqual(events, ['+a', '-a', '+b', '-b', '+a']);
  });

  test('neither the candidate nor its client resigns while the task still runs', async (t) => {
    const { client, other } = await startClients(t);
    const [events, end] = [[] as string[], new Deferred()];
    const candidate = client.lead('job', recording(events, 'a', end), { ttlSeconds: 60 });
    await until(() => candidate.isLeader);
    const closed = candidate.close();
    await client.close();
    assert.deepEqual([events, await other.count({ prefix: 'job/' })], [['+a', '-a'], 1]);
    end.resolve();
    await closed;
  });

  test('a closed client keeps the lock of withLock until the task has ended', async (t) => {
    const { client, other } = await startClients(t);
    const [started, counts] = [new Deferred(), [] as number[]];
    const locked = client.withLock('job', async ({ signal }) => {
      started.resolve();
      await once(signal, 'abort');
      while (counts.length < 5) counts.push(await other.count({ prefix: 'job/' }));
    });
    await started.promise;
    await Promise.all([client.close(), locked]);
    assert.deepEqual(counts, [1, 1, 1, 1, 1]);
    await other.lock('job');
  });

  test('a task that resigns keeps its key until it ends', async (t) => {
    const { client, other } = await startClients(t);
    const seen: unknown[] = [];
    await using _ = client.lead('job', async (leadership) => {
      await leadership.resign();
      seen.push([leadership.signal.aborted, await other.count({ prefix: 'job/' })]);
    });
    await until(() => seen.length >= 2);
    assert.deepEqual(seen[0], [true, 1]);
  });

  test('a task that fails runs again, a task that returns keeps leading, and a closed client resigns', async (t) => {
    const { client, other, warnings } = await startClients(t);
    const tokens: number[] = [];
    const candidate = client.lead('job', ({ token }) => assert.ok(tokens.push(token) > 1, 'broken'));
    await until(() => candidate.isLeader && tokens.length === 2);
    assert.match(warnings.join(), /^the task of the leader of "job" has failed: .*broken/);
    assert.equal(await other.tryLock('job'), undefined);
    await client.close();
    assert.deepEqual([tokens.length, await other.leases.list()], [2, []]);
  });

  test('waiting candidates and lock waiters outlive an outage that is longer than their TTL', async (t) => {
    const { client, other, member } = await startClients(t);
    const owners = [await other.elect('job', '', { ttlSeconds: 6 }), await other.lock('lock', options)];
    const waiters = [client.elect('job', '', options), client.lock('lock', options)];
    const impatient = assert.rejects(client.lock('job', { ttlSeconds: 2, waitMs: 4000 }), { name: 'LockTimeoutError' });
    await until(async () => (await other.count({ prefix: '' })) === 5);
    await member.kill();
    await Promise.all([impatient, ...owners.map(({ signal }) => once(signal, 'abort'))]);
    await member.start();
    for (const waiter of waiters) assert.ok((await waiter).isHeld);
  });

  test('a program that starts before its cluster waits for it, and leads', async (t) => {
    const { client, member, warnings } = await startClients(t);
    await member.kill();
    const [ready, candidate] = [client.waitUntilReady(), client.lead('job', () => {})];
    await assert.rejects(client.waitUntilReady({ waitMs: 500 }), { name: 'UnavailableError' });
    await member.start();
    await ready;
    await until(() => candidate.isLeader);
    assert.deepEqual(
      warnings.map((text) => text.split(',')[0]),
      ['the campaign for "job" fails'],
    );
  });
});
