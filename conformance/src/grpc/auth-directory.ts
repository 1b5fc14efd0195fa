import { join } from 'node:path';
import { launch, launchFresh, type RunningServer, type ServerKind, serverProgram } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { setupCases } from './auth-cases.ts';
import { canonicalResult } from './canonical.ts';
import { Connection } from './connection.ts';
import type { Message } from './services.ts';

// Moves a data directory with users, roles and enabled authentication from etcd to the server under test and back. Each
// server makes changes.

type SendRequest = (method: string, request: Message) => Promise<string>;

async function withConnection<Result>(
  server: RunningServer,
  use: (connection: Connection) => Promise<Result>,
): Promise<Result> {
  const connection = new Connection(server.endpoint);
  try {
    return await use(connection);
  } finally {
    connection.close();
  }
}

/** Authenticates as a user and returns a function that sends requests with its token. */
async function asUser(connection: Connection, name: string): Promise<SendRequest> {
  const result = await connection.unary('Auth.Authenticate', { name, password: name });
  const token = result.ok ? String(result.message.token) : '';
  return async (method, request) => {
    const masked = ['revision', 'raft_term', 'member_id', 'cluster_id'];
    return `${method} as ${name}: ${canonicalResult(await connection.unary(method, request, { metadata: { token } }), masked)}`;
  };
}

/** Describes the users and roles, and the access that they allow. */
function describe(server: RunningServer): Promise<string> {
  return withConnection(server, async (connection) => {
    const root = await asUser(connection, 'root');
    const alice = await asUser(connection, 'alice');
    const lines = [
      await root('Auth.UserList', {}),
      await root('Auth.RoleList', {}),
      ...(await Promise.all(['root', 'alice', 'bob', 'none', 'carol'].map((name) => root('Auth.UserGet', { name })))),
      // etcd 3.4 returns role root in another form.
      ...(await Promise.all(['r', 's', 't'].map((role) => root('Auth.RoleGet', { role })))),
      await alice('KV.Range', { key: Buffer.from('a'), range_end: Buffer.from('e'), count_only: true }),
      await alice('KV.Range', { key: Buffer.from('secret') }),
      await (await asUser(connection, 'none'))('KV.Range', { key: Buffer.from('a') }),
    ];
    return lines.join('\n');
  });
}

/** Adds a user and a role, removes a role and changes a password. */
async function changeUsers(server: RunningServer): Promise<void> {
  await withConnection(server, async (connection) => {
    const root = await asUser(connection, 'root');
    const perm = { permType: 0, key: Buffer.from('secret') };
    for (const [method, request] of [
      ['Auth.UserAdd', { name: 'carol', password: 'carol' }],
      ['Auth.RoleAdd', { name: 't' }],
      ['Auth.RoleGrantPermission', { name: 't', perm }],
      ['Auth.UserGrantRole', { user: 'carol', role: 't' }],
      ['Auth.RoleDelete', { role: 's' }],
      ['Auth.UserChangePassword', { name: 'bob', password: 'changed' }],
      ['Auth.UserChangePassword', { name: 'bob', password: 'bob' }],
    ] as const) {
      const result = await root(method, request);
      if (result.includes('error')) throw new Error(result);
    }
  });
}

async function moveBackAndForth(kind: ServerKind, options: Options, check: Check, directory: string): Promise<void> {
  const extraArgs = kind === 'etcd34' ? [] : ['--bcrypt-cost=4'];
  let server = await launchFresh(kind, join(directory, kind), extraArgs);
  const moveTo = async (next: ServerKind) => {
    await server.stop();
    server = await launch({ ...server.options, kind: next });
  };
  try {
    await withConnection(server, async (connection) => {
      // The failing requests crash some members of etcd 3.4.
      for (const { method, request } of setupCases.filter(({ ok }) => ok)) await connection.unary(method, request);
    });
    const created = await describe(server);
    check('the directory has users', 'root', created.includes('"root"') ? 'root' : created);
    await moveTo(options.serverUnderTest);
    check('opened by the server under test', created, await describe(server));
    await changeUsers(server);
    const changed = await describe(server);
    check('changed', 'carol', changed.includes('"carol"') ? 'carol' : changed);
    // The cluster version is 3.7 now, so no older etcd starts on the directory.
    await moveTo('etcd37');
    check('returned', changed, await describe(server));
  } finally {
    await server.stop();
  }
}

type Check = (name: string, expected: string, actual: string) => void;

export async function runDirectoryPart(
  kind: ServerKind,
  options: Options,
  report: Report,
  directory: string,
): Promise<void> {
  const part = `auth directory of ${kind}`;
  if (!part.includes(options.filter)) return;
  if (report.lacks(part, serverProgram(kind))) return;
  const check: Check = (name, expected, actual) =>
    report.verdict(`${part}: ${name}`, expected === actual ? [] : ['expected', expected, 'got', actual]);
  try {
    await moveBackAndForth(kind, options, check, directory);
  } catch (error) {
    report.fail(part, error instanceof Error ? (error.stack ?? error.message) : String(error));
  }
}
