import { freePorts, prepareServer, spawnServer } from '@quorate/harness';
import { waitUntil } from '@quorate/testing/network';
import type { Calls, Member, RangeResponse, StatusResponse } from '../gateway/messages.ts';
import { etcd } from './cluster.ts';
import { quorate } from './processes.ts';
import { post, put } from './sample-content.ts';
import { click, confirm, type WriteAction } from './write-actions.ts';

const succeeds = (call: Promise<unknown>): Promise<boolean> =>
  call.then(
    () => true,
    () => false,
  );
const fails = async (call: Promise<unknown>): Promise<boolean> => !(await succeeds(call));

function authOf(endpoint: string, name: string) {
  const call = <Result = object>(path: string, request: object) => post<Result>(endpoint, `auth/${path}`, request);
  return {
    call,
    addUser: () => call('user/add', { name, password: 'secret' }),
    addRole: (role = name) => call('role/add', { name: role }),
    allow: (permType: string) => call('role/grant', { name, perm: { permType, key: btoa('a'), range_end: btoa('b') } }),
    types: async () =>
      ((await call<Calls['auth/role/get'][1]>('role/get', { role: name })).perm ?? [])
        .map((one) => one.permType)
        .join(),
    grantOther: () =>
      call('role/add', { name: `${name}-other` }).then(() => call('user/grant', { user: name, role: `${name}-other` })),
  };
}

export const accessActions: Readonly<Record<string, WriteAction>> = {
  async 'Add user'({ page, open, endpoint }, name) {
    const { call, addUser } = authOf(endpoint, name);
    await open('access');
    await click(page, 'Add user…');
    await page.getByRole('textbox', { name: 'User' }).fill(name);
    await page.getByLabel('Password').fill('mine');
    const isApplied = () => succeeds(call('user/get', { name }));
    return { action: 'Add', request: /user\/add/, isApplied, interfere: addUser, conflict: /user name already exists/ };
  },
  async 'Delete user'({ page, open, endpoint }, name) {
    const { call, addUser, grantOther } = authOf(endpoint, name);
    await addUser();
    await open('access');
    await click(page, `Delete the user ${name}`);
    await confirm(page, name);
    const isApplied = () => fails(call('user/get', { name }));
    return {
      action: 'Delete',
      request: /user\/delete/,
      isApplied,
      interfere: grantOther,
      conflict: /roles of this user have changed/,
    };
  },
  async Roles({ page, open, endpoint }, name) {
    const { call, addUser, addRole, grantOther } = authOf(endpoint, name);
    await Promise.all([addUser(), addRole()]);
    await open('access');
    await click(page, `Roles of ${name}`);
    await page.getByRole('checkbox', { name, exact: true }).check();
    const isApplied = async () =>
      (await call<{ roles?: string[] }>('user/get', { name })).roles?.includes(name) === true;
    return {
      action: 'Save',
      request: /user\/grant/,
      isApplied,
      interfere: grantOther,
      conflict: /roles of this user have changed/,
    };
  },
  async 'Add role'({ page, open, endpoint }, name) {
    const { call, addRole } = authOf(endpoint, name);
    await open('access');
    await click(page, 'Add role…');
    await page.getByRole('textbox', { name: 'Role' }).fill(name);
    const isApplied = () => succeeds(call('role/get', { role: name }));
    return { action: 'Add', request: /role\/add/, isApplied, interfere: addRole, conflict: /role name already exists/ };
  },
  async 'Delete role'({ page, open, endpoint }, name) {
    const { call, addRole, allow } = authOf(endpoint, name);
    await addRole();
    await open('access');
    await click(page, `Delete the role ${name}`);
    await confirm(page, name);
    const isApplied = () => fails(call('role/get', { role: name }));
    return {
      action: 'Delete',
      request: /role\/delete/,
      isApplied,
      interfere: () => allow('READ'),
      conflict: /It has 1 permission/,
    };
  },
  async 'Add Read to Write'({ page, open, endpoint }, name) {
    const { addRole, allow, types } = authOf(endpoint, name);
    await addRole();
    await allow('WRITE');
    await open('access');
    await click(page, `Add permission to ${name}`);
    await page.getByLabel('Prefix (empty for all keys)').fill('a');
    const isApplied = async () => (await types()) === 'READWRITE';
    return {
      action: 'Add',
      request: /role\/grant/,
      isApplied,
      interfere: () => allow('READ'),
      conflict: /has “Read” already/,
    };
  },
  async 'Delete permission'({ page, open, endpoint }, name) {
    const { addRole, allow, types } = authOf(endpoint, name);
    await addRole();
    await allow('WRITE');
    await open('access');
    const card = page.getByRole('listitem').filter({ has: page.getByRole('heading', { name, exact: true }) });
    await card.getByRole('button', { name: 'Remove' }).click();
    await confirm(page, name);
    const isApplied = async () => (await types()) === '';
    return {
      action: 'Delete',
      request: /role\/revoke/,
      isApplied,
      interfere: () => allow('READWRITE'),
      conflict: /This permission has changed/,
    };
  },
};

/** The cluster refuses a change of its members for a while after the last one. */
const changeMembers = (endpoint: string, path: string, request: object) =>
  waitUntil(path, 30_000, () => succeeds(post(endpoint, `cluster/member/${path}`, request)));

async function membersOf(endpoint: string): Promise<readonly Member[]> {
  await post(endpoint, 'kv/range', { key: btoa('health') });
  return (await post<{ members: Member[] }>(endpoint, 'cluster/member/list', {})).members;
}

async function newMember(endpoint: string) {
  const [port = 0, otherPort] = await freePorts(2);
  const peerUrl = `http://127.0.0.1:${port}`;
  const find = async () => (await membersOf(endpoint)).find(({ peerURLs }) => peerURLs?.includes(peerUrl));
  const add = () => changeMembers(endpoint, 'add', { peerURLs: [peerUrl], isLearner: true });
  const extend = async () =>
    changeMembers(endpoint, 'update', { ID: (await find())?.ID, peerURLs: [peerUrl, `http://127.0.0.1:${otherPort}`] });
  const cleanUp = async () => {
    const member = await find();
    if (member !== undefined) await changeMembers(endpoint, 'remove', { ID: member.ID });
  };
  return { port, peerUrl, find, add, interfere: extend, cleanUp, conflict: /members of the cluster have changed/ };
}

const statusOf = (endpoint: string) => post<StatusResponse>(endpoint, 'maintenance/status', {});

/** They need a cluster of three members. */
export const clusterActions: Readonly<Record<string, WriteAction>> = {
  async 'Add member'({ page, open, endpoint }) {
    const [member, other] = [await newMember(endpoint), await newMember(endpoint)];
    // This waits until the cluster accepts changes.
    await other.add().then(other.cleanUp);
    await open('cluster');
    await click(page, 'Add member…');
    await page.getByLabel('Peer addresses').fill(member.peerUrl);
    const isApplied = async () => (await member.find()) !== undefined;
    const cleanUp = () => member.cleanUp().then(other.cleanUp);
    return {
      ...member,
      action: 'Add',
      request: /member\/add/,
      isApplied,
      interfere: other.add,
      cleanUp,
      nextSteps: /--initial-cluster-state=existing/,
    };
  },
  async Remove({ page, open, endpoint }) {
    const member = await newMember(endpoint);
    await member.add();
    const name = BigInt((await member.find())?.ID ?? 0).toString(16);
    await open('cluster');
    await click(page, `Remove ${name}`);
    await confirm(page, name);
    return { ...member, action: 'Remove', request: /member\/remove/, isApplied: async () => !(await member.find()) };
  },
  async Promote({ page, open, endpoint }, name) {
    const member = await newMember(endpoint);
    await member.add();
    const initialCluster = (await membersOf(endpoint)).map((one) => `${one.name || name}=${one.peerURLs}`).join();
    const options = await prepareServer('quorate', { command: etcd ?? quorate, peerPort: member.port });
    const membership = {
      token: 'etcd-cluster',
      name,
      peerUrl: member.peerUrl,
      initialCluster,
      initialClusterState: 'existing' as const,
    };
    const server = spawnServer({ ...options, membership });
    await server.child.waitForLog(/serving client traffic/);
    await open('cluster');
    await click(page, `Promote ${name}`);
    const isApplied = async () => (await member.find())?.isLearner !== true;
    const cleanUp = () => member.cleanUp().finally(() => server.kill());
    return { ...member, action: 'Promote', request: /member\/promote/, isApplied, cleanUp };
  },
  async 'Make leader'({ page, open, endpoint }) {
    const other = await newMember(endpoint);
    const { leader } = await statusOf(endpoint);
    const { ID, name } = (await membersOf(endpoint)).find((one) => one.ID !== leader) as Member;
    await open('cluster');
    await click(page, `Make leader ${name}`);
    const isApplied = async () => (await membersOf(endpoint).then(() => statusOf(endpoint))).leader === ID;
    return { ...other, action: 'Make leader', request: /transfer-leadership/, isApplied, interfere: other.add };
  },
  async Compact({ page, open, endpoint }, name) {
    for (const value of ['1', '2']) await put(endpoint, name, value);
    const read = (revision = 0) => post<RangeResponse>(endpoint, 'kv/range', { key: btoa(name), revision });
    const revision = Number((await read()).header?.revision);
    await open('cluster');
    await click(page, 'Compact…');
    await page.getByLabel('Revision').fill(String(revision));
    await confirm(page, 'compact');
    const interfere = () => post(endpoint, 'kv/compaction', { revision });
    return {
      action: 'Compact',
      request: /compaction/,
      isApplied: () => fails(read(revision - 1)),
      interfere,
      conflict: /has been compacted/,
    };
  },
  async 'Clear the alarm'({ page, open, endpoint }) {
    const memberID = (await statusOf(endpoint)).header?.member_id;
    const alarm = (action: string) =>
      post<Calls['maintenance/alarm'][1]>(endpoint, 'maintenance/alarm', { action, memberID, alarm: 'NOSPACE' });
    await alarm('ACTIVATE');
    await open('cluster');
    await click(page, 'Clear the alarm…');
    const isApplied = async () => (await alarm('GET')).alarms === undefined;
    const end = () => alarm('DEACTIVATE');
    return {
      action: 'Clear',
      request: /DEACTIVATE/,
      isApplied,
      interfere: end,
      conflict: /This alarm has ended/,
      cleanUp: end,
    };
  },
  async Defragment({ page, open, cluster }) {
    const { name, endpoint, kill, start } = cluster.members[2] as (typeof cluster.members)[number];
    const count = async () =>
      /^etcd_disk_backend_defrag_duration_seconds_count (\d+)/m.exec(
        await (await fetch(`${endpoint}/metrics`)).text(),
      )?.[1];
    const before = await count();
    await open('cluster');
    await click(page, `Defragment ${name}`);
    await confirm(page, name);
    let isDead = false;
    const interfere = async () => {
      isDead = true;
      await kill();
      await page.getByText('No response from this member.').waitFor();
    };
    const isApplied = async () => !isDead && (await count()) !== before;
    const cleanUp = async () => isDead && start();
    return {
      action: 'Defragment',
      request: /defragment/,
      isApplied,
      interfere,
      conflict: /does not respond now/,
      isUncheckable: true,
      cleanUp,
    };
  },
};
