import assert from 'node:assert/strict';
import { authpb, services } from '@quorate/api';
import { repeat } from './repeat.ts';
import type { Operation, Row } from './row.ts';
import type { Scene } from './scene.ts';
import { ctl, fixedRow, formatRows, listing, responseFormats, sequenceRow, toolRow } from './tool-row.ts';

const { RoleAdd, RoleGrantPermission, UserAdd, UserGrantRole } = services.Auth.methods;
const options = authpb.UserAddOptions.create({ noPassword: true });
/** etcdctl cannot print users in the format `fields`. */
const userFormats = ['simple', 'json', 'protobuf'];

const rejected = (scene: Scene, ...args: string[]) => scene.runTool('etcdctl', args, { exitCodes: [1] });
const addRoles = (scene: Scene) => repeat(scene.size, (i) => scene.direct.call(RoleAdd, { name: `role-${i}` }));

/** The learner never starts, and its URL is that of the member's own client port. So its promotion is rejected. */
async function changeMembers(scene: Scene): Promise<void> {
  const peerUrls = `--peer-urls=${scene.server.url}`;
  const [, id = ''] = /Member +(\w+) added/.exec(await ctl(scene, 'member', 'add', 'new', '--learner', peerUrls)) ?? [];
  await ctl(scene, 'member', 'update', id, peerUrls);
  await rejected(scene, 'member', 'promote', id);
  await ctl(scene, 'member', 'remove', id);
}

/**
 * A real downgrade would change the member for all later rows, so the row asks for a version that the member rejects.
 */
async function downgrade(scene: Scene): Promise<void> {
  await ctl(scene, 'downgrade', 'validate', '3.6');
  await rejected(scene, 'downgrade', 'enable', '3.1');
  await ctl(scene, 'downgrade', 'cancel');
}

/** The leader hands over to itself. */
async function moveLeader(scene: Scene): Promise<Operation> {
  const { leader } = await scene.direct.call(services.Maintenance.methods.Status, {});
  return { run: () => ctl(scene, 'move-leader', leader.toString(16)) };
}

export const toolClusterRows: readonly Row[] = [
  fixedRow('member list', ['member list', 'member list: -w table', 'member list: -w json']),
  sequenceRow('member add, update, promote and remove', changeMembers, [
    'member add',
    'member update',
    'member promote',
    'member remove',
  ]),
  fixedRow('endpoint health, status and hashkv', ['endpoint health', 'endpoint status: -w table', 'endpoint hashkv']),
  fixedRow('alarm list and disarm', ['alarm list', 'alarm disarm']),
  fixedRow('defrag', ['defrag']),
  toolRow('ctl move-leader', {}, moveLeader),
  sequenceRow('downgrade', downgrade, ['downgrade validate', 'downgrade enable', 'downgrade cancel']),
  fixedRow('users and roles', [
    'user add: app:secret',
    'user passwd: app --interactive=false',
    'role add: app',
    'role grant-permission: app read key',
    'user grant-role: app app',
    'user revoke-role: app app',
    'role revoke-permission: app key',
    'role delete: app',
    'user delete: app',
  ]),
  toolRow(
    'ctl auth enable, status and disable',
    { covers: ['ctl auth enable', 'ctl auth status', 'ctl auth disable'] },
    async (scene) => {
      await ctl(scene, 'user', 'add', 'root:secret');
      return {
        async run() {
          await ctl(scene, 'auth', 'enable');
          assert.match(await ctl(scene, 'auth', 'status', '--user=root:secret'), /true/);
          await ctl(scene, 'auth', 'disable', '--user=root:secret');
        },
      };
    },
  ),
  ...formatRows('ctl user list', userFormats, { size: 30 }, async (scene, flag) => {
    await repeat(scene.size, (i) => scene.direct.call(UserAdd, { name: `user-${i}`, options }));
    return listing(scene, ['user', 'list', flag]);
  }),
  ...formatRows('ctl user get', userFormats, { size: 20 }, async (scene, flag) => {
    await addRoles(scene);
    await scene.direct.call(UserAdd, { name: 'app', options });
    await repeat(scene.size, (i) => scene.direct.call(UserGrantRole, { user: 'app', role: `role-${i}` }));
    return listing(scene, ['user', 'get', 'app', flag]);
  }),
  ...formatRows('ctl role list', responseFormats, { size: 30 }, async (scene, flag) => {
    await addRoles(scene);
    return listing(scene, ['role', 'list', flag]);
  }),
  ...formatRows('ctl role get', responseFormats, { size: 30 }, async (scene, flag) => {
    await scene.direct.call(RoleAdd, { name: 'app' });
    const perm = (i: number) => authpb.Permission.create({ key: scene.key(i) });
    await repeat(scene.size, (i) => scene.direct.call(RoleGrantPermission, { name: 'app', perm: perm(i) }));
    return listing(scene, ['role', 'get', 'app', flag]);
  }),
  fixedRow('check datascale', ['check datascale']),
  fixedRow('version and help', ['version', 'help', 'options', 'completion: bash']),
];
