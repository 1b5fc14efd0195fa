import { authpb, encodeByteText } from '@quorate/api';
import { assert, compareBytes, copyBytes, equalBytes, latin1ToBytes } from '@quorate/base';
import { type AuthHandlers, done } from './auth-handler.ts';
import { rootName } from './identity.ts';
import { revokeRole } from './user-requests.ts';

type Permission = authpb.Permission;

/** The role root is always shown with this permission for all keys, whatever was granted to it. */
const rootPermission: Permission = authpb.Permission.create({
  permType: authpb.PermissionType.READWRITE,
  rangeEnd: latin1ToBytes('\0'),
});

/** Go sorts a list of up to this length without changing the order of equal elements, in all its releases. */
const stableSortMax = 6;

function isSameRange(a: { key: Uint8Array; rangeEnd: Uint8Array }, b: { key: Uint8Array; rangeEnd: Uint8Array }) {
  return equalBytes(a.key, b.key) && equalBytes(a.rangeEnd, b.rangeEnd);
}

/**
 * Returns the permissions of a role, sorted by key, with one more.
 *
 * Like etcd, it compares the range only with the first permission that has the same key. A range can therefore occur
 * twice if several permissions have the same key. All members must store the same list, so Quorate does the same.
 */
function withPermission(permissions: readonly Permission[], granted: Permission): Permission[] {
  const first = permissions.findIndex(({ key }) => compareBytes(key, granted.key) >= 0);
  const at = first < 0 ? permissions.length : first;
  const found = permissions[at];
  if (found !== undefined && isSameRange(found, granted)) {
    return permissions.map((one) => (one === found ? { ...one, permType: granted.permType } : one));
  }
  const next = permissions.findIndex(({ key }) => compareBytes(key, granted.key) > 0);
  const end = next < 0 ? permissions.length : next;
  const { permType, key, rangeEnd } = granted;
  const added = authpb.Permission.create({ permType, key: copyBytes(key), rangeEnd: copyBytes(rangeEnd) });
  return [...permissions.slice(0, end), added, ...permissions.slice(end)];
}

/**
 * Returns whether the effect of a grant depends on the order of the permissions that have its key. In a long list, etcd
 * orders them by an unstable sort that differs between releases.
 */
export function dependsOnOrder(permissions: readonly Permission[], granted: Permission): boolean {
  const sameKey = permissions.filter(({ key }) => equalBytes(key, granted.key));
  return (
    permissions.length > stableSortMax &&
    sameKey.some((one) => !isSameRange(one, granted)) &&
    sameKey.some((one) => isSameRange(one, granted) && one.permType !== granted.permType)
  );
}

/** etcd replaces only the first permission with the key. So a grant may leave an earlier, wider one for its range. */
export function leavesWiderPermission(permissions: readonly Permission[], granted: Permission): boolean {
  if (granted.permType === authpb.PermissionType.READWRITE) return false;
  return withPermission(permissions, granted).some(
    (one) => isSameRange(one, granted) && one.permType !== granted.permType,
  );
}

export const roleHandlers: AuthHandlers = {
  authRoleAdd({ records, logger }, { name }) {
    if (name === '') return 'ErrGRPCRoleEmpty';
    if (records.role(name) !== undefined) return 'ErrGRPCRoleAlreadyExist';
    records.putRole(name, authpb.Role.create({ name: encodeByteText(name) }));
    records.nextRevision();
    logger.info('created a role', { 'role-name': name });
    return done;
  },

  authRoleDelete({ records, logger }, { role }) {
    if (records.isEnabled && role === rootName) return 'ErrGRPCInvalidAuthMgmt';
    if (records.role(role) === undefined) return 'ErrGRPCRoleNotFound';
    records.deleteRole(role);
    for (const [name, user] of records.users()) revokeRole(records, name, user, role);
    records.nextRevision();
    logger.info('deleted a role', { 'role-name': role });
    return done;
  },

  authRoleGrantPermission({ records, logger }, { name, perm }) {
    assert(perm !== undefined, 'a grant is checked before it is applied');
    const role = records.role(name);
    if (role === undefined) return 'ErrGRPCRoleNotFound';
    records.putRole(name, { ...role, keyPermission: withPermission(role.keyPermission, perm) });
    records.nextRevision();
    logger.info('granted/updated a permission to a user', { 'user-name': name });
    return done;
  },

  authRoleRevokePermission({ records, logger }, { role: name, key, rangeEnd }) {
    const role = records.role(name);
    if (role === undefined) return 'ErrGRPCRoleNotFound';
    const keyPermission = role.keyPermission.filter((one) => !isSameRange(one, { key, rangeEnd }));
    if (keyPermission.length === role.keyPermission.length) return 'ErrGRPCPermissionNotGranted';
    records.putRole(name, { ...role, keyPermission });
    records.nextRevision();
    logger.info('revoked a permission on range', { 'role-name': name });
    return done;
  },

  /** Returns the permissions of a role. Users may read the roles that they have. */
  authRoleGet({ records, permissions }, { role: name }, { identity }) {
    const error = records.isEnabled ? permissions.checkAdmin(identity) : undefined;
    const hasRole = records.user(identity.username)?.roles.includes(name) === true;
    if (error !== undefined && !hasRole) return error;
    const role = records.role(name);
    if (role === undefined) return 'ErrGRPCRoleNotFound';
    return { kind: 'auth-permissions', permissions: name === rootName ? [rootPermission] : role.keyPermission };
  },

  authRoleList({ records }) {
    return { kind: 'auth-names', names: records.roleNames() };
  },
};
