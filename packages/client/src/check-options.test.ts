// Passes each option of each call with the values that a slip produces.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { services } from '@quorate/api';
import { type Client, type ConnectOptions, connect, type Operation, op, type TlsOptions } from './index.ts';
import { knownOptions } from './known-options.ts';
import { track } from './testing/scripted-members.ts';
import { ScriptedStore } from './testing/scripted-store.ts';

type Call = (client: Client, options: never) => unknown;
type Known = typeof knownOptions;
/** The other tables belong to `connect`. */
type OfCalls = Exclude<keyof Known, 'connect' | 'credentials' | 'tls'>;

const { Status, Snapshot } = services.Maintenance.methods;
const commit = (client: Client, operation: Operation) => client.transaction().do(operation).commit();

/** A new table of options does not compile until it has a call here. */
const calls: Readonly<Record<OfCalls, readonly Call[]>> = {
  none: [(c, o) => c.atomically((tx) => (tx.delete as (key: string, options: never) => void)('k', o))],
  signal: [(c, o) => c.election('e').observe(o).next(), (c, o) => c.maintenance.snapshot(o)],
  call: [
    (c, o) => c.atomically((tx) => tx.count('k', o)),
    (c, o) => c.election('e').leader(o),
    (c, o) => c.findMembers(o),
    (c, o) => c.grantLease(60, o),
    (c, o) => c.leases.grantOnce(60, o),
    (c, o) => c.leases.revoke(1n, o),
    (c, o) => c.leases.list(o),
    (c, o) => c.auth.enable(o),
    (c, o) => c.auth.disable(o),
    (c, o) => c.auth.status(o),
    (c, o) => c.auth.addUser('u', 'p', o),
    (c, o) => c.auth.deleteUser('u', o),
    (c, o) => c.auth.changePassword('u', 'p', o),
    (c, o) => c.auth.users(o),
    (c, o) => c.auth.rolesOf('u', o),
    (c, o) => c.auth.grantRole('u', 'r', o),
    (c, o) => c.auth.revokeRole('u', 'r', o),
    (c, o) => c.auth.addRole('r', o),
    (c, o) => c.auth.deleteRole('r', o),
    (c, o) => c.auth.roles(o),
    (c, o) => c.auth.permissionsOf('r', o),
    (c, o) => c.auth.grantPermission('r', 'read', 'k', o),
    (c, o) => c.auth.revokePermission('r', 'k', o),
    (c, o) => c.cluster.remove(1n, o),
    (c, o) => c.cluster.update(1n, [], o),
    (c, o) => c.cluster.promote(1n, o),
    (c, o) => c.maintenance.alarms(o),
    (c, o) => c.maintenance.disarm({ memberId: 1n, alarm: 'NOSPACE' }, o),
    (c, o) => c.maintenance.moveLeader(1n, o),
    (c, o) => c.maintenance.downgrade('cancel', '', o),
  ],
  read: [(c, o) => c.get('k', o), (c, o) => c.count('k', o)],
  atomically: [(c, o) => c.atomically((tx) => tx.put('k', ''), o)],
  atomicGet: [(c, o) => c.atomically((tx) => tx.get('k', o))],
  atomicRange: [(c, o) => c.atomically((tx) => tx.range({ prefix: 'k' }, o))],
  atomicUpdate: [
    (c, o) => c.atomically((tx) => tx.update('k', () => '', o)),
    (c, o) => c.atomically((tx) => tx.updateStored('k', () => '', o)),
  ],
  filters: [(c, o) => commit(c, op.range({ prefix: 'k' }, o))],
  deleteSettings: [(c, o) => commit(c, op.delete({ prefix: 'k' }, o))],
  putSettings: [(c, o) => commit(c, op.put('k', '', o))],
  snapshotWatch: [(c, o) => c.watch('k', { ...{ snapshot: true }, ...(o as object) })],
  campaign: [(c, o) => c.elect('e', '', o)],
  range: [(c, o) => c.range({ prefix: 'k' }, o).toArray()],
  put: [(c, o) => c.put('k', '', o)],
  atomicPut: [(c, o) => c.atomically((tx) => tx.put('k', '', o))],
  update: [(c, o) => c.update('k', () => '', o), (c, o) => c.updateStored('k', () => '', o)],
  delete: [(c, o) => c.delete({ prefix: 'k' }, o)],
  commit: [(c, o) => c.transaction().do(op.put('k', '')).commit(o)],
  watch: [(c, o) => c.watch('k', o)],
  lock: [(c, o) => c.lock('l', o), (c, o) => c.withLock('l', () => {}, o)],
  tryLock: [(c, o) => c.tryLock('l', o)],
  lead: [(c, o) => c.lead('e', () => {}, o)],
  mirror: [(c, o) => c.mirror('k', o)],
  ready: [(c, o) => c.waitUntilReady(o)],
  register: [(c, o) => c.register('k', '', o)],
  runCoordinator: [(c, o) => c.runCoordinator('runs/', o).shouldRun('k')],
  compact: [(c, o) => c.compact(1, o)],
  rawCall: [(c, o) => c.call(Status, {}, o)],
  stream: [(c, o) => c.stream(Snapshot, {}, o).next()],
  timeToLive: [(c, o) => c.leases.timeToLive(1n, o)],
  members: [(c, o) => c.cluster.members(o)],
  addMember: [(c, o) => c.cluster.add([], o)],
  memberCall: [(c, o) => c.maintenance.status(o), (c, o) => c.maintenance.defragment(o)],
  hashKeys: [(c, o) => c.maintenance.hashKeys(o)],
};

/** No option accepts the last value. The text is of a wrong type for most options. */
const slips = [undefined, null, Number.NaN, '', new Map()];
/** An empty text is a value of these options. */
const textOptions = /^(?:value|endpoint|user|password|token|serverName|ca|cert|key)$/;

function* slipsOf(known: object): Generator<object> {
  for (const name of Object.keys(known)) {
    for (const value of slips) if (value !== '' || !textOptions.test(name)) yield { [name]: value };
    for (const value of [undefined, 1]) yield { [name.toUpperCase()]: value };
  }
}

/** Returns `refused` if the call throws before it sends a request, and otherwise all that it sends. */
async function effectOf(call: Call, options: unknown): Promise<string> {
  const store = new ScriptedStore();
  store.put('k', 'old');
  // @ts-expect-error
  const outcome = track((async () => void (await call(store.client, options)))());
  await store.advance();
  if (/^Invalid(?:Request|Value)Error$/.test(outcome.state) && store.exchanges.length === 0) return 'refused';
  const sent = store.exchanges.map(({ name, requests, metadata, timeoutMs }) => [name, requests, metadata, timeoutMs]);
  return inspect([outcome.state, sent, store.warnings], { depth: null });
}

test('a call refuses each slip in its options before it sends anything, or does the same as without it', async () => {
  for (const [table, list] of Object.entries(calls)) {
    for (const call of list) {
      const usual = await effectOf(call, undefined);
      assert.notEqual(usual, 'refused', String(call));
      for (const options of slipsOf(knownOptions[table as OfCalls])) {
        const [name, value] = Object.entries(options)[0] as [string, unknown];
        // Without this option, the call is one of another table.
        if (table === 'snapshotWatch' && name === 'snapshot' && value === undefined) continue;
        const isKnown = name in knownOptions[table as OfCalls];
        const isDefault =
          isKnown && (value === undefined ? name !== 'ifRevision' : name === 'signal' && value === null);
        assert.equal(await effectOf(call, options), isDefault ? usual : 'refused', `${call} ${inspect(options)}`);
      }
      if (table === 'snapshotWatch') continue;
      for (const options of [null, 60, 'text', () => {}, [], Promise.resolve({}), new AbortController().signal])
        assert.equal(await effectOf(call, options), 'refused', `${call} ${inspect(options)}`);
    }
  }
});

test('connect refuses each slip in its options, unless it means the default', async () => {
  knownOptions.connect satisfies Record<keyof ConnectOptions, unknown>;
  knownOptions.tls satisfies Record<keyof TlsOptions, unknown>;
  const accepted: string[] = [];
  const all = [
    ...slipsOf(knownOptions.connect),
    ...slipsOf(knownOptions.tls).map((tls) => ({ tls })),
    ...slipsOf(knownOptions.credentials).map((one) => ({ credentials: { user: 'u', password: 'p', ...one } })),
  ];
  for (const options of all) {
    try {
      await connect('127.0.0.1:1', options).close();
      accepted.push(inspect(options));
    } catch (error) {
      assert.equal((error as Error).name, 'InvalidRequestError', inspect(options));
    }
  }
  assert.deepEqual(accepted, [
    '{ credentials: undefined }',
    '{ credentials: null }',
    ...Object.keys(knownOptions.connect)
      .slice(1)
      .map((name) => `{ ${name}: undefined }`),
    ...Object.keys(knownOptions.tls).map((name) => `{ tls: { ${name}: undefined } }`),
  ]);
});

test('a call refuses an argument that makes it wider or weaker than it looks', async () => {
  const openEnd = { from: 'k', to: undefined };
  const never = undefined;
  const wrongCalls: Call[] = [
    (c) => c.delete(openEnd),
    (c) => commit(c, op.delete(openEnd)),
    (c) => c.atomically((tx) => tx.delete(openEnd)),
    (c) => c.auth.grantPermission('r', 'read', openEnd),
    // @ts-expect-error
    (c) => c.delete({ prefix: 'k' }, { limit: 1 }),
    // @ts-expect-error
    (c) => c.delete({ prefix: 'k' }, { maxModRevision: 1 }),
    // @ts-expect-error
    (c) => c.delete({ prefix: 'k', limit: 1 }),
    // @ts-expect-error
    (c) => c.delete({ prefix: never }),
    // @ts-expect-error
    (c) => c.count({ from: 'k', end: 'l' }),
    (c) => c.watch({ prefix: 'k', to: 'l' }),
    // @ts-expect-error
    (c) => c.get({ prefix: 'k' }),
    // @ts-expect-error
    (c) => commit(c, op.get({ prefix: 'k' })),
    (c) => c.range({ prefix: 'k' }, { limit: -1 }).toArray(),
    // @ts-expect-error
    (c) => c.range({ prefix: 'k' }, { order: 'reverse' }).toArray(),
    // @ts-expect-error
    (c) => c.put('k', '', { ttl: 60 }),
    (c) => c.put('k', '', { ttlSeconds: 0 }),
    (c) => c.put('k', '', { ttlSeconds: 60, lease: 1n }),
    (c) => c.put('k', '', { ttlSeconds: 60, keepLease: true }),
    // @ts-expect-error
    (c) => c.watch('k', { snapshot: true, fromRevision: 1 }),
    // @ts-expect-error
    (c) => c.grantLease(never),
    (c) => c.grantLease(0),
    // @ts-expect-error
    (c) => c.compact(never),
    // @ts-expect-error
    (c) => c.lock(never),
    // @ts-expect-error
    (c) => c.lead(never, () => {}),
    // @ts-expect-error
    (c) => c.election(never),
    // @ts-expect-error
    (c) => c.tryLock('l', { waitMs: 1000 }),
    // @ts-expect-error
    (c) => c.auth.addUser('u', null),
    // @ts-expect-error
    (c) => c.auth.changePassword('u', never),
    // @ts-expect-error
    (c) => c.cluster.remove(never),
    (c) => c.runCoordinator('runs/').shouldRun('k', Number.NaN),
    (c) => c.transaction().do(op.put('k', '')),
  ];
  for (const call of wrongCalls) assert.equal(await effectOf(call, undefined), 'refused', String(call));
  const rightCalls: Call[] = [
    (c) => c.delete({ from: 'k' }),
    (c) => c.count(openEnd),
    // @ts-expect-error
    (c) => c.range({ prefix: 'k' }, { limit: Number.POSITIVE_INFINITY, order: 'desc' }).toArray(),
    (c) => c.put('k', '', { ttlSeconds: 60, keepLease: false }),
  ];
  for (const call of rightCalls) assert.notEqual(await effectOf(call, undefined), 'refused', String(call));
});
