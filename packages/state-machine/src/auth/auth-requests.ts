import { type DifferenceId, type ErrorSymbol, encodeByteText, type etcdserverpb } from '@quorate/api';
import type { AuthContext, AuthHandler, AuthHandlers, AuthResult } from './auth-handler.ts';
import type { AuthRecords } from './auth-records.ts';
import type { Identity } from './identity.ts';
import { isValidGrant } from './interval-union.ts';
import { dependsOnOrder, roleHandlers } from './role-requests.ts';
import { switchHandlers } from './switch-requests.ts';
import { isPasswordTooLong, userHandlers } from './user-requests.ts';

type InternalRaftRequest = etcdserverpb.InternalRaftRequest;

const handlers: AuthHandlers = { ...switchHandlers, ...userHandlers, ...roleHandlers };
const names = Object.keys(handlers) as (keyof AuthHandlers)[];
/** These requests need no administrator. Their handlers check the permission, or the client has no identity yet. */
const openRequests: ReadonlySet<string> = new Set(['authenticate', 'authStatus', 'authUserGet', 'authRoleGet']);
const listRequests: ReadonlySet<string> = new Set(['authUserList', 'authRoleList']);
/** A bucket accepts no longer keys, so a longer name could not be stored. */
const nameBytesMax = 32_768;

const typeOf = (request: InternalRaftRequest) => names.find((one) => request[one] !== undefined);

/** Returns whether the request changes users or roles, or enables or disables auth. */
export function changesAuth(request: InternalRaftRequest): boolean {
  const type = typeOf(request);
  return type !== undefined && !openRequests.has(type) && !listRequests.has(type);
}

/** Returns the names of the users and roles in a request. */
export function namesIn(request: InternalRaftRequest): string[] {
  const type = typeOf(request);
  const { name, user, role } = (type === undefined ? {} : request[type]) as Record<string, string | undefined>;
  return [name, user, role].filter((one) => one !== undefined);
}

/** Checks that the user may make an auth request, and that it is valid. Requests of other types pass. */
export function checkAuthRequest(
  { records, permissions }: Pick<AuthContext, 'records' | 'permissions'>,
  request: InternalRaftRequest,
  identity: Identity,
): ErrorSymbol | undefined {
  const type = typeOf(request);
  if (type === undefined || openRequests.has(type)) return undefined;
  const error = records.isEnabled ? permissions.checkAdmin(identity) : undefined;
  if (error !== undefined) return error;
  const { authRoleGrantPermission: grant } = request;
  if (grant === undefined) return addsLongName(request) ? 'ErrGRPCRequestTooLarge' : undefined;
  if (grant.perm === undefined) return 'ErrGRPCPermissionNotGiven';
  return isValidGrant(grant.perm) ? undefined : 'ErrGRPCInvalidAuthMgmt';
}

function addsLongName({ authUserAdd, authRoleAdd }: InternalRaftRequest): boolean {
  const added = authUserAdd ?? authRoleAdd;
  return added !== undefined && encodeByteText(added.name).length > nameBytesMax;
}

/** Returns the difference between releases of etcd that decides the effect of an administrator's request, if any. */
export function authDifferenceOf(records: AuthRecords, request: InternalRaftRequest): DifferenceId | undefined {
  const { authRoleGrantPermission: grant, authUserAdd: add, authUserChangePassword: change } = request;
  if (grant !== undefined) {
    const role = records.role(grant.name);
    if (role === undefined) return undefined;
    if (grant.perm === undefined) return 'missing-permission';
    if (!isValidGrant(grant.perm)) return 'invalid-grant';
    return dependsOnOrder(role.keyPermission, grant.perm) ? 'permission-order' : undefined;
  }
  if (addsLongName(request)) return 'long-name';
  const withPassword = add ?? change;
  if (withPassword === undefined) return undefined;
  const user = records.user(withPassword.name);
  // A request fails in all releases if it adds an existing user, or changes the password of a missing user.
  if ((user === undefined) === (add === undefined) || (add ?? user)?.options?.noPassword) return undefined;
  if (isPasswordTooLong(withPassword.password)) return 'long-password';
  if (user !== undefined && user.options === undefined) return 'user-without-options';
  if (withPassword.hashedPassword !== '') return 'hashed-password';
  return add !== undefined && add.options === undefined ? 'missing-options' : undefined;
}

/**
 * Applies an auth request of the log.
 * @param tokenNumber returns the number after the dot of a simple token
 * @returns undefined when the request is of another type
 */
export function applyAuthRequest(
  context: AuthContext,
  request: InternalRaftRequest,
  identity: Identity,
  tokenNumber: () => number,
): AuthResult | ErrorSymbol | undefined {
  const type = typeOf(request);
  if (type === undefined) return undefined;
  const error = checkAuthRequest(context, request, identity);
  if (error !== undefined) return error;
  const before = context.records.revision;
  const handler = handlers[type] as AuthHandler<unknown>;
  const result = handler(context, request[type], { identity, tokenNumber });
  if (context.records.revision !== before) context.permissions.clearCache();
  return result;
}
