import assert from 'node:assert/strict';
import { etcdserverpb, services } from '@quorate/api';
import { repeat } from './repeat.ts';
import { watchCreation } from './requests.ts';
import type { Operation, Row } from './row.ts';
import type { Scene } from './scene.ts';
import type { Wire } from './wire.ts';

const { Lock, Unlock } = services.Lock.methods;
const { Campaign, Leader, Observe, Proclaim, Resign } = services.Election.methods;

/** Waits for a lock or an election, and returns the function that releases it. */
type Acquire = (scene: Scene, wire: Wire, name: Uint8Array, lease?: bigint) => Promise<() => Promise<unknown>>;

const lock: Acquire = async (_, wire, name, lease) => {
  const { key } = await wire.call(Lock, { name, lease });
  return () => wire.call(Unlock, { key });
};

const campaign: Acquire = async (scene, wire, name, lease) => {
  const { leader } = await wire.call(Campaign, { name, lease, value: scene.value() });
  return () => wire.call(Resign, { leader });
};

/** Times calls that each have their own name. */
async function withoutWaiting(scene: Scene, acquire: Acquire): Promise<Operation> {
  const [lease] = await scene.grantLeases(1);
  return { run: (wire) => repeat(scene.size, async (i) => (await acquire(scene, wire, scene.key(i), lease))()) };
}

/** Times calls that all wait behind one holder, and then succeed one after the other. */
async function inQueue(scene: Scene, acquire: Acquire): Promise<Operation> {
  const [first, ...leases] = await scene.grantLeases(1 + scene.size);
  const name = scene.key(0);
  return {
    async run(wire) {
      const creation = watchCreation({ ...scene.range, filters: [etcdserverpb.FilterType.NODELETE] });
      const releaseFirst = await acquire(scene, wire, name, first);
      const arrivals = scene.direct.open(services.Watch.methods.Watch, [creation]);
      await arrivals.count(1);
      const queued = arrivals.count(scene.size, ({ events }) => events.length).finally(arrivals.close);
      const pass = async (lease: bigint) => (await acquire(scene, wire, name, lease))();
      await Promise.all([queued.then(releaseFirst), ...leases.map(pass)]);
    },
  };
}

/** Starts an election whose leader stays. */
async function elect(scene: Scene) {
  const [lease] = await scene.grantLeases(1);
  const name = scene.key(0);
  const { leader } = await scene.direct.call(Campaign, { name, lease, value: scene.value() });
  return { name, leader, proclaim: (wire: Wire) => wire.call(Proclaim, { leader, value: scene.value() }) };
}

const locks = [Lock.path, Unlock.path];
const campaigns = [Campaign.path, Resign.path];

export const lockRows: readonly Row[] = [
  { name: 'Lock: free locks', covers: locks, size: 30, setUp: (scene) => withoutWaiting(scene, lock) },
  { name: 'Lock: waiters at one lock', covers: locks, size: 30, setUp: (scene) => inQueue(scene, lock) },
  { name: 'Campaign: free elections', covers: campaigns, size: 30, setUp: (scene) => withoutWaiting(scene, campaign) },
  { name: 'Campaign: rivals in one election', covers: campaigns, size: 30, setUp: (scene) => inQueue(scene, campaign) },
  {
    name: 'Proclaim',
    covers: [Proclaim.path],
    size: 30,
    async setUp(scene) {
      const { proclaim } = await elect(scene);
      return { run: (wire) => repeat(scene.size, () => proclaim(wire)) };
    },
  },
  {
    name: 'Leader',
    covers: [Leader.path],
    size: 50,
    async setUp(scene) {
      const { name, leader } = await elect(scene);
      const read = async (wire: Wire) => assert.equal((await wire.call(Leader, { name })).kv?.lease, leader?.lease);
      return { run: (wire) => repeat(scene.size, () => read(wire)) };
    },
  },
  {
    name: 'Observe: more values of a leader',
    covers: [Observe.path],
    size: 20,
    async setUp(scene) {
      const { name, proclaim } = await elect(scene);
      return {
        async run(wire) {
          const observer = wire.open(Observe, [{ name }]);
          await observer.count(1);
          await repeat(scene.size, () => Promise.all([observer.count(1), proclaim(scene.direct)]), 1);
          observer.close();
        },
      };
    },
  },
];
