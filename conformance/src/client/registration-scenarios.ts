import assert from 'node:assert/strict';
import type { Client, Registration } from '@quorate/client';
import { waitUntil } from '@quorate/harness';
import type { Scenario, ScenarioCluster } from './scenario.ts';

const key = 'services/mail';
const ttlSeconds = 5;
const waitMs = 60_000;
const read = { timeoutMs: waitMs };

async function register(client: Client, value: string) {
  const states: string[] = [];
  const registration = await client.register(key, value, { ttlSeconds, onChange: (state) => states.push(state) });
  return { registration, states };
}

const reaches = (registration: Registration, state: Registration['state']) =>
  waitUntil(`the state ${state}`, waitMs, async () => registration.state === state);

/** Cuts off a client that knows only one follower, until the cluster has deleted its key. */
async function expireBehindCut(cluster: ScenarioCluster) {
  const leader = await cluster.leader();
  const follower = cluster.members.find((member) => member !== leader);
  assert.ok(follower !== undefined);
  const observer = cluster.connect({ endpoints: [leader.endpoint] });
  const own = await register(cluster.connect({ endpoints: [follower.endpoint], onWarning: () => {} }), 'own');
  follower.cutOff();
  await waitUntil('the expiry', waitMs, async () => (await observer.get(key, read)) === undefined);
  assert.deepEqual(own.states, ['lease-lost']);
  return { ...own, observer };
}

export const registrationScenarios: readonly Scenario[] = [
  {
    name: 'a registered key is deleted, and its lease is revoked',
    async run(cluster) {
      const other = cluster.connect();
      const { registration, states } = await register(cluster.connect(), 'own');
      await other.delete(key);
      await waitUntil('the first gap', waitMs, async () => states.length === 2);
      await other.leases.revoke((await other.get(key))?.lease ?? 0n);
      await waitUntil('the second gap', waitMs, async () => states.length > 2 && states.at(-1) === 'registered');
      assert.equal((await other.get(key))?.value, 'own');
      await registration.close();
      assert.equal(await other.get(key), undefined);
    },
  },
  {
    name: 'a registered key expires while its client is cut off',
    async run(cluster) {
      const { registration, observer } = await expireBehindCut(cluster);
      cluster.reconnect();
      await reaches(registration, 'registered');
      assert.equal((await observer.get(key, read))?.value, 'own');
    },
  },
  {
    name: 'a successor registers the key of a client that is cut off',
    async run(cluster) {
      const { registration, observer } = await expireBehindCut(cluster);
      await observer.register(key, 'successor', { ttlSeconds: 60 });
      cluster.reconnect();
      await reaches(registration, 'replaced');
      await registration.close();
      const entry = await observer.get(key, read);
      assert.deepEqual([entry?.value, entry?.version], ['successor', 1]);
    },
  },
  {
    name: 'all members are down for longer than the lease of a registered key',
    async run(cluster) {
      const client = cluster.connect({ onWarning: () => {} });
      const { registration, states } = await register(client, 'own');
      const before = await client.get(key);
      await Promise.all(cluster.members.map((member) => member.kill()));
      await waitUntil('the gap', waitMs, async () => states.length > 0);
      await Promise.all(cluster.members.map((member) => member.start()));
      await reaches(registration, 'registered');
      assert.deepEqual(states, ['lease-lost', 'registered']);
      assert.equal((await client.get(key, read))?.createRevision, before?.createRevision);
    },
  },
];
