import { type etcdserverpb, services } from '@quorate/api';
import type { Connection, Reply } from './connections.ts';
import type { Context, Row } from './row.ts';
import { table } from './table.ts';
import { type Caller, callers, columnOf, type Users } from './users.ts';

const { Hash, Status } = services.Maintenance.methods;

/** Describes cells whose result is not the one in the table. */
export interface Difference {
  /** It matches the names of the rows. */
  readonly rows: RegExp;
  /** By default, the difference concerns all callers. */
  readonly callers?: readonly Caller[];
  readonly result?: string;
  /** The server writes a refused request to its log, although the row forbids that. */
  readonly isLogged?: true;
}

/** Runs all rows over a connection, and returns a line for each wrong result. */
export async function runTable(
  connection: Connection,
  users: Users,
  differences: readonly Difference[] = [],
): Promise<string[]> {
  const [member] = (await users.asRoot(services.Cluster.methods.MemberList, {})).members as [etcdserverpb.Member];
  const problems: string[] = [];
  const prepare = async (row: Row): Promise<Omit<Context, 'caller'>> => {
    await row.before?.(users);
    const status = row.before && (await users.asRoot(Status, {}));
    return { memberId: member.id, peerUrls: member.peerUrls, revision: status?.header?.revision ?? 0 };
  };
  const check = async (row: Row, path: string, context: Context): Promise<string> => {
    const { caller } = context;
    const call = { method: row.method, request: row.request(context), token: users.tokenOf(caller) };
    const logIndex = async (): Promise<number> =>
      row.unlogged?.includes(caller) ? (await users.asRoot(Status, {})).raftIndex : 0;
    const indexBefore = await logIndex();
    const result = resultOf(await connection.open(path, call)());
    const isLogged = (await logIndex()) > indexBefore;
    const difference = differences.find(
      (one) => one.rows.test(row.name) && (one.callers ?? callers).includes(columnOf(caller)),
    );
    const expected = difference?.result ?? expectedResult(row, caller);
    if (result !== expected) problems.push(`${row.name}, as ${caller}: "${result}" instead of "${expected}"`);
    if (isLogged && !difference?.isLogged) problems.push(`${row.name}, as ${caller}: the log has the request`);
    return result;
  };
  for (const row of table) {
    for (const path of connection.pathsOf(row.method)) {
      // The permitted calls come first and their streams stay open, so that a proxy has responses and watches to share.
      for (const caller of row.permitted) {
        if ((await check(row, path, { ...(await prepare(row)), caller })) === 'ok') await row.after?.(users);
      }
      const context = await prepare(row);
      const { hash } = await users.asRoot(Hash, {});
      for (const caller of callers) if (!row.permitted.includes(caller)) await check(row, path, { ...context, caller });
      if ((await users.asRoot(Hash, {})).hash !== hash) problems.push(`${row.name}: a refused call has changed data`);
      connection.cancelStreams();
    }
  }
  return problems;
}

/** A server refuses a watch in a response, because the stream may have other watches. */
function resultOf(reply: Reply): string {
  if ('status' in reply) return reply.status;
  const { canceled, cancelReason = '' } = reply.response as Partial<etcdserverpb.WatchResponse>;
  return canceled ? cancelReason.replace(/^rpc error: code = (\w+) desc =/, '$1:') : 'ok';
}

function expectedResult({ method, permitted, fails = 'ok' }: Row, caller: Caller): string {
  if (permitted.includes(caller)) return fails;
  // Locks and elections pass on only the text of an error.
  const hasCode = ![services.Lock.name, services.Election.name].includes(method.service);
  const refusal = (code: string, text: string) => `${hasCode ? code : 'Unknown'}: etcdserver: ${text}`;
  if (caller === 'nobody') return refusal('InvalidArgument', 'user name is empty');
  if (columnOf(caller) === 'forger') return refusal('Unauthenticated', 'invalid auth token');
  return refusal('PermissionDenied', 'permission denied');
}
