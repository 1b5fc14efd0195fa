import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { services } from '@quorate/api';
import { connect } from '@quorate/client';
import { burst, type ClientRow, connectTo, methodsOf } from './client-row.ts';
import { repeat } from './repeat.ts';
import type { Scene } from './scene.ts';

const { Range } = services.KV.methods;
const { Snapshot } = services.Maintenance.methods;
const password = 'secret';

/** Returns a row whose calls work on the whole database. */
const databaseRow = (
  name: string,
  covers: readonly string[],
  run: (...args: Parameters<ClientRow['setUp']>) => Promise<unknown>,
): ClientRow => ({
  name,
  covers,
  size: 500,
  async setUp(client, scene) {
    await scene.fill(scene.size);
    return { run: () => run(client, scene) };
  },
});

/** Returns a new URL for a member that never starts. Its port closes each connection until the scene ends. */
async function absentPeer({ cleanup }: Scene): Promise<string> {
  const listener = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  cleanup.add(listener, () => void listener.close());
  await once(listener, 'listening');
  return `http://127.0.0.1:${(listener.address() as AddressInfo).port}`;
}

export const administrationRows: readonly ClientRow[] = [
  {
    name: 'connect, find the members and close',
    covers: ['connect', ...methodsOf('Client', 'waitUntilReady', 'findMembers', 'setEndpoints')],
    size: 5,
    setUp(_client, scene) {
      async function visit(): Promise<void> {
        const client = connectTo(scene);
        await client.waitUntilReady();
        await client.findMembers();
        client.setEndpoints([scene.server.url]);
        await client.close();
      }
      return { run: () => repeat(scene.size, visit, 4) };
    },
  },
  {
    name: 'move more watches to a new connection',
    covers: ['Client.avoidEndpoint'],
    size: 100,
    setUp(first, scene) {
      const { url, port } = scene.server;
      const key = scene.keyText(0);
      let client = first;
      let watches: AsyncIterator<unknown>[] = [];
      const change = () => Promise.all([client.put(key, scene.valueText()), ...watches.map((watch) => watch.next())]);
      return {
        // A client moves at once only to an endpoint that it has not avoided before.
        async prepare() {
          await client.close();
          client = scene.cleanup.add(connectTo(scene));
          client.setEndpoints([url, `127.0.0.1:${port}`]);
          watches = await burst(scene.size, async () => client.watch(key)[Symbol.asyncIterator]());
          await change();
        },
        async run() {
          client.avoidEndpoint('the sweep moves the watches');
          await change();
        },
      };
    },
  },
  {
    name: 'calls with protobuf messages',
    covers: ['Client.call'],
    size: 100,
    async setUp(client, scene) {
      await scene.fill(scene.size);
      const read = (i: number) => client.call(Range, Range.request.create({ key: scene.key(i) }));
      return { run: () => repeat(scene.size, async (i) => assert.equal((await read(i)).count, 1)) };
    },
  },
  {
    name: 'compact',
    covers: ['Client.compact'],
    size: 300,
    setUp(client, scene) {
      let revision = 0;
      return {
        async prepare() {
          revision = await scene.fill(scene.size, { versions: 2 });
        },
        run: () => client.compact(revision, { physical: true }),
      };
    },
  },
  databaseRow('snapshot', ['MaintenanceCalls.snapshot', 'Snapshot.[Symbol.asyncIterator]'], async (client) => {
    for await (const chunk of client.maintenance.snapshot()) assert.ok(chunk.length > 0);
  }),
  databaseRow('a stream of protobuf messages', ['Client.stream'], async (client) => {
    for await (const { blob } of client.stream(Snapshot, {})) assert.ok(blob.length > 0);
  }),
  databaseRow('hashKeys', ['MaintenanceCalls.hashKeys'], (client) => client.maintenance.hashKeys()),
  databaseRow('defragment', ['MaintenanceCalls.defragment'], (client) => client.maintenance.defragment()),
  {
    name: 'status, alarms, downgrade and moveLeader',
    covers: methodsOf('MaintenanceCalls', 'status', 'alarms', 'disarm', 'downgrade', 'moveLeader'),
    size: 5,
    setUp: ({ maintenance }, scene) => ({
      run: () =>
        repeat(scene.size, async () => {
          const { memberId } = await maintenance.status();
          await maintenance.disarm({ memberId, alarm: 'NOSPACE' });
          assert.deepEqual(await maintenance.alarms(), []);
          await maintenance.downgrade('validate', '3.6');
          // The leader hands over to itself.
          await maintenance.moveLeader(memberId);
        }),
    }),
  },
  {
    name: 'add, update and remove a learner',
    covers: methodsOf('ClusterCalls', 'members', 'add', 'update', 'promote', 'remove'),
    size: 1,
    setUp({ cluster }, scene) {
      let peerUrls: string[] = [];
      async function change(i: number): Promise<void> {
        const urls = peerUrls.slice(i, i + 1);
        const { id } = await cluster.add(urls, { isLearner: true });
        await cluster.update(id, urls);
        await assert.rejects(cluster.promote(id));
        assert.equal((await cluster.members()).length, 2);
        await cluster.remove(id);
      }
      return {
        // The id of a member follows from its URLs and the current second, and a removed id cannot join again.
        async prepare() {
          peerUrls = await burst(scene.size, () => absentPeer(scene));
        },
        run: () => repeat(scene.size, change, 1),
      };
    },
  },
  {
    name: 'manage users and roles',
    covers: [
      ...methodsOf('AuthCalls', 'addUser', 'changePassword', 'grantRole', 'rolesOf', 'revokeRole', 'deleteUser'),
      ...methodsOf('AuthCalls', 'addRole', 'grantPermission', 'permissionsOf', 'revokePermission', 'deleteRole'),
      ...methodsOf('AuthCalls', 'users', 'roles', 'status'),
    ],
    size: 3,
    setUp: ({ auth }, scene) => ({
      run: () =>
        repeat(scene.size, async (i) => {
          const name = `name-${i}`;
          await Promise.all([auth.addUser(name, password), auth.addRole(name)]);
          await Promise.all([auth.grantRole(name, name), auth.grantPermission(name, 'read', scene.key(i))]);
          const [roles, permissions] = await Promise.all([auth.rolesOf(name), auth.permissionsOf(name)]);
          assert.deepEqual([roles, permissions.length], [[name], 1]);
          await Promise.all([auth.users(), auth.roles(), auth.status(), auth.changePassword(name, password)]);
          await Promise.all([auth.revokeRole(name, name), auth.revokePermission(name, scene.key(i))]);
          await Promise.all([auth.deleteUser(name), auth.deleteRole(name)]);
        }),
    }),
  },
  {
    name: 'enable authentication, read as a user, and disable it',
    covers: methodsOf('AuthCalls', 'enable', 'disable'),
    size: 100,
    async setUp({ auth }, scene) {
      await auth.addRole('root');
      await auth.addUser('root', password);
      await auth.grantRole('root', 'root');
      const root = scene.cleanup.add(connect(scene.server.url, { credentials: { user: 'root', password } }));
      return {
        async run() {
          await auth.enable();
          await burst(scene.size, (i) => root.get(scene.keyText(i)));
          await root.auth.disable();
        },
      };
    },
  },
];
