// This table says what a stream gets after its caller has lost the right to open it. Each caller could read app/.
//
//     keeps      has not lost anything, but all other callers have
//     anonymous  has opened the stream before authentication was enabled
//     deleted    is no user any more
//     password   has got a new password, and so keeps its right
//     role       has lost its role
//     no role    had a role that was deleted
//     grant      has a role that has lost its permission
//     write      has a role whose permission was replaced by one to write
//
//     data       the stream gets a value that was written after the loss
//     denied     the stream or its watcher ends with `permission denied`
//     again      the stream ends with Unavailable, so that its client authenticates again
import { type AnyMethod, authpb, type etcdserverpb, GrpcStatus, grpcStatusName, services } from '@quorate/api';
import { utf8FromBytes, utf8ToBytes } from '@quorate/base';
import type { Connection, Reply } from './connections.ts';
import { prefix, queue, queueKey, watch } from './requests.ts';
import { password, permission, type Users } from './users.ts';

const Auth = services.Auth.methods;
const { Watch } = services.Watch.methods;
const { READ, WRITE } = authpb.PermissionType;

// biome-ignore format: Each row of the table stays on one line.
const rows: readonly (readonly [cells: string, name: string, method: AnyMethod, request: object])[] = [
  // keeps anonymous deleted password role   no role grant  write
  ['data   again     again   data     denied denied  denied denied', 'Watch of a key', Watch, watch({ key: queueKey })],
  ['data   again     again   data     denied denied  denied denied', 'Watch of the prefix', Watch, watch(prefix)],
  ['data   again     again   data     denied denied  denied denied', 'Observe', services.Election.methods.Observe, { name: queue.name }],
];

/** Each user has a role with the same name. */
const losses: Readonly<Record<string, (users: Users, name: string) => Promise<unknown>>> = {
  keeps: async () => {},
  anonymous: async () => {},
  deleted: (users, name) => users.asRoot(Auth.UserDelete, { name }),
  password: (users, name) => users.asRoot(Auth.UserChangePassword, { name, password: 'new' }),
  role: (users, name) => users.asRoot(Auth.UserRevokeRole, { name, role: name }),
  'no role': (users, name) => users.asRoot(Auth.RoleDelete, { role: name }),
  grant: (users, name) => users.asRoot(Auth.RoleRevokePermission, { role: name, ...prefix }),
  write: (users, name) => users.asRoot(Auth.RoleGrantPermission, { name, perm: permission(WRITE, 'app/', 'app0') }),
};

/** Runs the table over all connections at once, and returns a line for each wrong result. */
export async function runOpenCalls(connections: ReadonlyMap<string, Connection>, users: Users): Promise<string[]> {
  const columns = Object.keys(losses);
  const put = (value: string) => users.asRoot(services.KV.methods.Put, { key: queueKey, value: utf8ToBytes(value) });
  const cells: { readonly name: string; readonly expected: string; readonly next: () => Promise<Reply> }[] = [];
  const open = async (column: string, token?: string): Promise<void> => {
    for (const [protocol, connection] of connections) {
      for (const [results, name, method, request] of rows) {
        const [path] = connection.pathsOf(method);
        if (path === undefined) continue;
        const next = connection.open(path, { method, request, token });
        const expected = results.split(/ +/)[columns.indexOf(column)] as string;
        cells.push({ name: `${name} ${protocol}, as ${column}`, expected, next });
        await next();
      }
    }
  };
  await users.asRoot(services.KV.methods.DeleteRange, prefix);
  await put('before');
  await users.asRoot(Auth.AuthDisable, {});
  await open('anonymous');
  await users.enableAuth();
  for (const column of columns.filter((one) => one !== 'anonymous')) {
    const name = `open ${column}`;
    await users.asRoot(Auth.UserAdd, { name, password });
    await users.asRoot(Auth.RoleAdd, { name });
    await users.asRoot(Auth.UserGrantRole, { user: name, role: name });
    await users.asRoot(Auth.RoleGrantPermission, { name, perm: permission(READ, 'app/', 'app0') });
    await open(column, (await users.asRoot(Auth.Authenticate, { name, password })).token);
  }
  for (const [column, lose] of Object.entries(losses)) await lose(users, `open ${column}`);
  await put('data');
  const problems: string[] = [];
  for (const { name, expected, next } of cells) {
    const result = resultOf(await next());
    if (result !== expected) problems.push(`${name}: "${result}" instead of "${expected}"`);
  }
  for (const connection of connections.values()) connection.cancelStreams();
  return problems;
}

function resultOf(reply: Reply): string {
  if ('status' in reply) {
    if (reply.status.startsWith(`${grpcStatusName(GrpcStatus.Unavailable)}:`)) return 'again';
    return reply.status === 'PermissionDenied: etcdserver: permission denied' ? 'denied' : reply.status;
  }
  const { events, kv, cancelReason, created } = reply.response as Partial<
    etcdserverpb.WatchResponse & { kv: { value: Uint8Array } }
  >;
  const value = (kv ?? events?.[0]?.kv)?.value;
  if (value !== undefined) return utf8FromBytes(value);
  return !created && cancelReason?.endsWith('permission denied') ? 'denied' : `canceled: ${cancelReason}`;
}
