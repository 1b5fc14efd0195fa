import { authpb, type Method, services } from '@quorate/api';
import { choose, requireText } from '../arguments.ts';
import type { CallOptions } from '../connection/call-types.ts';
import { type Caller, callPolicies } from '../connection/caller.ts';
import type { KeySelector } from '../key-selector.ts';
import { rootNamespace } from '../keys/namespace.ts';

const { methods } = services.Auth;
const { PermissionType } = authpb;

/** What a permission allows. */
export type Access = 'read' | 'write' | 'readWrite';

/** A permission of a role. */
export interface Permission {
  readonly access: Access;
  readonly key: Uint8Array;
  /**
   * The end of the range, which is not part of the range. The value is empty for a single key. A single zero byte
   * selects all keys from `key` on.
   */
  readonly rangeEnd: Uint8Array;
}

const types: Readonly<Record<Access, number>> = {
  read: PermissionType.READ,
  write: PermissionType.WRITE,
  readWrite: PermissionType.READWRITE,
};

function accessOf(type: number): Access {
  return type === PermissionType.READ ? 'read' : type === PermissionType.WRITE ? 'write' : 'readWrite';
}

/** Manages users, roles and permissions. While authentication is enabled, only `root` may make these calls. */
export class AuthCalls {
  private readonly caller: Caller;

  constructor(caller: Caller) {
    this.caller = caller;
  }

  /** Enables authentication. The user `root` with the role `root` must exist. */
  async enable(options?: CallOptions): Promise<void> {
    await this.write(methods.AuthEnable, {}, options);
  }

  async disable(options?: CallOptions): Promise<void> {
    await this.write(methods.AuthDisable, {}, options);
  }

  /** Every change of users, roles and permissions increases `authRevision`. */
  async status(options?: CallOptions): Promise<{ readonly isEnabled: boolean; readonly authRevision: number }> {
    const { enabled, authRevision } = await this.caller.checkedCall(methods.AuthStatus, {}, callPolicies.read, options);
    return { isEnabled: enabled, authRevision };
  }

  /** Adds a user. Without a password, the user can log in only with a client certificate. */
  async addUser(name: string, password?: string, options?: CallOptions): Promise<void> {
    const noPassword = password === undefined;
    if (!noPassword) requireText('the password', password);
    const request = methods.UserAdd.request.create({ name, password, options: { noPassword } });
    await this.write(methods.UserAdd, request, options);
  }

  async deleteUser(name: string, options?: CallOptions): Promise<void> {
    await this.write(methods.UserDelete, { name }, options);
  }

  async changePassword(name: string, password: string, options?: CallOptions): Promise<void> {
    requireText('the password', password);
    await this.write(
      methods.UserChangePassword,
      methods.UserChangePassword.request.create({ name, password }),
      options,
    );
  }

  async users(options?: CallOptions): Promise<string[]> {
    return (await this.caller.checkedCall(methods.UserList, {}, callPolicies.read, options)).users;
  }

  /** Returns the names of the user's roles. */
  async rolesOf(name: string, options?: CallOptions): Promise<string[]> {
    return (await this.caller.checkedCall(methods.UserGet, { name }, callPolicies.read, options)).roles;
  }

  async grantRole(user: string, role: string, options?: CallOptions): Promise<void> {
    await this.write(methods.UserGrantRole, { user, role }, options);
  }

  async revokeRole(user: string, role: string, options?: CallOptions): Promise<void> {
    await this.write(methods.UserRevokeRole, { name: user, role }, options);
  }

  async addRole(name: string, options?: CallOptions): Promise<void> {
    await this.write(methods.RoleAdd, { name }, options);
  }

  async deleteRole(role: string, options?: CallOptions): Promise<void> {
    await this.write(methods.RoleDelete, { role }, options);
  }

  async roles(options?: CallOptions): Promise<string[]> {
    return (await this.caller.checkedCall(methods.RoleList, {}, callPolicies.read, options)).roles;
  }

  async permissionsOf(role: string, options?: CallOptions): Promise<Permission[]> {
    const { perm } = await this.caller.checkedCall(methods.RoleGet, { role }, callPolicies.read, options);
    return perm.map(({ permType, key, rangeEnd }) => ({ access: accessOf(permType), key, rangeEnd }));
  }

  async grantPermission(role: string, access: Access, selector: KeySelector, options?: CallOptions): Promise<void> {
    const perm = authpb.Permission.create({
      permType: choose('the access', access, types),
      ...rootNamespace.strictRangeOf('the permission', selector),
    });
    await this.write(methods.RoleGrantPermission, { name: role, perm }, options);
  }

  /** Revokes the permission that was granted with the same selector. */
  async revokePermission(role: string, selector: KeySelector, options?: CallOptions): Promise<void> {
    await this.write(methods.RoleRevokePermission, { role, ...rootNamespace.rangeOf(selector) }, options);
  }

  private async write<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options?: CallOptions,
  ): Promise<void> {
    await this.caller.checkedCall(method, request, callPolicies.write, options);
  }
}
