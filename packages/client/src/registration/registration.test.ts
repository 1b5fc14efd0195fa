import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { type etcdserverpb, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { ScriptedMembers, type Status, statusOf, track } from '../testing/scripted-members.ts';
import type { RegisterOptions } from './registration.ts';

const { LeaseGrant, LeaseRevoke, LeaseKeepAlive } = services.Lease.methods;
const { Range, Txn } = services.KV.methods;
const { Watch } = services.Watch.methods;
const key = utf8ToBytes('k');

/** A cluster with one key. */
function setUp() {
  const members = new ScriptedMembers();
  const leases = new Set<bigint>();
  const cluster = {
    revision: 1,
    kv: undefined as { key: Uint8Array; lease: bigint; modRevision: number } | undefined,
    isRenewing: true,
    beforePut: (): Status | undefined => undefined,
  };
  const header = () => ({ revision: cluster.revision });
  /** Puts the key, or deletes it without a lease. */
  const write = (lease?: bigint) => {
    const kv = { key, lease: lease ?? 0n, modRevision: ++cluster.revision };
    cluster.kv = lease === undefined ? undefined : kv;
    const stream = members.of(Watch).at(-1);
    const watchId = stream?.requests.findLast(({ createRequest }) => createRequest)?.createRequest?.watchId;
    stream?.respond({ header: header(), watchId, events: [{ type: Number(lease === undefined), kv }] });
  };
  const expire = (id: bigint) => {
    if (leases.delete(id) && cluster.kv?.lease === id) write();
    return {};
  };
  const range = () => ({
    header: header(),
    kvs: cluster.kv ? [cluster.kv] : [],
    count: Number(cluster.kv !== undefined),
  });
  const holds = ({ lease, modRevision }: etcdserverpb.Compare) =>
    lease === undefined ? modRevision === (cluster.kv?.modRevision ?? 0) : lease !== cluster.kv?.lease;
  members.handle(LeaseGrant, ({ id, ttl }) => leases.add(id) && { id, ttl });
  members.handle(LeaseRevoke, ({ id }) => expire(id));
  members.handle(LeaseKeepAlive, ({ id }) => (cluster.isRenewing ? { id, ttl: leases.has(id) ? 3 : 0 } : undefined));
  members.handle(Range, range);
  members.handle(services.Maintenance.methods.Status, () => ({}));
  members.handle(
    Watch,
    ({ createRequest }) => createRequest && { header: header(), created: true, watchId: createRequest.watchId },
  );
  members.handle(Txn, ({ compare, success }) => {
    const put = success[0]?.requestPut;
    if (put === undefined) return { header: header(), succeeded: true, responses: [{ responseRange: range() }] };
    const error = cluster.beforePut() ?? (leases.has(put.lease) ? undefined : statusOf('ErrGRPCLeaseNotFound'));
    if (error !== undefined) return error;
    if (!compare.every(holds)) return { header: header() };
    write(put.lease);
    return { header: header(), succeeded: true, responses: [{ responsePut: {} }] };
  });
  const states: string[] = [];
  const register = async (options: RegisterOptions = { onChange: (state) => states.push(state) }) =>
    (await Promise.all([members.client.register('k', 'v', { ttlSeconds: 3, ...options }), members.advance()]))[0];
  const changes = (afterMs = 0) => members.advance(afterMs).then(() => states.splice(0));
  return { members, cluster, leases, write, expire, register, changes };
}

test('a registration replaces a key at its start, writes a deleted key again, and waits for a foreign one', async () => {
  const { members, cluster, leases, write, register, changes } = setUp();
  write(99n);
  const registration = await register();
  const [own] = leases;
  assert.deepEqual([await changes(5_000), registration.state, cluster.kv?.lease], [[], 'registered', own]);
  assert.equal(members.of(Txn).length, 1);
  write();
  assert.deepEqual([await changes(), cluster.kv?.lease], [['deleted', 'registered'], own]);
  write(99n);
  assert.deepEqual([await changes(5_000), registration.state, cluster.kv?.lease], [['replaced'], 'replaced', 99n]);
  write(own);
  assert.deepEqual(await changes(), ['registered']);
  write(99n);
  await changes();
  cluster.beforePut = () => void write(98n);
  write();
  assert.deepEqual([await changes(), cluster.kv?.lease], [['deleted', 'replaced'], 98n]);
  await Promise.all([registration.close(), members.advance()]);
  assert.deepEqual(
    [registration.state, leases.size, cluster.kv?.lease, members.last(Watch).isOver],
    ['closed', 0, 98n, true],
  );
  assert.deepEqual([await changes(), await members.leftovers()], [[], 0]);
});

test('after an outage the key moves to a new lease without a delete, and the old lease is revoked once', async () => {
  const { members, cluster, leases, register, changes } = setUp();
  const registration = await register();
  const [old] = leases;
  cluster.isRenewing = false;
  assert.deepEqual(await changes(3_000), ['lease-lost', 'registered']);
  assert.deepEqual([cluster.revision, [...leases], cluster.kv?.lease === old], [3, [cluster.kv?.lease], false]);
  members.clock.skip(3_000);
  assert.equal(registration.state, 'lease-lost');
  await changes();
  await Promise.all([registration.close(), members.advance()]);
  assert.deepEqual([leases.size, cluster.kv, members.of(LeaseRevoke).length], [0, undefined, 3]);
});

test('a registration recognizes its last 16 leases in a restored key', async () => {
  const { cluster, write, expire, register, changes } = setUp();
  await register();
  const used: bigint[] = [];
  for (let i = 0; i < 16; i++) {
    used.push(cluster.kv?.lease as bigint);
    expire(used[i] as bigint);
    assert.equal((await changes(100)).at(-1), 'registered');
  }
  write(used[1]);
  assert.deepEqual(await changes(), ['deleted', 'registered']);
  write(used[0]);
  assert.deepEqual(await changes(), ['replaced']);
});

test('without onChange each gap is a warning, and so is a lasting error, once, while the attempts slow down', async () => {
  const { members, cluster, write, register } = setUp();
  await register({});
  for (let round = 0; round < 2; round++) {
    const [startMs, timesMs] = [members.clock.nowMs(), [] as number[]];
    cluster.beforePut = () =>
      timesMs.push(members.clock.nowMs() - startMs) < 4 ? statusOf('ErrGRPCPermissionDenied') : undefined;
    write();
    await members.advance(2_000);
    assert.deepEqual(timesMs, [0, 100, 300, 700]);
    assert.match(
      members.warnings.splice(0).join('\n'),
      /^the registration of "k" is interrupted: deleted\n.* fails, .*permission denied$/,
    );
  }
});

test('a registration that fails at its start, or is aborted, leaves no lease', async () => {
  const { members, cluster, leases, register } = setUp();
  const { signal } = new AbortController();
  cluster.beforePut = () => statusOf('ErrGRPCPermissionDenied');
  await assert.rejects(register({ signal }), { name: 'PermissionDeniedError' });
  await members.advance();
  assert.deepEqual([leases.size, getEventListeners(signal, 'abort')], [0, []]);
  cluster.beforePut = () => undefined;
  const controller = new AbortController();
  const [aborted, other] = [await register({ signal: controller.signal }), await register({})];
  controller.abort();
  await members.advance();
  assert.deepEqual([aborted.state, other.state, leases.size], ['closed', 'registered', 1]);
  track(members.client.close());
  assert.deepEqual([other.state, await members.leftovers(), leases.size], ['closed', 0, 0]);
});

test('a registration does not warn of an outage, and keeps at most 16 leases during it', async () => {
  const { members, cluster, leases, register, changes } = setUp();
  const registration = await register();
  members.clock.stepMs = 3_000;
  assert.equal(registration.state, 'lease-lost', 'the process was suspended, and no timer has run yet');
  members.clock.stepMs = 0;
  cluster.isRenewing = false;
  cluster.beforePut = () => statusOf('ErrGRPCNoLeader');
  assert.deepEqual([await changes(220_000), members.warnings], [['lease-lost'], []]);
  assert.deepEqual([members.of(LeaseGrant).length > 16, leases.size], [true, 16]);
});
