import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services, v3electionpb } from '@quorate/api';
import { utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { Cancellation } from '@quorate/transport';
import type { Member } from '../../member/member.ts';
import { until } from '../../testing/local-cluster.ts';
import { type Client, errorOf, start, startWithLeases } from '../../testing/queue-client.ts';

const clock = new NodeClock();
const { Lock, Unlock } = services.Lock.methods;
const { Campaign, Proclaim, Resign, Leader, Observe } = services.Election.methods;
const name = utf8ToBytes('q');
const text = utf8FromBytes;

test('waiting clients get a lock in the order of their requests, and the fencing token grows', async (t) => {
  const client = await startWithLeases(t, 1n, 2n, 3n);
  const first = await client.call(Lock, { name, lease: 1n });
  assert.equal(text(first.key), 'q/1');
  assert.equal(text((await client.call(Lock, { name, lease: 1n })).key), 'q/1');
  const order: string[] = [];
  const waitForLock = async (lease: bigint) => {
    const { key, header } = await client.call(Lock, { name, lease });
    order.push(text(key));
    return header?.revision ?? 0;
  };
  const waiting = [waitForLock(2n)];
  await client.queued(2);
  waiting.push(waitForLock(3n));
  await client.queued(3);
  assert.deepEqual(order, []);
  await client.call(Unlock, { key: first.key });
  const second = await (waiting[0] as Promise<number>);
  assert.deepEqual(order, ['q/2']);
  assert.ok(second > (first.header?.revision ?? 0));
  await client.call(Unlock, { key: utf8ToBytes('q/2') });
  await waiting[1];
  const { kvs } = await client.call(services.KV.methods.Range, { key: utf8ToBytes('q/3') });
  assert.ok((kvs[0]?.createRevision ?? 0) > (first.header?.revision ?? 0));
});

test('a client that cancels while it waits leaves no key, and the next client gets the lock', async (t) => {
  const client = await startWithLeases(t, 1n, 2n, 3n);
  const { key } = await client.call(Lock, { name, lease: 1n });
  const cancellation = new Cancellation();
  const second = errorOf(client.call(Lock, { name, lease: 2n }, cancellation));
  await client.queued(2);
  const third = client.call(Lock, { name, lease: 3n });
  await client.queued(3);
  cancellation.cancel();
  assert.match(await second, /context canceled/);
  await client.queued(2);
  assert.deepEqual(await client.keys(), ['q/1', 'q/3']);
  await client.call(Unlock, { key });
  assert.equal(text((await third).key), 'q/3');
});

test('a client that cancels before its key is written leaves no key either', async (t) => {
  const client = await startWithLeases(t, 1n);
  const cancellation = new Cancellation();
  const refused = errorOf(client.call(Lock, { name, lease: 1n }, cancellation));
  // This runs after the turn in which the handler writes the key.
  clock.defer(() => cancellation.cancel());
  assert.match(await refused, /context canceled/);
  await client.call(services.KV.methods.Put, { key: utf8ToBytes('later') });
  await client.queued(0);
});

test("when the holder's lease is revoked the next client gets the lock, and a waiting client whose lease is revoked gets an error", async (t) => {
  const client = await startWithLeases(t, 1n, 2n, 3n);
  await client.call(Lock, { name, lease: 1n });
  const second = errorOf(client.call(Lock, { name, lease: 2n }));
  await client.queued(2);
  const third = client.call(Lock, { name, lease: 3n });
  await client.queued(3);
  await client.call(services.Lease.methods.LeaseRevoke, { id: 2n });
  await client.call(services.Lease.methods.LeaseRevoke, { id: 1n });
  assert.equal(await second, 'Unknown: mutex: session is expired');
  assert.equal(text((await third).key), 'q/3');
});

test('without a lease the server grants one, and errors have the code Unknown', async (t) => {
  const client = await startWithLeases(t);
  const { key } = await client.call(Lock, { name, lease: 0n });
  assert.match(text(key), /^q\/[\da-f]+$/);
  const id = BigInt(`0x${text(key).slice(2)}`);
  const { grantedTtl } = await client.call(services.Lease.methods.LeaseTimeToLive, { id });
  assert.equal(Number(grantedTtl), 60);
  const unknown = 'Unknown: etcdserver: requested lease not found';
  assert.equal(await errorOf(client.call(Lock, { name, lease: 99n })), unknown);
  assert.equal(await errorOf(client.call(Unlock, {})), 'Unknown: etcdserver: key is not provided');
  await client.call(Unlock, { key: utf8ToBytes('q/none') });
  const missing = 'Unknown: "leader" field must be provided';
  assert.equal(await errorOf(client.call(Proclaim, {})), missing);
  assert.equal(await errorOf(client.call(Resign, {})), missing);
});

test('candidates win an election in order, and only the leader changes its value', async (t) => {
  const client = await startWithLeases(t, 1n, 2n);
  assert.equal(await errorOf(client.call(Leader, { name })), 'Unknown: election: no leader');
  const { leader } = await client.call(Campaign, { name, lease: 1n, value: utf8ToBytes('one') });
  const valueNow = async () => text((await client.call(Leader, { name })).kv?.value ?? new Uint8Array());
  const again = await client.call(Campaign, { name, lease: 1n, value: utf8ToBytes('two') });
  assert.equal(again.leader?.rev, leader?.rev);
  assert.equal(await valueNow(), 'two');
  const next = client.call(Campaign, { name, lease: 2n, value: utf8ToBytes('other') });
  await client.queued(2);
  await client.call(Proclaim, { leader, value: utf8ToBytes('three') });
  assert.equal(await valueNow(), 'three');
  await client.call(Resign, { leader });
  assert.equal((await next).leader?.lease, 2n);
  assert.equal(await valueNow(), 'other');
  assert.equal(await errorOf(client.call(Proclaim, { leader, value: name })), 'Unknown: election: not leader');
  await client.call(Resign, { leader });
  assert.equal(await valueNow(), 'other');
});

test('the calls of an ended candidacy do not touch a later candidacy with the same key', async (t) => {
  const client = await startWithLeases(t, 1n);
  const { leader: ended } = await client.call(Campaign, { name, lease: 1n, value: utf8ToBytes('old') });
  await client.call(Resign, { leader: ended });
  const { leader } = await client.call(Campaign, { name, lease: 1n, value: utf8ToBytes('new') });
  assert.ok(leader !== undefined);
  assert.deepEqual(leader.key, ended?.key);
  const { kv } = await client.call(Leader, { name });
  for (const wrong of [ended, { ...leader, rev: leader.rev + 1 }, { ...leader, rev: 0 }]) {
    assert.equal(await errorOf(client.call(Proclaim, { leader: wrong, value: name })), 'Unknown: election: not leader');
    await client.call(Resign, { leader: wrong });
    assert.deepEqual((await client.call(Leader, { name })).kv, kv);
  }
});

test('a leader keeps its lease when it proclaims, and can resign afterwards', async (t) => {
  const client = await startWithLeases(t, 1n);
  const { leader } = await client.call(Campaign, { name, lease: 1n });
  for (const value of ['one', 'two']) await client.call(Proclaim, { leader, value: utf8ToBytes(value) });
  assert.equal((await client.call(Leader, { name })).kv?.lease, 1n);
  await client.call(Resign, { leader });
  assert.deepEqual(await client.keys(), []);
});

test('an unlock deletes only its own key, also when it is repeated after the next client has got the lock', async (t) => {
  // The key of the first lease is a prefix of the key of the second lease.
  const client = await startWithLeases(t, 0x1n, 0x10n);
  const { key } = await client.call(Lock, { name, lease: 0x1n });
  const next = client.call(Lock, { name, lease: 0x10n });
  await client.queued(2);
  await client.call(Unlock, { key });
  await next;
  await client.call(Unlock, { key });
  assert.deepEqual(await client.keys(), ['q/10']);
});

test('an observer receives the leader, its new values and the next leaders', async (t) => {
  const client = await startWithLeases(t, 1n, 2n);
  const received: string[] = [];
  const stream = client.server.local.stream(Observe.path);
  stream.onMessage((bytes) => {
    const { kv, header } = v3electionpb.LeaderResponse.decode(bytes);
    assert.ok((header?.revision ?? 0) >= (kv?.modRevision ?? 0));
    received.push(`${text(kv?.key ?? name)}=${text(kv?.value ?? name)}`);
  });
  const ended = new Promise<number>((resolve) => stream.onEnd(({ code }) => resolve(code)));
  stream.write(v3electionpb.LeaderRequest.encode(v3electionpb.LeaderRequest.create({ name })));
  const { leader } = await client.call(Campaign, { name, lease: 1n, value: utf8ToBytes('x') });
  await until(() => received.length >= 1);
  await client.call(Proclaim, { leader, value: utf8ToBytes('y') });
  await until(() => received.length >= 2);
  const next = client.call(Campaign, { name, lease: 2n, value: utf8ToBytes('z') });
  await client.queued(2);
  await client.call(Resign, { leader });
  await next;
  await until(() => received.length >= 3);
  assert.deepEqual(received, ['q/1=x', 'q/1=y', 'q/2=z']);
  stream.cancel();
  assert.equal(await ended, 1);
});

test('a client that waits on one member gets the lock released on another one, across a change of the leader', async (t) => {
  const { cluster, clients } = await start(t, ['a', 'b', 'c']);
  const leading = cluster.members.indexOf(cluster.leader() as Member);
  const [one, two] = [0, 1, 2].filter((i) => i !== leading).map((i) => clients[i]) as [Client, Client];
  await one.lease(1n);
  await one.lease(2n);
  const { key } = await one.call(Lock, { name, lease: 1n });
  const waiting = two.call(Lock, { name, lease: 2n });
  await one.queued(2);
  const old = cluster.members[leading] as Member;
  const other = cluster.members[(leading + 1) % 3] as Member;
  await (clients[leading] as Client).call(services.Maintenance.methods.MoveLeader, { targetId: other.memberId });
  assert.notEqual(cluster.leader(), old);
  await one.call(Unlock, { key });
  assert.equal(text((await waiting).key), 'q/2');
});
