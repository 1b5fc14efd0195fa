import type { CallResult } from '../grpc/connection.ts';
import type { Message } from '../grpc/services.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import type { LiveCluster } from './live-cluster.ts';
import { amongEtcd, type MixedPart } from './mixed-part.ts';

/** Checks that users, roles and permissions apply on members of both kinds, also after a leader change. */

const CALL_TIMEOUT_MS = 8000;

async function callOrThrow(member: ClusterMember, method: string, request: Message, token?: string): Promise<Message> {
  const result = await call(member, method, request, token);
  if (!result.ok) throw new Error(`${method} at ${member.name}: ${result.details}`);
  return result.message;
}

function call(member: ClusterMember, method: string, request: Message, token?: string): Promise<CallResult> {
  const metadata: Record<string, string> = token === undefined ? {} : { token };
  return member.connection.unary(method, request, { timeoutMs: CALL_TIMEOUT_MS, metadata });
}

/** Returns a token of a user. */
async function authenticate(member: ClusterMember, name: string): Promise<string> {
  return String((await callOrThrow(member, 'Auth.Authenticate', { name, password: `${name}-password` })).token);
}

async function enableAuth(at: ClusterMember): Promise<void> {
  for (const [name, role] of [
    ['root', 'root'],
    ['alice', 'reader'],
  ] as const) {
    await callOrThrow(at, 'Auth.RoleAdd', { name: role });
    await callOrThrow(at, 'Auth.UserAdd', { name, password: `${name}-password` });
    await callOrThrow(at, 'Auth.UserGrantRole', { user: name, role });
  }
  const perm = { permType: 0, key: Buffer.from('a'), range_end: Buffer.from('b') };
  await callOrThrow(at, 'Auth.RoleGrantPermission', { name: 'reader', perm });
  await callOrThrow(at, 'KV.Put', { key: Buffer.from('allowed'), value: Buffer.from('1') });
  await callOrThrow(at, 'Auth.AuthEnable', {});
}

/** Checks the permissions of alice and of unauthenticated calls on a member. */
async function checkAlice(member: ClusterMember): Promise<string[]> {
  const token = await authenticate(member, 'alice');
  const attempts: [string, Message, string | undefined, string][] = [
    ['KV.Range', { key: Buffer.from('allowed') }, token, 'ok'],
    ['KV.Range', { key: Buffer.from('other') }, token, 'etcdserver: permission denied'],
    ['KV.Put', { key: Buffer.from('allowed') }, token, 'etcdserver: permission denied'],
    ['Auth.UserList', {}, token, 'etcdserver: permission denied'],
    ['KV.Range', { key: Buffer.from('allowed') }, undefined, 'etcdserver: user name is empty'],
  ];
  const problems: string[] = [];
  for (const [method, request, callToken, expected] of attempts) {
    const result = await call(member, method, request, callToken);
    const text = result.ok ? 'ok' : result.details;
    if (text !== expected) problems.push(`${method} at ${member.name}: ${text}, not ${expected}`);
  }
  return problems;
}

/** Checks that every member accepts a token. Each member does when it has applied the entry of the token. */
async function checkToken(from: ClusterMember, members: readonly ClusterMember[]): Promise<string[]> {
  const token = await authenticate(from, 'alice');
  const problems: string[] = [];
  for (const member of members) {
    const endMs = Date.now() + CALL_TIMEOUT_MS;
    const request = { key: Buffer.from('allowed') };
    let result = await call(member, 'KV.Range', request, token);
    while (!result.ok && Date.now() < endMs) result = await call(member, 'KV.Range', request, token);
    if (!result.ok) problems.push(`at ${member.name} (${member.kind}): ${result.details}`);
  }
  return problems;
}

async function listAll(member: ClusterMember): Promise<string> {
  const token = await authenticate(member, 'root');
  const results = [
    await callOrThrow(member, 'Auth.UserList', {}, token),
    await callOrThrow(member, 'Auth.RoleList', {}, token),
    await callOrThrow(member, 'Auth.UserGet', { name: 'alice' }, token),
    await callOrThrow(member, 'Auth.RoleGet', { role: 'reader' }, token),
  ];
  return JSON.stringify(results.map(({ header: _header, ...rest }) => rest));
}

async function checkAuth(live: LiveCluster): Promise<void> {
  const [etcdMember, memberUnderTest] = live.cluster.members as [ClusterMember, ClusterMember];
  await live.stopWriting();
  await enableAuth(etcdMember);
  for (const leader of [memberUnderTest, etcdMember]) {
    const token = await authenticate(etcdMember, 'root');
    const current = await live.cluster.leader();
    if (current !== leader && current !== undefined) {
      await callOrThrow(current, 'Maintenance.MoveLeader', { targetID: leader.id }, token);
    }
    for (const member of live.cluster.members) {
      const name = `${live.name}: ${leader.kind} leads, alice at ${member.name} (${member.kind})`;
      live.report.verdict(name, await checkAlice(member));
    }
  }
  for (const member of [memberUnderTest, etcdMember]) {
    const name = `${live.name}: a token of ${member.name} (${member.kind}) at all members`;
    live.report.verdict(name, await checkToken(member, live.cluster.members));
  }
  const lists = await Promise.all(live.cluster.members.map(listAll));
  live.report.verdict(`${live.name}: users and roles are the same`, new Set(lists).size === 1 ? [] : lists);
  const token = await authenticate(memberUnderTest, 'root');
  await callOrThrow(memberUnderTest, 'Auth.AuthDisable', {}, token);
  live.report.verdict(`${live.name}: hashes of all members`, await live.cluster.compareHashes());
}

export const authPart: MixedPart = { name: 'auth', quick: true, kinds: amongEtcd, run: checkAuth };
