import assert from 'node:assert/strict';
import { authpb, services } from '@quorate/api';
import { repeat, times } from './repeat.ts';
import { watchCreation } from './requests.ts';
import type { Row } from './row.ts';
import type { Scene } from './scene.ts';
import type { Wire } from './wire.ts';

const {
  AuthDisable,
  AuthEnable,
  AuthStatus,
  Authenticate,
  RoleAdd,
  RoleDelete,
  RoleGet,
  RoleGrantPermission,
  RoleList,
  RoleRevokePermission,
  UserAdd,
  UserChangePassword,
  UserDelete,
  UserGet,
  UserGrantRole,
  UserList,
  UserRevokeRole,
} = services.Auth.methods;
const { Put, Range } = services.KV.methods;
const { LeaseKeepAlive, LeaseTimeToLive } = services.Lease.methods;
const { Watch } = services.Watch.methods;
const password = 'secret';
const withoutPassword = authpb.UserAddOptions.create({ noPassword: true });

const readWrite = (range: { key: Uint8Array; rangeEnd?: Uint8Array }): authpb.Permission =>
  authpb.Permission.create({ ...range, permType: authpb.PermissionType.READWRITE });

/** Adds a user and a role, which have the same name. */
async function addUser(wire: Wire, name: string): Promise<void> {
  await wire.call(RoleAdd, { name });
  await wire.call(UserAdd, { name, password });
  await wire.call(UserGrantRole, { user: name, role: name });
}

const tokenOf = async (wire: Wire, name: string): Promise<string> =>
  (await wire.call(Authenticate, { name, password })).token;

const disable = async (wire: Wire): Promise<unknown> =>
  wire.withToken(await tokenOf(wire, 'root')).call(AuthDisable, {});

/** Enables authentication until the scene ends. Returns the token of the user `app`, who has these permissions. */
async function enable(scene: Scene, permissions: readonly authpb.Permission[]): Promise<string> {
  const { direct } = scene;
  await addUser(direct, 'root');
  await addUser(direct, 'app');
  await repeat(permissions.length, (i) => direct.call(RoleGrantPermission, { name: 'app', perm: permissions[i] }));
  await direct.call(AuthEnable, {});
  scene.cleanup.add(direct, async () => void (await disable(direct)));
  return tokenOf(direct, 'app');
}

/** Returns a row in which a user sends 20 requests that name a lease with many keys. */
const leaseRow = (
  name: string,
  path: string,
  send: (wire: Wire, lease: bigint, scene: Scene) => Promise<unknown>,
): Row => ({
  name: `${name}: by a user, on a lease with more keys`,
  covers: [path],
  size: 3000,
  shape: { valueCommonBytes: 0, valueOwnBytes: 8 },
  // etcd's proxy renews leases without the user's token.
  interfaces: ['grpc', 'json'],
  async setUp(scene) {
    const [lease = 0n] = await scene.grantLeases(1);
    await scene.fill(scene.size, { lease, versions: 1 });
    const token = await enable(scene, [readWrite(scene.range)]);
    return { run: (wire) => repeat(20, () => send(wire.withToken(token), lease, scene)) };
  },
});

export const authRows: readonly Row[] = [
  {
    name: 'Auth: add, change and delete users',
    covers: [UserAdd, UserChangePassword, UserGrantRole, UserRevokeRole, UserDelete].map(({ path }) => path),
    size: 8,
    async setUp(scene) {
      await scene.direct.call(RoleAdd, { name: 'role' });
      return {
        async run(wire) {
          const each = (send: (name: string) => Promise<unknown>) => repeat(scene.size, (i) => send(`user-${i}`));
          await each((name) => wire.call(UserAdd, { name, password }));
          await each((name) => wire.call(UserChangePassword, { name, password }));
          await each((user) => wire.call(UserGrantRole, { user, role: 'role' }));
          await each((name) => wire.call(UserRevokeRole, { name, role: 'role' }));
          await each((name) => wire.call(UserDelete, { name }));
        },
      };
    },
  },
  {
    name: 'Auth: add and delete roles',
    covers: [RoleAdd.path, RoleDelete.path],
    size: 20,
    setUp: (scene) => ({
      async run(wire) {
        await repeat(scene.size, (i) => wire.call(RoleAdd, { name: `role-${i}` }));
        await repeat(scene.size, (i) => wire.call(RoleDelete, { role: `role-${i}` }));
      },
    }),
  },
  {
    name: 'Auth: grant and revoke, in a role with more permissions',
    covers: [RoleGrantPermission.path, RoleRevokePermission.path, RoleGet.path],
    size: 50,
    async setUp(scene) {
      await addUser(scene.direct, 'app');
      const grant = (wire: Wire, i: number) =>
        wire.call(RoleGrantPermission, { name: 'app', perm: readWrite({ key: scene.key(i) }) });
      await repeat(scene.size, (i) => grant(scene.direct, i));
      return {
        async run(wire) {
          await repeat(20, (i) => wire.call(RoleRevokePermission, { role: 'app', key: scene.key(i) }));
          await repeat(20, (i) => grant(wire, i));
          assert.equal((await wire.call(RoleGet, { role: 'app' })).perm.length, scene.size);
        },
      };
    },
  },
  {
    name: 'Auth: read, with more users and roles',
    covers: [AuthStatus, UserGet, UserList, RoleList].map(({ path }) => path),
    size: 30,
    async setUp(scene) {
      await repeat(scene.size, async (i) => {
        await scene.direct.call(UserAdd, { name: `user-${i}`, options: withoutPassword });
        await scene.direct.call(RoleAdd, { name: `role-${i}` });
      });
      return {
        run: (wire) =>
          repeat(20, async (i) => {
            await wire.call(AuthStatus, {});
            await wire.call(UserGet, { name: `user-${i}` });
            assert.equal((await wire.call(UserList, {})).users.length, scene.size);
            assert.equal((await wire.call(RoleList, {})).roles.length, scene.size);
          }),
      };
    },
  },
  {
    name: 'Auth: enable and disable',
    covers: [AuthEnable.path, AuthDisable.path],
    size: 2,
    async setUp(scene) {
      await addUser(scene.direct, 'root');
      return { run: (wire) => repeat(scene.size, () => wire.call(AuthEnable, {}).then(() => disable(wire)), 1) };
    },
  },
  {
    name: 'Authenticate',
    covers: [Authenticate.path],
    size: 10,
    async setUp(scene) {
      await enable(scene, []);
      return { run: (wire) => repeat(scene.size, () => tokenOf(wire, 'app')) };
    },
  },
  {
    name: 'Put, Range: by a user with more permissions',
    covers: [Put.path, Range.path],
    size: 50,
    async setUp(scene) {
      const token = await enable(
        scene,
        times(scene.size, (i) => readWrite({ key: scene.key(i) })),
      );
      return {
        run: (wire) =>
          repeat(scene.size, async (i) => {
            await wire.withToken(token).call(Put, { key: scene.key(i), value: scene.value() });
            await wire.withToken(token).call(Range, { key: scene.key(i) });
          }),
      };
    },
  },
  {
    name: 'Watch: new watchers of a user',
    covers: [Watch.path],
    size: 100,
    interfaces: ['grpc'],
    async setUp(scene) {
      const token = await enable(scene, [readWrite(scene.range)]);
      const creations = times(scene.size, (i) => watchCreation({ key: scene.key(i) }));
      return {
        async run(wire) {
          const responses = wire.withToken(token).open(Watch, creations);
          await responses.count(scene.size, ({ canceled }) => Number(!canceled));
          responses.close();
        },
      };
    },
  },
  leaseRow('Put', Put.path, (wire, lease, scene) => wire.call(Put, { key: scene.key(0), lease })),
  leaseRow('LeaseTimeToLive', LeaseTimeToLive.path, (wire, id) => wire.call(LeaseTimeToLive, { id })),
  leaseRow('LeaseKeepAlive', LeaseKeepAlive.path, async (wire, id) => {
    const responses = wire.open(LeaseKeepAlive, [{ id }]);
    await responses.readUntil(({ ttl }) => ttl > 0);
    responses.close();
  }),
];
