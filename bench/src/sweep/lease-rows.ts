import assert from 'node:assert/strict';
import { services } from '@quorate/api';
import { repeat } from './repeat.ts';
import type { Row } from './row.ts';

const { LeaseGrant, LeaseKeepAlive, LeaseLeases, LeaseRevoke, LeaseTimeToLive } = services.Lease.methods;

export const leaseRows: readonly Row[] = [
  {
    name: 'LeaseGrant, LeaseRevoke: without keys',
    covers: [LeaseGrant.path, LeaseRevoke.path],
    size: 50,
    setUp: (scene) => ({
      run: (wire) =>
        repeat(scene.size, async () => wire.call(LeaseRevoke, { id: (await wire.call(LeaseGrant, { ttl: 600 })).id })),
    }),
  },
  {
    name: 'LeaseRevoke: more keys',
    covers: [LeaseRevoke.path],
    size: 500,
    setUp(scene) {
      let lease = 0n;
      return {
        async prepare() {
          [lease = 0n] = await scene.grantLeases(1);
          await scene.fill(scene.size, { lease, versions: 1 });
        },
        run: (wire) => wire.call(LeaseRevoke, { id: lease }),
      };
    },
  },
  {
    name: 'LeaseKeepAlive: more leases',
    covers: [LeaseKeepAlive.path],
    size: 100,
    // etcd's proxy does not answer all of these renewals.
    interfaces: ['grpc'],
    async setUp(scene) {
      const requests = (await scene.grantLeases(scene.size)).map((id) => ({ id }));
      return {
        async run(wire) {
          const responses = wire.open(LeaseKeepAlive, requests);
          await responses.count(scene.size, ({ ttl }) => Number(ttl > 0));
          responses.close();
        },
      };
    },
  },
  {
    name: 'LeaseKeepAlive: a stream for each',
    covers: [LeaseKeepAlive.path],
    size: 30,
    async setUp(scene) {
      const ids = await scene.grantLeases(scene.size);
      return {
        run: (wire) =>
          repeat(scene.size, async (i) => {
            const responses = wire.open(LeaseKeepAlive, [{ id: ids[i] }]);
            await responses.readUntil(({ ttl }) => ttl > 0);
            responses.close();
          }),
      };
    },
  },
  {
    name: 'LeaseTimeToLive: without keys',
    covers: [LeaseTimeToLive.path],
    size: 100,
    async setUp(scene) {
      const [id] = await scene.grantLeases(1);
      return { run: (wire) => repeat(scene.size, () => wire.call(LeaseTimeToLive, { id })) };
    },
  },
  {
    name: 'LeaseTimeToLive: more keys',
    covers: [LeaseTimeToLive.path],
    size: 5000,
    shape: { valueCommonBytes: 0, valueOwnBytes: 8 },
    async setUp(scene) {
      const [lease] = await scene.grantLeases(1);
      await scene.fill(scene.size, { lease, versions: 1 });
      return {
        run: async (wire) =>
          assert.equal((await wire.call(LeaseTimeToLive, { id: lease, keys: true })).keys.length, scene.size),
      };
    },
  },
  {
    name: 'LeaseLeases: more leases',
    covers: [LeaseLeases.path],
    size: 500,
    async setUp(scene) {
      await scene.grantLeases(scene.size);
      return { run: async (wire) => assert((await wire.call(LeaseLeases, {})).leases.length >= scene.size) };
    },
  },
];
