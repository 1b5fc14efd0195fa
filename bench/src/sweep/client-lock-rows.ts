import assert from 'node:assert/strict';
import type { Candidate, Client } from '@quorate/client';
import { burst, type ClientRow, methodsOf } from './client-row.ts';
import { repeat } from './repeat.ts';

const ttlSeconds = 600;

/**
 * Holds a lock until `count` further keys are in its queue, so that the length of the queue is the same in each run.
 */
async function withFullQueue(client: Client, name: string, count: number, join: () => Promise<unknown>): Promise<void> {
  const lock = await client.lock(name, { ttlSeconds });
  const arrivals = client.watch({ prefix: `${name}/` });
  async function releaseWhenFull(): Promise<void> {
    let arrived = 0;
    for await (const _arrival of arrivals) if (++arrived === count) break;
    await lock.release();
  }
  await Promise.all([releaseWhenFull(), burst(count, join)]);
}

const waitersRow = (limit: number, size: number): ClientRow => ({
  name: `more waiters of a lock with the limit ${limit}`,
  covers: ['KeySpace.withLock'],
  size,
  setUp(client, scene) {
    const name = scene.keyText(0);
    const join = () => client.withLock(name, () => {}, { limit, ttlSeconds });
    return { run: () => withFullQueue(client, name, scene.size, join) };
  },
});

export const lockRows: readonly ClientRow[] = [
  {
    name: 'free locks, and attempts at held ones',
    covers: [...methodsOf('KeySpace', 'lock', 'tryLock'), 'Lock.release'],
    size: 20,
    setUp: (client, scene) => ({
      run: () =>
        repeat(scene.size, async (i) => {
          const lock = await client.lock(scene.keyText(i), { ttlSeconds });
          assert.equal(await client.tryLock(scene.keyText(i)), undefined);
          await lock.release();
        }),
    }),
  },
  waitersRow(1, 20),
  waitersRow(10, 30),
  waitersRow(20, 50),
  {
    name: 'more candidates of an election, with an observer',
    covers: ['KeySpace.election', ...methodsOf('Election', 'campaign', 'observe'), 'Leadership.resign'],
    size: 20,
    setUp(client, scene) {
      const election = client.election(scene.keyText(0));
      const campaign = async () => (await election.campaign(scene.valueText(), { ttlSeconds })).resign();
      return {
        async run() {
          const leaders = election.observe();
          let changes = 0;
          async function observe(): Promise<void> {
            for await (const _leader of leaders) changes++;
          }
          const campaigns = withFullQueue(client, election.name, scene.size, campaign);
          await Promise.all([observe(), campaigns.then(() => leaders.return())]);
          assert.ok(changes > 1);
        },
      };
    },
  },
  {
    name: 'proclaim and read the value of a leader',
    covers: ['KeySpace.elect', 'Leadership.proclaim', 'Election.leader'],
    size: 20,
    async setUp(client, scene) {
      const election = client.election(scene.keyText(0));
      const leadership = await client.elect(election.name, '', { ttlSeconds });
      async function announce(): Promise<void> {
        await leadership.proclaim(scene.valueText());
        assert.equal((await election.leader())?.key, leadership.key);
      }
      return { run: () => repeat(scene.size, announce) };
    },
  },
  {
    name: 'lead more elections',
    covers: ['KeySpace.lead', 'Candidate.close'],
    size: 20,
    setUp: (client, scene) => ({
      async run() {
        const candidates: Candidate[] = [];
        const lead = (i: number) =>
          new Promise((resolve) => candidates.push(client.lead(scene.keyText(i), resolve, { ttlSeconds })));
        await burst(scene.size, lead);
        await burst(scene.size, async (i) => candidates[i]?.close());
      },
    }),
  },
];
