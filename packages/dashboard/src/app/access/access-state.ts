import { GrpcStatus } from '@quorate/api';
import { GatewayError, ifPermitted, unlessFails } from '../../gateway/errors.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import { grantOf, type Role, type User } from './permissions.ts';

export interface AccessState {
  /** Undefined if the cluster is too old to tell. */
  readonly isEnabled: boolean | undefined;
  /** The user is no administrator, so the lists have only this user and its roles. */
  readonly isRestricted: boolean;
  readonly users: readonly User[];
  readonly roles: readonly Role[];
}

async function readEnabled(gateway: Gateway, signal: AbortSignal): Promise<boolean | undefined> {
  try {
    return (await gateway.call('auth/status', {}, { signal })).enabled === true;
  } catch (error) {
    // etcd 3.4 does not have this call.
    if (
      error instanceof GatewayError &&
      (error.code === GrpcStatus.NotFound || error.code === GrpcStatus.Unimplemented)
    )
      return undefined;
    throw error;
  }
}

export async function readUser(gateway: Gateway, name: string, signal: AbortSignal): Promise<User | undefined> {
  const user = await unlessFails('ErrGRPCUserNotFound', gateway.call('auth/user/get', { name }, { signal }));
  return user && { name, roles: user.roles ?? [] };
}

export async function readRole(gateway: Gateway, name: string, signal: AbortSignal): Promise<Role | undefined> {
  const role = await unlessFails('ErrGRPCRoleNotFound', gateway.call('auth/role/get', { role: name }, { signal }));
  return role && { name, grants: (role.perm ?? []).map(grantOf) };
}

export async function readAccess(gateway: Gateway, signal: AbortSignal): Promise<AccessState> {
  const isEnabled = await ifPermitted(readEnabled(gateway, signal));
  const listing = gateway.call('auth/user/list', {}, { signal });
  const isRestricted = (await ifPermitted(listing)) === undefined && gateway.user !== '';
  const userNames = isRestricted ? [gateway.user] : ((await listing).users ?? []);
  const users: User[] = [];
  for (const name of userNames) {
    const user = await readUser(gateway, name, signal);
    if (user !== undefined) users.push(user);
  }
  const roleNames = (isRestricted ? users[0] : await gateway.call('auth/role/list', {}, { signal }))?.roles ?? [];
  const roles: Role[] = [];
  for (const name of roleNames) {
    const role = await readRole(gateway, name, signal);
    if (role !== undefined) roles.push(role);
  }
  return { isEnabled, isRestricted, users, roles };
}
