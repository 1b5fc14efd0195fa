import type { ErrorSymbol } from '@quorate/api';
import { finishSteps, type Logger, type Steps } from '@quorate/base';
import { type AuthStore, anonymous, type Identity } from '@quorate/state-machine';
import type { Call } from '@quorate/transport';
import { failCall, shortRequestBytes } from '../calls/responses.ts';
import type { LinearizableReads } from '../replica/member-replica.ts';
import { type Grant, Grants } from './grants.ts';
import type { TokenProvider } from './token-provider.ts';

export interface AccessDeps {
  readonly auth: AuthStore;
  readonly tokens: TokenProvider;
  readonly appliedIndex: () => number;
  /** Returns the index of the last entry that is known to be committed. */
  readonly committedIndex: () => number;
  readonly reads?: Pick<LinearizableReads, 'linearizableRead'>;
  readonly logger: Logger;
  /** Returns a short hash of a token, which identifies it in the log. */
  readonly fingerprint: (token: string) => string;
}

export interface AccessOptions {
  /** Tells whether the certificate of a client without a token identifies its user. */
  readonly clientCertAuth: boolean;
}

/** The part of a call that identifies its user. */
export type Caller = Pick<Call, 'metadata' | 'peer' | 'parent' | 'cancelled' | 'fail'>;

export type PermissionCheck = (identity: Identity) => ErrorSymbol | undefined;

/** Ends a call with an error, and frees what its handler holds. */
export type EndCall = (symbol: ErrorSymbol) => void;

interface WaitingCall {
  readonly index: number;
  readonly call: Caller;
  readonly resume: () => void;
}

/** The limit of calls that wait for the entry of their token. Further calls fail with an invalid token. */
const waitingMax = 10_000;
const bearer = 'Bearer ';

/**
 * Authenticates and authorizes the callers of a member's services. While authentication is disabled, the only cost is
 * reading {@link isAuthEnabled}.
 */
export class Access {
  private readonly deps: AccessDeps;
  private readonly options: AccessOptions;
  private readonly waiting = new Set<WaitingCall>();
  /** These calls have the token of another log, such as the one before a restore or a salvage. */
  private readonly withForeignToken = new WeakSet<Caller>();
  private readonly grants: Grants;
  private readonly grantOfCall = new Map<Caller, Grant>();

  constructor(deps: AccessDeps, options: AccessOptions) {
    this.deps = deps;
    this.options = options;
    this.grants = new Grants(deps.auth);
    deps.auth.onChange = () => this.grants.recheck();
  }

  /** The number of calls whose access is guarded. */
  get guardedCount(): number {
    return this.grants.size;
  }

  get isAuthEnabled(): boolean {
    return this.deps.auth.isEnabled;
  }

  /**
   * Returns the user of a write, or fails the call. It does not wait for the entry of a token; see
   * {@link waitForToken}. Short requests without a user fail when they are applied, as in etcd. Long requests must not
   * fill the log.
   */
  identifyWriter(call: Caller, requestBytes: number, check?: PermissionCheck): Identity | undefined {
    const identity = this.identityOfCall(call);
    if (typeof identity === 'string') failCall(call, identity);
    else if (identity === anonymous && requestBytes > shortRequestBytes)
      failCall(call, 'ErrGRPCUserEmpty', 'request-without-user');
    else {
      const error = check?.(identity);
      if (error === undefined) return identity;
      failCall(call, error);
    }
    return undefined;
  }

  /** Serves the call if the caller is an authenticated user. */
  asUser(call: Caller, serve: () => void): void {
    this.admit(call, this.checkUser, serve);
  }

  /** Serves the call if the caller has the root role. */
  asAdmin(call: Call, serve: () => void): void {
    this.admit(call, this.checkAdmin, serve);
  }

  /**
   * Serves the call if `check` returns no error, and fails it otherwise. This happens at once, or after the entry of
   * the call's token is applied. A handler that sends keys in later turns needs a {@link guard}.
   */
  admit(call: Caller, check: PermissionCheck, serve: () => void): void {
    if (!this.isAuthEnabled) {
      serve();
      return;
    }
    this.identify(call, (identity) => {
      const error = check(identity);
      if (error !== undefined) failCall(call, error);
      else serve();
    });
  }

  /**
   * Guards a call that has just been admitted. The call ends when its user is deleted, and when
   * its user loses a permission and no longer passes `check`. The calls that it makes run as the same user.
   * @returns a function that ends the guard
   */
  guard(call: Caller, check: PermissionCheck, end: EndCall): () => void {
    return this.guardParts(call, end, function* (identity) {
      const error = check(identity);
      if (error !== undefined) end(error);
      yield;
    });
  }

  /** Does the same as {@link guard} for a stream whose parts can lose their permission separately. */
  guardParts(call: Caller, end: EndCall, recheck: (identity: Identity) => Steps<void>): () => void {
    const identify = () => {
      const identity = this.identityOfCall(call);
      return typeof identity === 'string' ? undefined : identity.username;
    };
    const grant: Grant = { identify, recheck, end };
    this.grants.add(grant);
    this.grantOfCall.set(call, grant);
    return () => {
      this.grants.delete(grant);
      this.grantOfCall.delete(call);
    };
  }

  /** Returns the user of a guarded call. Its token may have expired. */
  private guardedIdentity(call: Caller | undefined): Identity | undefined {
    const grant = call && this.grantOfCall.get(call);
    return grant && this.grants.identityOf(grant);
  }

  snapshotInstalled(): void {
    finishSteps(this.grants.recheck());
  }

  /** Accepts any authenticated user. */
  readonly checkUser: PermissionCheck = (identity) => (identity === anonymous ? 'ErrGRPCUserEmpty' : undefined);

  readonly checkAdmin: PermissionCheck = (identity) => this.deps.auth.permissions.checkAdmin(identity);

  /** The permission checks, for use with {@link admit}. */
  get permissions(): AuthStore['permissions'] {
    return this.deps.auth.permissions;
  }

  /** Returns an error unless the token belongs to an administrator. For requests that another member forwards. */
  refuseAdmin(token: string | undefined): ErrorSymbol | undefined {
    if (!this.isAuthEnabled) return undefined;
    if (token === undefined) return this.checkAdmin(anonymous);
    const identity = this.identityOf(withoutBearer(token));
    return typeof identity === 'string' ? identity : this.checkAdmin(identity);
  }

  /**
   * Returns the error of `check` for the caller. It does not wait for the entry of a token; see {@link waitForToken}.
   */
  authorize(call: Call, check: PermissionCheck): ErrorSymbol | undefined {
    if (!this.isAuthEnabled) return undefined;
    const identity = this.identityOfCall(call);
    return typeof identity === 'string' ? identity : check(identity);
  }

  /** Returns the caller's user name, or an empty string when it is not known. */
  userOf(call: Call): string {
    const token = tokenOf(call);
    const { auth, tokens } = this.deps;
    const identity = token === undefined ? this.identityOfCertificate(call) : tokens.identify(token, auth.revision);
    return identity?.username ?? '';
  }

  private identityOfCall(call: Caller): Identity | ErrorSymbol {
    const ofParent = this.guardedIdentity(call.parent);
    if (ofParent !== undefined) return ofParent;
    const token = tokenOf(call);
    if (token === undefined) return this.identityOfCertificate(call);
    return this.identityOf(token);
  }

  /**
   * Calls `resume` once the entry that created the call's token is applied on this member. Returns false when the call
   * need not wait.
   * @param end runs instead of `resume` if the member cannot find out whether that entry exists
   */
  waitForToken(call: Caller, resume: () => void, end?: EndCall): boolean {
    const token = this.isAuthEnabled ? tokenOf(call) : undefined;
    if (token === undefined) return false;
    const { tokens, appliedIndex, committedIndex } = this.deps;
    const tokenIndex = tokens.entryIndexOf(token);
    // A token contains the index before that of its own entry. That entry may not exist.
    const index = tokenIndex < committedIndex() ? tokenIndex + 1 : tokenIndex;
    if (index <= appliedIndex() || this.withForeignToken.has(call)) return false;
    if (this.waiting.size >= waitingMax) this.removeCancelled();
    if (this.waiting.size >= waitingMax) return false;
    const waiting = { index, call, resume };
    this.waiting.add(waiting);
    // The cluster has committed the entry of each of its tokens, so a read index covers that entry.
    const readable = () => {
      if (!this.waiting.delete(waiting) || call.cancelled) return;
      this.withForeignToken.add(call);
      resume();
    };
    const failed = (symbol: ErrorSymbol) => {
      if (!this.waiting.delete(waiting) || call.cancelled) return;
      if (end === undefined) failCall(call, symbol);
      else end(symbol);
    };
    // The caller copies its request after this method has returned.
    if (index > committedIndex())
      void Promise.resolve().then(() => this.deps.reads?.linearizableRead({ readable, failed }));
    return true;
  }

  private removeCancelled(): void {
    for (const waiting of this.waiting) if (waiting.call.cancelled) this.waiting.delete(waiting);
  }

  /** Continues the calls that waited for these entries. */
  entriesApplied(): void {
    if (this.waiting.size === 0) return;
    const appliedIndex = this.deps.appliedIndex();
    for (const waiting of [...this.waiting].filter(({ index }) => index <= appliedIndex)) {
      this.waiting.delete(waiting);
      if (!waiting.call.cancelled) waiting.resume();
    }
  }

  private identify(call: Caller, then: (identity: Identity) => void): void {
    if (this.waitForToken(call, () => this.identify(call, then))) return;
    const identity = this.identityOfCall(call);
    if (typeof identity === 'string') failCall(call, identity);
    else then(identity);
  }

  private identityOf(token: string): Identity | ErrorSymbol {
    const { auth, tokens, logger, fingerprint } = this.deps;
    const identity = tokens.identify(token, auth.revision);
    if (identity === undefined) {
      logger.warn('invalid auth token', { 'token-fingerprint': fingerprint(token) });
      return 'ErrGRPCInvalidAuthToken';
    }
    // Applying an entry must not depend on this check, because etcd lacks it.
    const isOld = identity.authRevision < auth.revision;
    return isOld && tokens.isRevoked?.(token, auth.records.password(identity.username))
      ? 'ErrGRPCAuthOldRevision'
      : identity;
  }

  /**
   * Returns the user that the client's certificate identifies. The gateway's own certificate is ignored, because it
   * would identify all clients of the gateway.
   */
  private identityOfCertificate(call: Caller): Identity {
    const { certificate } = call.peer;
    if (!this.options.clientCertAuth || certificate === null || !certificate.verified) return anonymous;
    if (call.metadata.get('grpcgateway-accept') !== undefined) {
      this.deps.logger.warn('ignoring common name in gRPC-gateway proxy request', {
        'common-name': certificate.commonName,
      });
      return anonymous;
    }
    return { username: certificate.commonName, authRevision: this.deps.auth.revision };
  }
}

/** Returns the token in the call's metadata; it may be empty. */
export function tokenOf(call: Caller): string | undefined {
  const token = call.metadata.get('token') ?? call.metadata.get('authorization');
  return token === undefined ? undefined : withoutBearer(token);
}

function withoutBearer(token: string): string {
  return token.startsWith(bearer) ? token.slice(bearer.length) : token;
}
