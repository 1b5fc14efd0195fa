import { isUtf8 } from 'node:buffer';
import { cursor, readBytes, readTag } from '@quorate/api';
import { showBytes } from '../grpc/canonical.ts';
import type { CallOptions, CallResult } from '../grpc/connection.ts';
import { ALL_KEYS, bytes } from '../grpc/requests.ts';
import type { Message } from '../grpc/services.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { encodeRequest } from './encodings.ts';
import { AlarmAction, PASSWORD, type Request } from './request.ts';

/** The facts about a member that the generator needs. Reading a part of the state updates them. */
export interface View {
  revision: number;
  compactRevision: number;
  isAuthEnabled: boolean;
  alarms: readonly Message[];
  members: readonly Message[];
}

/** Reads a part of the state as lines of text. */
export type Part = (reader: StateReader) => Promise<string[]>;

/** The member has not responded, so its state is unknown. */
export class NoResponse extends Error {}

const READ_TIMEOUT_MS = 10_000;
const NO_RESPONSE_CODES = ['UNAVAILABLE', 'DEADLINE_EXCEEDED', 'CANCELLED'];
const NAMES_FIELD = 2;

/**
 * Decodes the responses of UserList, RoleList and UserGet. A protobuf library would change names that are not UTF-8.
 */
function decodeNames(response: Buffer): Message {
  const names: Uint8Array[] = [];
  for (let at = 0; at < response.length; at = cursor.position) {
    const tag = readTag(response, at, response.length);
    const value = readBytes(response, cursor.position, response.length);
    if (tag >>> 3 === NAMES_FIELD) names.push(value);
  }
  return { names };
}

const show = (value: unknown): string => showBytes(Buffer.from((value ?? '') as string));

/**
 * Reads the state of one member. Some of these calls go through the log, but each response comes from the state of the
 * member that is called. LeaseTimeToLive is not among them, because a follower forwards it to the leader.
 */
export class StateReader {
  readonly view: View = { revision: 1, compactRevision: 0, isAuthEnabled: false, alarms: [], members: [] };
  readonly member: ClusterMember;
  private readonly adminMetadata: () => Record<string, string>;

  constructor(member: ClusterMember, adminMetadata: () => Record<string, string>) {
    this.member = member;
    this.adminMetadata = adminMetadata;
  }

  async call(method: string, request: Message, options: CallOptions = {}): Promise<CallResult> {
    const all = { metadata: this.adminMetadata(), timeoutMs: READ_TIMEOUT_MS, ...options };
    const result = await this.member.connection.unary(method, encodeRequest(method, request), all);
    if (result.ok || !NO_RESPONSE_CODES.includes(result.code)) return result;
    throw new NoResponse(`${this.member.name} (${this.member.kind}) fails ${method}: ${result.details}`);
  }

  /** Returns the lines for a response. A refusal is a part of the state too, because other members may not refuse. */
  async lines(
    method: string,
    request: Message,
    toLines: (response: Message) => string[] | Promise<string[]>,
    options?: CallOptions,
  ): Promise<string[]> {
    const result = await this.call(method, request, options);
    return result.ok ? toLines(result.message) : [`${REFUSED} ${method}: ${result.details}`];
  }
}

/** Starts the line for a refused read. */
export const REFUSED = 'refused';

/** The read is linearizable, so the member has applied all committed entries before any other part is read. */
export const keys: Part = (reader) =>
  reader.lines('KV.Range', ALL_KEYS, ({ header, kvs }) => {
    reader.view.revision = Number((header as Message).revision);
    const lines = (kvs as Message[]).map(
      (kv) =>
        `key ${show(kv.key)} = ${show(kv.value)}, created ${kv.create_revision}, modified ${kv.mod_revision}, ` +
        `version ${kv.version}, lease ${kv.lease}`,
    );
    return [`revision ${reader.view.revision}`, ...lines];
  });

/** The hash is not compared, because it depends on the progress of a compaction. */
const compaction: Part = (reader) =>
  reader.lines('Maintenance.HashKV', {}, ({ compact_revision }) => {
    reader.view.compactRevision = Math.max(0, Number(compact_revision));
    return [`compacted ${compact_revision}`];
  });

const leases: Part = (reader) =>
  reader.lines('Lease.LeaseLeases', {}, ({ leases }) => (leases as Message[]).map(({ ID }) => `lease ${ID}`).sort());

export const alarms: Part = (reader) =>
  reader.lines('Maintenance.Alarm', { action: AlarmAction.get }, ({ alarms }) => {
    const textOf = ({ alarm, memberID }: Message): string => `alarm ${alarm} of member ${memberID}`;
    reader.view.alarms = (alarms as Message[]).sort((a, b) => textOf(a).localeCompare(textOf(b)));
    return reader.view.alarms.map(textOf);
  });

const members: Part = (reader) =>
  reader.lines('Cluster.MemberList', {}, ({ members }) => {
    reader.view.members = members as Message[];
    return reader.view.members.map((member) => `member ${JSON.stringify(member)}`).sort();
  });

const authEnabled: Part = async (reader) => {
  const result = await reader.call('KV.Range', { key: bytes('a'), serializable: true }, { metadata: {} });
  reader.view.isAuthEnabled = !result.ok;
  return [`a read without a token: ${result.ok ? 'ok' : result.details}`];
};

/** etcd 3.4 has no AuthStatus. Its metric has the revision, except in the first patches. */
export const authRevisionBy = {
  status: (reader) => reader.lines('Auth.AuthStatus', {}, ({ authRevision }) => [`auth revision ${authRevision}`]),
  metric: async ({ member }) => {
    const revision = await member.metric(AUTH_REVISION_METRIC).catch(() => {
      throw new NoResponse(`${member.name} (${member.kind}) serves no metrics`);
    });
    return [`auth revision ${revision}`];
  },
  nothing: async () => [],
} satisfies Record<string, Part>;

export const AUTH_REVISION_METRIC = 'etcd_debugging_auth_revision';

/** A member may refuse a call with a name that is not UTF-8, so only the lists show such a name. */
const isText = (name: unknown): boolean => typeof name === 'string' || isUtf8(name as Buffer);

function user(name: unknown): Part {
  return async (reader) => {
    if (!isText(name)) return [`user ${show(name)}`];
    const result = await reader.call('Auth.UserGet', { name }, { decode: decodeNames });
    return [`user ${show(name)}: ${result.ok ? (result.message.names as Buffer[]).map(show).join(' ') : 'none'}`];
  };
}

function role(name: unknown): Part {
  return async (reader) => {
    if (!isText(name)) return [`role ${show(name)}`];
    const result = await reader.call('Auth.RoleGet', { role: name });
    if (!result.ok) return [`role ${show(name)}: none`];
    // Since etcd 3.6, the response for this role is fixed and does not show the stored permissions.
    if (show(name) === 'root') return ['role root'];
    // The order of the permissions for one key depends on the Go version of etcd.
    const permissions = (result.message.perm as Message[]).map(
      ({ permType, key, range_end }) => `role ${show(name)}: permission ${permType} ${show(key)}..${show(range_end)}`,
    );
    return [`role ${show(name)}`, ...permissions.sort()];
  };
}

function each(method: string, partOf: (name: Buffer) => Part): Part {
  return (reader) => {
    const readAll = async ({ names }: Message) =>
      (await Promise.all((names as Buffer[]).map((name) => partOf(name)(reader)))).flat();
    return reader.lines(method, {}, readAll, { decode: decodeNames });
  };
}

/** No call returns a password, but each member checks a password against its own copy. */
function passwords({ name, password = '' }: Message): Part {
  return async (reader) => {
    const lines: string[] = [];
    for (const tried of reader.view.isAuthEnabled ? new Set([password, PASSWORD, '']) : []) {
      const { ok } = await reader.call('Auth.Authenticate', { name, password: tried }, { metadata: {} });
      lines.push(`user ${show(name)} ${ok ? 'has' : 'does not have'} the password "${show(tried)}"`);
    }
    return lines;
  };
}

/** Returns all parts other than the keys. */
export function allParts(authRevision: Part): Part[] {
  const usersAndRoles = [each('Auth.UserList', user), each('Auth.RoleList', role)];
  return [compaction, leases, alarms, members, authEnabled, authRevision, ...usersAndRoles];
}

/** Returns the parts other than the keys that a request can change. */
export function partsChangedBy({ method, message }: Request, result: CallResult, authRevision: Part): Part[] {
  if (/LeaseGrant|LeaseRevoke/.test(method)) return [leases];
  if (/Compact/.test(method)) return [compaction];
  if (/Alarm/.test(method)) return [alarms];
  if (/Member|Downgrade/.test(method)) return [members];
  const hasOddName = !isText(message.name ?? '') || !isText(message.role ?? '');
  if (hasOddName || /AuthEnable|AuthDisable|RoleDelete/.test(method)) return allParts(authRevision);
  if (/UserAdd|UserChangePassword/.test(method)) {
    return [authRevision, user(message.name), ...(result.ok ? [passwords(message)] : [])];
  }
  if (/User(Delete|Grant|Revoke)/.test(method)) return [authRevision, user(message.user ?? message.name)];
  if (/Role(Add|Grant|Revoke)/.test(method)) return [authRevision, role(message.role ?? message.name)];
  return [];
}
