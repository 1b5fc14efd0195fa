import { type ErrorSymbol, errorSymbolOf, GrpcStatus } from '@quorate/api';
import { shareErrorClass } from '@quorate/base';
import type { Outage } from './outage.ts';

export type { ErrorSymbol } from '@quorate/api';

interface ErrorDetails {
  readonly code?: number;
  readonly cause?: unknown;
  /** @internal */
  readonly outage?: Outage | undefined;
}

/**
 * The base class of all errors of the client. The client uses this class directly for errors that have no subclass.
 * `symbol` identifies such an error.
 */
export class EtcdError extends Error {
  /** The gRPC status, for example 5 for NotFound. */
  readonly code: number;
  /**
   * The name that etcd's Go packages use, for example `ErrGRPCLeaseNotFound`. The value is undefined if etcd has no
   * error with this message.
   */
  readonly symbol: ErrorSymbol | undefined;
  /** @internal */
  declare readonly outage?: Outage;

  constructor(message: string, { code = GrpcStatus.Unknown, cause, outage }: ErrorDetails = {}) {
    super(message, cause === undefined ? undefined : { cause });
    this.name = nameByClass.get(new.target) ?? new.target.name;
    this.code = code;
    this.symbol = errorSymbolOf(message);
    // The message says the same, so a printed error does not show this property.
    Object.defineProperty(this, 'outage', { value: outage });
  }
}

/**
 * No endpoint could process the call in time, and the call changed nothing. The client has already retried the call.
 * Check the endpoints, and check that a majority of the members is running. Then try again.
 */
export class UnavailableError extends EtcdError {
  constructor(message: string, details: ErrorDetails = {}) {
    super(message, { code: GrpcStatus.Unavailable, ...details });
  }
}

/**
 * The connection was lost, or the call timed out, while a server processed a write. The cluster may have applied the
 * write, or may apply it later. Read the keys to learn the outcome. Alternatively, use a write that can be sent again:
 * `put` with an `ifRevision` above 0, or a transaction with `idempotent`.
 */
export class UnknownOutcomeError extends EtcdError {
  /** @internal */
  readonly problem: string;

  constructor(problem: string, details: ErrorDetails = {}) {
    super(`the outcome of the write is unknown: ${problem}`, { code: GrpcStatus.Unavailable, ...details });
    this.problem = problem;
  }
}

/**
 * A put with `ifRevision` found that the key has a different revision. Read the key again, and then decide whether to
 * repeat the put. `update` and `atomically` throw this error if conflicts continue until their timeout.
 */
export class ConflictError extends EtcdError {
  /** The revision of the key's last change; 0 if the key does not exist. */
  readonly actualRevision: number;

  constructor(key: string, expectedRevision: number, actualRevision: number) {
    const actual = actualRevision === 0 ? 'does not exist' : `has revision ${actualRevision}`;
    const expected = expectedRevision === 0 ? 'no key' : `revision ${expectedRevision}`;
    super(`${JSON.stringify(key)} ${actual}, expected ${expected}`, { code: GrpcStatus.FailedPrecondition });
    this.actualRevision = actualRevision;
  }
}

/** A condition of `tx.if` was false, for example because the lock is lost. The transaction has written nothing. */
export class ConditionError extends EtcdError {
  constructor() {
    super('a condition of tx.if is false', { code: GrpcStatus.FailedPrecondition });
  }
}

/**
 * The requested revision is compacted. Read the current state, and continue a watch from `compactRevision` or later.
 */
export class CompactedError extends EtcdError {
  /** The oldest revision that is still available; 0 if the server did not report it. */
  readonly compactRevision: number;

  constructor(message: string, compactRevision = 0) {
    super(message, { code: GrpcStatus.OutOfRange });
    this.compactRevision = compactRevision;
  }
}

/**
 * The cluster was restored from a snapshot or replaced, so changes that the watch has reported may be undone. Read the
 * current state, as after a compaction.
 */
export class ClusterReplacedError extends CompactedError {
  constructor() {
    super('the cluster was restored or replaced, and does not have the history of the watch');
  }
}

/** The lease has expired or was revoked, and its keys are deleted. Grant a new lease and write the keys again. */
export class LeaseLostError extends EtcdError {
  constructor(message: string, details: ErrorDetails = {}) {
    super(message, { code: GrpcStatus.NotFound, ...details });
  }
}

/** Another client held the lock until the caller's waiting time ended. */
export class LockTimeoutError extends EtcdError {
  constructor(message: string) {
    super(message, { code: GrpcStatus.DeadlineExceeded });
  }
}

/** The user has no permission for these keys, or only `root` may make the call. Grant a role with the permission. */
export class PermissionDeniedError extends EtcdError {}

/**
 * The user name, the password or the token is wrong. The error also occurs if the cluster requires credentials and the
 * client has none.
 */
export class AuthenticationError extends EtcdError {}

/**
 * The database has reached its quota and accepts no puts. `quorate ctl free-space` frees space and disarms the alarm
 * NOSPACE.
 */
export class NoSpaceError extends EtcdError {}

/** The request itself is wrong, for example an empty key or a request that is too large. Trying again does not help. */
export class InvalidRequestError extends EtcdError {}

/** A stored value cannot be decoded, or a value to write does not fit the schema. */
export class InvalidValueError extends EtcdError {
  constructor(message: string, details: ErrorDetails = {}) {
    super(message, { code: GrpcStatus.InvalidArgument, ...details });
  }
}

/** The client was closed before or during the call. */
export class ClosedError extends EtcdError {
  constructor() {
    super('the client is closed', { code: GrpcStatus.Canceled });
  }
}

/** Minifiers rename classes, but not properties. */
const nameByClass = new Map<unknown, string>(
  Object.entries({
    EtcdError,
    UnavailableError,
    UnknownOutcomeError,
    ConflictError,
    ConditionError,
    CompactedError,
    ClusterReplacedError,
    LeaseLostError,
    LockTimeoutError,
    PermissionDeniedError,
    AuthenticationError,
    NoSpaceError,
    InvalidRequestError,
    InvalidValueError,
    ClosedError,
  }).map(([name, Class]) => [Class, name]),
);

for (const [Class, name] of nameByClass as Map<typeof EtcdError, string>) shareErrorClass(Class, name);

type ErrorClass = new (message: string, details: ErrorDetails) => EtcdError;

const classBySymbol: Partial<Record<ErrorSymbol, ErrorClass>> = {
  ErrGRPCLeaseNotFound: LeaseLostError,
  ErrGRPCNoSpace: NoSpaceError,
  ErrGRPCAuthFailed: AuthenticationError,
  ErrGRPCInvalidAuthToken: AuthenticationError,
  ErrGRPCAuthOldRevision: AuthenticationError,
  ErrGRPCUserEmpty: AuthenticationError,
  ErrGRPCPermissionDenied: PermissionDeniedError,
  PasswordForNoPasswordUser: AuthenticationError,
};

const classByCode: Readonly<Record<number, ErrorClass>> = {
  [GrpcStatus.InvalidArgument]: InvalidRequestError,
  [GrpcStatus.PermissionDenied]: PermissionDeniedError,
  [GrpcStatus.Unauthenticated]: AuthenticationError,
  [GrpcStatus.Unavailable]: UnavailableError,
  [GrpcStatus.DeadlineExceeded]: UnavailableError,
};

/** Returns the error for a status that a server has sent. */
export function errorOfStatus(code: number, message: string, outage?: Outage): EtcdError {
  const symbol = errorSymbolOf(message);
  if (symbol === 'ErrGRPCCompacted') return new CompactedError(message);
  const Class = (symbol === undefined ? undefined : classBySymbol[symbol]) ?? classByCode[code] ?? EtcdError;
  return new Class(message, { code, outage });
}
