import { authpb, type ErrorSymbol, type etcdserverpb, followsDifference } from '@quorate/api';
import { emptyBytes } from '@quorate/base';
import type { AttachedKeys } from '../lease/attached-keys.ts';
import { withNestedTxns } from '../mvcc/nested-txns.ts';
import type { AuthRecords } from './auth-records.ts';
import { type Identity, rootName } from './identity.ts';
import type { Interval } from './interval.ts';
import { IntervalUnion } from './interval-union.ts';

const { PermissionType } = authpb;

/** Returns the keys that are attached to a lease. */
export interface LeaseKeys {
  attachedTo(id: bigint): AttachedKeys | undefined;
}

/** Lists the fields of a put that its permission check needs. */
export interface PutAccess {
  readonly key: Uint8Array;
  readonly lease: bigint;
  readonly prevKv: boolean;
}

/** The records that decide what a user may do. A change replaces a record, so equal objects mean no change. */
export interface UserRights {
  readonly username: string;
  readonly user: authpb.User;
  readonly roles: readonly (authpb.Role | undefined)[];
  readonly readable: readonly Interval[];
}

const openRangeEnd = Uint8Array.of(0);

type Access = 'read' | 'write';
type UserPermissions = Readonly<Record<Access, IntervalUnion>>;

/**
 * Checks whether a user may execute a request, while auth is enabled. The methods return an error if the user may not.
 * The same rules apply to reads and to log entries.
 *
 * The permissions of all roles of a user are merged and cached until users or roles change.
 */
export class Permissions {
  private readonly records: AuthRecords;
  private readonly leases: LeaseKeys;
  private readonly cache = new Map<string, UserPermissions>();
  private readonly clusterVersion: () => string | undefined;
  /** The cached permissions are in the order of this cluster version. */
  private cachedVersion: string | undefined;

  constructor(records: AuthRecords, leases: LeaseKeys, clusterVersion: () => string | undefined = () => undefined) {
    this.clusterVersion = clusterVersion;
    this.records = records;
    this.leases = leases;
  }

  /** Clears the cache. Call it when users or roles have changed. */
  clearCache(): void {
    this.cache.clear();
  }

  checkRange(identity: Identity, key: Uint8Array, rangeEnd: Uint8Array): ErrorSymbol | undefined {
    return this.check(identity, 'read', key, rangeEnd);
  }

  /**
   * Checks a put. It needs write permission for all keys of its lease, because it would otherwise attach a key to a
   * lease that the user may not revoke.
   */
  checkPut(identity: Identity, put: PutAccess): ErrorSymbol | undefined {
    return (
      this.check(identity, 'write', put.key, emptyBytes) ??
      this.checkLeaseKeys(identity, put.lease, 'write') ??
      (put.prevKv ? this.check(identity, 'read', put.key, emptyBytes) : undefined)
    );
  }

  checkDeleteRange(identity: Identity, request: etcdserverpb.DeleteRangeRequest): ErrorSymbol | undefined {
    const { key, rangeEnd, prevKv } = request;
    return (
      this.check(identity, 'write', key, rangeEnd) ?? (prevKv ? this.check(identity, 'read', key, rangeEnd) : undefined)
    );
  }

  /** Checks all compares and both branches, including nested transactions, no matter which branch will be executed. */
  checkTxn(identity: Identity, request: etcdserverpb.TxnRequest): ErrorSymbol | undefined {
    for (const { compare, success, failure } of withNestedTxns(request)) {
      for (const { key, rangeEnd } of compare) {
        const error = this.checkRange(identity, key, rangeEnd);
        if (error !== undefined) return error;
      }
      for (const operation of [...success, ...failure]) {
        const error = this.checkOperation(identity, operation);
        if (error !== undefined) return error;
      }
    }
    return undefined;
  }

  private checkOperation(identity: Identity, operation: etcdserverpb.RequestOp): ErrorSymbol | undefined {
    const { requestRange, requestPut, requestDeleteRange } = operation;
    if (requestRange !== undefined) return this.checkRange(identity, requestRange.key, requestRange.rangeEnd);
    if (requestDeleteRange !== undefined) return this.checkDeleteRange(identity, requestDeleteRange);
    return requestPut && this.checkPut(identity, requestPut);
  }

  /** Checks the permission for all keys of a lease. Administrators have it with any auth revision. */
  checkLeaseKeys(identity: Identity, lease: bigint, access: Access): ErrorSymbol | undefined {
    if (lease === 0n || this.checkAdmin(identity) === undefined) return undefined;
    const keys = this.leases.attachedTo(lease);
    if (keys === undefined || keys.size === 0) return undefined;
    const permitted = this.permittedKeys(identity, access);
    if (typeof permitted !== 'object') return permitted;
    return keys.isWithin(permitted) ? undefined : 'ErrGRPCPermissionDenied';
  }

  /** Returns whether a revocation of the lease would delete keys, with a token from before the last change of users. */
  revokesWithOldToken({ authRevision }: Identity, lease: bigint): boolean {
    return (
      this.records.isEnabled && authRevision < this.records.revision && (this.leases.attachedTo(lease)?.size ?? 0) > 0
    );
  }

  /** Checks the permission to read all keys of the leases. */
  checkKeysOfLeases(identity: Identity, leases: readonly bigint[]): ErrorSymbol | undefined {
    for (const lease of leases) {
      const error = this.checkLeaseKeys(identity, lease, 'read');
      if (error !== undefined) return error;
    }
    return undefined;
  }

  checkAdmin(identity: Identity): ErrorSymbol | undefined {
    if (identity.username === '') return 'ErrGRPCUserEmpty';
    const user = this.records.user(identity.username);
    if (user === undefined) return 'ErrGRPCUserNotFound';
    return user.roles.includes(rootName) ? undefined : 'ErrGRPCPermissionDenied';
  }

  /** Returns the keys that a user may write, as intervals that do not overlap. */
  writableBy(username: string): readonly Interval[] {
    const user = this.records.user(username);
    if (user === undefined) return [];
    if (user.roles.includes(rootName)) return [{ start: emptyBytes, end: undefined }];
    return this.permissionsOf(username, user).write.intervals;
  }

  /** Returns the current rights of a user, or undefined if the user does not exist. */
  rightsOf(username: string): UserRights | undefined {
    const { records } = this;
    const user = records.user(username);
    if (user === undefined) return undefined;
    const roles = user.roles.map((name) => records.role(name));
    const readable = this.permissionsOf(username, user).read.intervals;
    return { username, user, roles, readable };
  }

  /** Tells whether the user and its roles are unchanged. */
  isCurrent({ username, user, roles }: UserRights): boolean {
    const { records } = this;
    return records.user(username) === user && user.roles.every((name, i) => records.role(name) === roles[i]);
  }

  /** Tells whether the user has lost the role root, or can no longer read a key that these rights permit. */
  hasLostRead({ username, user, readable }: UserRights): boolean {
    const identity = { username, authRevision: this.records.revision };
    if (user.roles.includes(rootName)) return this.checkAdmin(identity) !== undefined;
    return readable.some(({ start, end }) => this.checkRange(identity, start, end ?? openRangeEnd) !== undefined);
  }

  private check(identity: Identity, access: Access, key: Uint8Array, rangeEnd: Uint8Array): ErrorSymbol | undefined {
    const permitted = this.permittedKeys(identity, access);
    if (typeof permitted !== 'object') return permitted;
    return permitted.covers(key, rangeEnd) ? undefined : 'ErrGRPCPermissionDenied';
  }

  /** Returns an error if the user may access nothing, and undefined if the user may access everything. */
  private permittedKeys(identity: Identity, access: Access): IntervalUnion | ErrorSymbol | undefined {
    const { username, authRevision } = identity;
    if (authRevision === 0) return 'ErrGRPCUserEmpty';
    if (authRevision < this.records.revision) return 'ErrGRPCAuthOldRevision';
    const user = this.records.user(username);
    if (user === undefined) return 'ErrGRPCPermissionDenied';
    if (user.roles.includes(rootName)) return undefined;
    return this.permissionsOf(username, user)[access];
  }

  private permissionsOf(username: string, user: authpb.User): UserPermissions {
    const version = this.clusterVersion();
    if (version !== this.cachedVersion) this.clearCache();
    this.cachedVersion = version;
    let found = this.cache.get(username);
    if (found === undefined) {
      // A deleted role grants nothing.
      const granted = user.roles.flatMap((name) => this.records.role(name)?.keyPermission ?? []);
      const unionOf = (type: number) =>
        new IntervalUnion(
          granted.filter((one) => grantsAccess(one.permType, type)),
          !followsDifference(version, 'grant-order'),
        );
      found = { read: unionOf(PermissionType.READ), write: unionOf(PermissionType.WRITE) };
      this.cache.set(username, found);
    }
    return found;
  }
}

function grantsAccess(granted: number, wanted: number): boolean {
  return granted === wanted || granted === PermissionType.READWRITE;
}
