import assert from 'node:assert/strict';
import { etcdserverpb, type Init, loadMethods, type Method, services } from '@quorate/api';
import { freePort } from '@quorate/harness';
import { repeat } from './repeat.ts';
import type { Row } from './row.ts';
import type { Scene } from './scene.ts';
import type { Shape } from './shape.ts';
import type { Interface, Wire } from './wire.ts';

const { Alarm, Defragment, Downgrade, Hash, HashKV, MoveLeader, Snapshot, Status } = services.Maintenance.methods;
const { MemberAdd, MemberList, MemberPromote, MemberRemove, MemberUpdate } = services.Cluster.methods;
const Health = services.Health.methods;

/** Returns a row that repeats a request whose work is constant. */
function callRow<Q, A>(
  method: Method<Q, A>,
  request: (scene: Scene) => Init<Q> | Promise<Init<Q>> = () => ({}),
  interfaces?: readonly Interface[],
): Row {
  return {
    name: method.service === services.Health.name ? `Health: ${method.name}` : method.name,
    covers: [method.path],
    size: 50,
    ...(interfaces && { interfaces }),
    async setUp(scene) {
      const fields = await request(scene);
      return { run: (wire) => repeat(scene.size, () => wire.call(method, fields)) };
    },
  };
}

/** Returns the rows of an operation that reads the whole database. */
function databaseRows(method: { name: string; path: string }, run: (wire: Wire) => Promise<unknown>): Row[] {
  const row = (name: string, size: number, shape: Partial<Shape>): Row => ({
    name: `${method.name}: ${name}`,
    covers: [method.path],
    size,
    shape,
    async setUp(scene) {
      await scene.fill(scene.size);
      return { run };
    },
  });
  return [row('more keys', 1000, {}), row('large values', 20, { valueOwnBytes: 100_000, versions: 1 })];
}

/** The checksum follows the last part of the database. */
async function readSnapshot(wire: Wire): Promise<void> {
  await wire.open(Snapshot, [{}]).count(2, ({ remainingBytes }) => Number(Number(remainingBytes) === 0));
}

export const maintenanceRows: readonly Row[] = [
  callRow(Status),
  callRow(Alarm),
  callRow(MemberList, () => ({ linearizable: true })),
  // The leader hands over to itself. The benchmark `--leader-faults` measures a real transfer.
  callRow(MoveLeader, async ({ direct }) => ({ targetId: (await direct.call(Status, {})).leader })),
  callRow(Downgrade, () => ({ action: etcdserverpb.DowngradeAction.VALIDATE, version: '3.6' })),
  callRow(Health.Check, undefined, ['grpc']),
  callRow(Health.List, undefined, ['grpc']),
  {
    name: 'Health: Watch',
    covers: [Health.Watch.path],
    size: 50,
    interfaces: ['grpc'],
    setUp: (scene) => ({
      run: (wire) =>
        repeat(scene.size, async () => {
          const responses = wire.open(Health.Watch, [{}]);
          await responses.count(1);
          responses.close();
        }),
    }),
  },
  {
    name: 'Cluster: add, update and remove a learner',
    covers: [MemberAdd, MemberUpdate, MemberPromote, MemberRemove].map(({ path }) => path),
    size: 1,
    setUp: (scene) => ({
      run: (wire) =>
        repeat(
          scene.size,
          async () => {
            // The learner never starts. Its id follows from its URL, and a removed id cannot return.
            const peerUrls = [`http://127.0.0.1:${await freePort()}`];
            const { member } = await wire.call(MemberAdd, { peerUrls, isLearner: true });
            const id = member?.id;
            await wire.call(MemberUpdate, { id, peerUrls });
            await assert.rejects(wire.call(MemberPromote, { id }));
            await wire.call(MemberRemove, { id });
          },
          1,
        ),
    }),
  },
  ...databaseRows(Hash, (wire) => wire.call(Hash, {})),
  ...databaseRows(HashKV, (wire) => wire.call(HashKV, {})),
  ...databaseRows(Snapshot, readSnapshot),
  ...databaseRows(Defragment, (wire) => wire.call(Defragment, {})),
  { ...callRow(loadMethods.Report, undefined, ['grpc', 'json']), size: 5, isQuorateOnly: true },
  ...databaseRows(loadMethods.Sizes, (wire) => wire.call(loadMethods.Sizes, { depth: 8 })).map(
    (row): Row => ({ ...row, interfaces: ['grpc', 'json'], isQuorateOnly: true }),
  ),
];
