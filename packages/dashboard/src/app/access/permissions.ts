import type { ByteString } from '../../gateway/bytes.ts';
import type { Permission } from '../../gateway/messages.ts';
import { type KeyRange, rootRole } from '../../gateway/readable-ranges.ts';

/** A permission for one key, or for the keys from `key` to `end`. */
export interface Grant {
  readonly canRead: boolean;
  readonly canWrite: boolean;
  readonly key: ByteString;
  /** Empty for one key, and `\0` for all keys from `key` on. */
  readonly end: ByteString;
}

export interface Role {
  readonly name: string;
  readonly grants: readonly Grant[];
}

export interface User {
  readonly name: string;
  readonly roles: readonly string[];
}

export function grantOf({ permType, key = '', range_end = '' }: Permission): Grant {
  return { canRead: permType !== 'WRITE', canWrite: permType !== undefined, key: atob(key), end: atob(range_end) };
}

export const permissionNames = { READ: 'Read', WRITE: 'Write', READWRITE: 'Read and write' } as const;
export type PermissionType = keyof typeof permissionNames;

export function typeOf({ canRead, canWrite }: Pick<Grant, 'canRead' | 'canWrite'>): PermissionType | undefined {
  if (canRead) return canWrite ? 'READWRITE' : 'READ';
  return canWrite ? 'WRITE' : undefined;
}

/** Returns what a role has been granted for exactly this range. etcd can store several permissions for one range. */
export function grantFor(role: Role | undefined, { key, end }: KeyRange): Grant {
  const grants = role?.grants.filter((grant) => grant.key === key && grant.end === end) ?? [];
  return {
    key,
    end,
    canRead: grants.some(({ canRead }) => canRead),
    canWrite: grants.some(({ canWrite }) => canWrite),
  };
}

function includes({ key: start, end }: Grant, key: ByteString): boolean {
  if (end === '') return key === start;
  return key >= start && (end === '\0' || key < end);
}

/** What a user may do to a key, with the roles that allow it. */
export interface Access {
  readonly readRoles: readonly string[];
  readonly writeRoles: readonly string[];
}

export function accessTo(key: ByteString, user: User, roles: readonly Role[]): Access {
  const own = roles.filter(({ name }) => user.roles.includes(name));
  const allowedBy = (allows: (grant: Grant) => boolean) =>
    own
      .filter(({ name, grants }) => name === rootRole || grants.some((grant) => allows(grant) && includes(grant, key)))
      .map(({ name }) => name);
  return { readRoles: allowedBy(({ canRead }) => canRead), writeRoles: allowedBy(({ canWrite }) => canWrite) };
}
