import assert from 'node:assert/strict';
import { type AnyMethod, authpb, type Init, type Method, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import type { Connection } from './connections.ts';

const Auth = services.Auth.methods;
const { READ, WRITE, READWRITE } = authpb.PermissionType;

/** These are the columns of the table. */
export const columns = ['nobody', 'forger', 'reader', 'writer', 'editor', 'other', 'former', 'root'] as const;
export type Column = (typeof columns)[number];

/** These callers had a right and have lost it. Each one must get the results of a column. */
const formerCallers = { deleted: 'forger', 'old password': 'forger', 'former root': 'former' } as const;

export const callers = [...columns, ...(Object.keys(formerCallers) as (keyof typeof formerCallers)[])];
export type Caller = (typeof callers)[number];

export const columnOf = (caller: Caller): Column =>
  caller in formerCallers ? formerCallers[caller as keyof typeof formerCallers] : (caller as Column);

export const password = 'secret';
/** The token has the form of a simple token, but no member has issued it. */
const forgedToken = 'AAAAAAAAAAAAAAAA.1';

export const permission = (permType: authpb.Permission['permType'], key: string, end = ''): authpb.Permission =>
  authpb.Permission.create({ permType, key: utf8ToBytes(key), rangeEnd: utf8ToBytes(end) });

/** Only two ranges together cover `app/`, so that a server must merge them. */
const permissionsOfRoles: Readonly<Record<string, readonly authpb.Permission[]>> = {
  root: [],
  former: [permission(READWRITE, '\0', '\0')],
  read: [permission(READ, 'app/', 'app/m'), permission(READ, 'app/m', 'app0'), permission(READ, 'single')],
  write: [permission(WRITE, 'app/', 'app0')],
  other: [permission(READWRITE, 'other/', 'other0'), permission(READ, 'x', '\0')],
};

const rolesOfUsers: Readonly<Record<Exclude<Caller, 'nobody' | 'forger'>, readonly string[]>> = {
  reader: ['read'],
  writer: ['write'],
  editor: ['read', 'write'],
  other: ['other'],
  former: ['former'],
  root: ['root'],
  deleted: ['root'],
  'old password': ['root'],
  'former root': ['root'],
};

/** Creates the users of the table, holds their tokens, and prepares the rows as root. */
export class Users {
  private readonly connection: Connection;
  private readonly tokens = new Map<string, string>([['forger', forgedToken]]);

  constructor(connection: Connection) {
    this.connection = connection;
  }

  async create(): Promise<void> {
    for (const [name, permissions] of Object.entries(permissionsOfRoles)) {
      await this.asRoot(Auth.RoleAdd, { name });
      for (const perm of permissions) await this.asRoot(Auth.RoleGrantPermission, { name, perm });
    }
    for (const [name, roles] of Object.entries(rolesOfUsers)) {
      await this.asRoot(Auth.UserAdd, { name, password });
      for (const role of roles) await this.asRoot(Auth.UserGrantRole, { user: name, role });
    }
    await this.asRoot(Auth.AuthEnable, {});
    for (const name of Object.keys(rolesOfUsers)) await this.logIn(name);
    await this.asRoot(Auth.UserDelete, { name: 'deleted' });
    await this.asRoot(Auth.UserChangePassword, { name: 'old password', password: 'new' });
    await this.asRoot(Auth.UserRevokeRole, { name: 'former root', role: 'root' });
    await this.asRoot(Auth.RoleRevokePermission, { role: 'former', key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
  }

  async enableAuth(): Promise<void> {
    this.tokens.delete('root');
    await this.asRoot(Auth.AuthEnable, {});
    for (const name of Object.keys(rolesOfUsers) as Caller[]) if (columnOf(name) !== 'forger') await this.logIn(name);
  }

  async logIn(name: string): Promise<void> {
    this.tokens.delete(name);
    this.tokens.set(name, (await this.asRoot(Auth.Authenticate, { name, password })).token);
  }

  tokenOf(caller: Caller): string | undefined {
    return this.tokens.get(caller);
  }

  async asRoot<Request, Response>(method: Method<Request, Response>, request: Init<Request>): Promise<Response> {
    const call = { method: method as AnyMethod, request, token: this.tokenOf('root') };
    const reply = await this.connection.open(method.path, call)();
    if ('status' in reply) assert.fail(`${method.name} as root: ${reply.status}`);
    return reply.response as Response;
  }
}
