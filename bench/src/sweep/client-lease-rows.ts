import assert from 'node:assert/strict';
import { burst, type ClientRow, connectTo, methodsOf } from './client-row.ts';
import { repeat } from './repeat.ts';

const ttlSeconds = 600;

export const leaseRows: readonly ClientRow[] = [
  {
    name: 'grant and revoke leases, all at once',
    covers: ['Client.grantLease', 'Lease.revoke'],
    size: 100,
    setUp: (client, scene) => ({
      run: () => burst(scene.size, async () => (await client.grantLease(ttlSeconds)).revoke()),
    }),
  },
  {
    name: 'grant, list, read and revoke leases by their ids',
    covers: methodsOf('Leases', 'grantOnce', 'list', 'timeToLive', 'revoke'),
    size: 50,
    setUp: ({ leases }, scene) => ({
      async run() {
        const ids = await burst(scene.size, () => leases.grantOnce(ttlSeconds));
        assert.ok((await leases.list()).length >= scene.size);
        await repeat(scene.size, async (i) => {
          const { id, grantedSeconds } = await leases.timeToLive(ids[i] ?? 0n);
          assert.equal(grantedSeconds, ttlSeconds);
          await leases.revoke(id);
        });
      },
    }),
  },
  {
    name: 'read more keys of a lease',
    covers: ['Leases.timeToLive'],
    size: 1000,
    async setUp({ leases }, scene) {
      const lease = await leases.grantOnce(ttlSeconds);
      await scene.fill(scene.size, { lease, versions: 1 });
      return {
        run: async () => assert.equal((await leases.timeToLive(lease, { keys: true })).keys.length, scene.size),
      };
    },
  },
  {
    name: 'put with a time to live',
    covers: ['KeySpace.put'],
    size: 50,
    setUp(client, scene) {
      const putAll = () => repeat(scene.size, (i) => client.put(scene.keyText(i), scene.valueText(), { ttlSeconds }));
      // Only the first put of a key grants a lease.
      return { prepare: putAll, run: putAll };
    },
  },
  {
    name: 'close a client with more leases and watches',
    covers: ['Client.close'],
    size: 100,
    setUp(first, scene) {
      let client = first;
      return {
        async prepare() {
          client = scene.cleanup.add(connectTo(scene));
          await burst(scene.size, (i) =>
            Promise.all([client.grantLease(ttlSeconds), client.watch(scene.key(i)).created]),
          );
        },
        run: () => client.close(),
      };
    },
  },
  {
    name: 'register keys, and close the registrations',
    covers: ['KeySpace.register', 'Registration.close'],
    size: 30,
    setUp: (client, scene) => ({
      async run() {
        const all = await burst(scene.size, (i) =>
          client.register(scene.keyText(i), scene.valueText(), { ttlSeconds }),
        );
        await burst(scene.size, async (i) => all[i]?.close());
        assert.equal(await client.count({ prefix: scene.prefix }), 0);
      },
    }),
  },
  {
    name: 'claim runs of jobs',
    covers: ['KeySpace.runCoordinator', 'RunCoordinator.shouldRun'],
    size: 30,
    setUp(client, scene) {
      const coordinator = client.runCoordinator(scene.prefix);
      let runs = 0;
      async function claimTwice(): Promise<void> {
        const key = `job/${runs++}`;
        assert.deepEqual([await coordinator.shouldRun(key), await coordinator.shouldRun(key)], [true, false]);
      }
      return { run: () => repeat(scene.size, claimTwice) };
    },
  },
];
