import type { DifferenceId, ErrorSymbol, etcdserverpb } from '@quorate/api';
import { type Logger, type Steps, silentLogger } from '@quorate/base';
import type { AuthResult, TokenObserver } from './auth-handler.ts';
import { type AuthBackend, AuthRecords } from './auth-records.ts';
import { applyAuthRequest, authDifferenceOf, checkAuthRequest } from './auth-requests.ts';
import { type Identity, rootName } from './identity.ts';
import { type LeaseKeys, Permissions } from './permissions.ts';
import { leavesWiderPermission } from './role-requests.ts';

export interface AuthStoreDeps {
  readonly backend: AuthBackend;
  readonly leases: LeaseKeys;
  readonly logger?: Logger;
  readonly tokens?: TokenObserver;
  /**
   * Returns the bcrypt hash of a password that an entry of etcd 3.4 has in plain text. By default such a user can never
   * authenticate.
   */
  readonly hashPassword?: (password: string) => string;
  readonly hashInSteps?: (password: string) => Steps<string> | undefined;
  /**
   * Returns true when a simple token must end with the index of its own entry, as in etcd before 3.5. By default it
   * ends with the index of the previous entry.
   */
  readonly countsOwnEntry?: () => boolean;
  /** Returns the cluster version at the applied entry. Without it, the rules of the newest etcd apply. */
  readonly clusterVersion?: () => string | undefined;
}

const noTokens: TokenObserver = { granted() {}, userInvalidated() {}, allInvalidated() {} };

/** Holds the users, the roles and their permissions, which are the same on all members. */
export class AuthStore {
  readonly records: AuthRecords;
  readonly permissions: Permissions;
  /** Runs as the last part of each entry that changes users or roles, or that enables or disables auth. */
  onChange: (() => Steps<void>) | undefined;
  private readonly deps: AuthStoreDeps;

  constructor(deps: AuthStoreDeps) {
    this.deps = deps;
    this.records = new AuthRecords(deps.backend);
    this.permissions = new Permissions(this.records, deps.leases, deps.clusterVersion);
  }

  /**
   * Replaces everything with the data of another backend, which holds a leader's snapshot. It invalidates all tokens,
   * because the snapshot does not tell which of them are still valid.
   */
  restore(backend: AuthBackend): void {
    this.records.restore(backend);
    this.permissions.clearCache();
    this.deps.tokens?.allInvalidated();
  }

  get isEnabled(): boolean {
    return this.records.isEnabled;
  }

  get revision(): number {
    return this.records.revision;
  }

  /** Returns the identity that the member uses for its own requests, or undefined while auth is disabled. */
  get rootIdentity(): Identity | undefined {
    return this.isEnabled ? { username: rootName, authRevision: this.revision } : undefined;
  }

  /** Returns the error with which {@link apply} would refuse the user or an invalid request. */
  check(request: etcdserverpb.InternalRaftRequest, identity: Identity): ErrorSymbol | undefined {
    return checkAuthRequest(this, request, identity);
  }

  /** Tells whether a grant would succeed, and leave the role with more than the granted permission. */
  isIneffectiveGrant({ authRoleGrantPermission: grant }: etcdserverpb.InternalRaftRequest): boolean {
    const role = grant && this.records.role(grant.name);
    return role !== undefined && grant?.perm !== undefined && leavesWiderPermission(role.keyPermission, grant.perm);
  }

  /** Returns the difference between releases of etcd that decides the effect of an administrator's request, if any. */
  differenceOf(request: etcdserverpb.InternalRaftRequest): DifferenceId | undefined {
    return authDifferenceOf(this.records, request);
  }

  /** Does the same as {@link apply}, but first hashes a plain password in steps, and then runs {@link onChange}. */
  *applyInSteps(
    request: etcdserverpb.InternalRaftRequest,
    identity: Identity,
    index: number,
  ): Steps<AuthResult | ErrorSymbol | undefined> {
    const user = request.authUserAdd ?? request.authUserChangePassword;
    const steps =
      user?.hashedPassword === '' && user.password !== '' ? this.deps.hashInSteps?.(user.password) : undefined;
    const passwordHash = steps && (yield* steps);
    const { revision, isEnabled } = this;
    const result = this.apply(request, identity, index, passwordHash);
    if (this.onChange && (this.revision !== revision || this.isEnabled !== isEnabled)) yield* this.onChange();
    return result;
  }

  /** Applies an auth request of the log. Returns undefined when the request is of another type. */
  apply(
    request: etcdserverpb.InternalRaftRequest,
    identity: Identity,
    index: number,
    passwordHash?: string,
  ): AuthResult | ErrorSymbol | undefined {
    const { logger = silentLogger, tokens = noTokens, hashPassword = () => '', countsOwnEntry } = this.deps;
    const { records, permissions } = this;
    const context = {
      records,
      permissions,
      logger,
      tokens,
      hashPassword: (password: string) => passwordHash ?? hashPassword(password),
      clusterVersion: this.deps.clusterVersion?.(),
    };
    return applyAuthRequest(context, request, identity, () => (countsOwnEntry?.() ? index : index - 1));
  }
}
