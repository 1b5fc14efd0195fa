import { GrpcStatus, httpStatusOf } from './grpc-status.ts';
import { shareErrorClass } from './share-error-class.ts';

/** An error of the API as clients see it. */
export interface ErrorRow {
  /** The gRPC status in etcd's table. */
  readonly code: number;
  /** The exact text, which clients compare. */
  readonly message: string;
  readonly httpStatus: number;
  /**
   * The gRPC status that etcd 3.7.1 really sends. It differs from `code` for two errors that etcd's server does not
   * translate.
   */
  readonly sentCode: number;
}

function row(code: number, message: string, sentCode: number = code): ErrorRow {
  return { code, message, httpStatus: httpStatusOf(code), sentCode };
}

/** The errors of etcd's public table, by symbol. */
const publicErrors = {
  ErrGRPCEmptyKey: row(GrpcStatus.InvalidArgument, 'etcdserver: key is not provided'),
  ErrGRPCKeyNotFound: row(GrpcStatus.InvalidArgument, 'etcdserver: key not found'),
  ErrGRPCValueProvided: row(GrpcStatus.InvalidArgument, 'etcdserver: value is provided'),
  ErrGRPCLeaseProvided: row(GrpcStatus.InvalidArgument, 'etcdserver: lease is provided'),
  ErrGRPCTooManyOps: row(GrpcStatus.InvalidArgument, 'etcdserver: too many operations in txn request'),
  ErrGRPCDuplicateKey: row(GrpcStatus.InvalidArgument, 'etcdserver: duplicate key given in txn request'),
  ErrGRPCInvalidClientAPIVersion: row(GrpcStatus.InvalidArgument, 'etcdserver: invalid client api version'),
  ErrGRPCInvalidSortOption: row(GrpcStatus.InvalidArgument, 'etcdserver: invalid sort option'),
  ErrGRPCCompacted: row(GrpcStatus.OutOfRange, 'etcdserver: mvcc: required revision has been compacted'),
  ErrGRPCFutureRev: row(GrpcStatus.OutOfRange, 'etcdserver: mvcc: required revision is a future revision'),
  ErrGRPCNoSpace: row(GrpcStatus.ResourceExhausted, 'etcdserver: mvcc: database space exceeded'),
  ErrGRPCLeaseNotFound: row(GrpcStatus.NotFound, 'etcdserver: requested lease not found'),
  ErrGRPCLeaseExist: row(GrpcStatus.FailedPrecondition, 'etcdserver: lease already exists'),
  ErrGRPCLeaseTTLTooLarge: row(GrpcStatus.OutOfRange, 'etcdserver: too large lease TTL'),
  ErrGRPCWatchCanceled: row(GrpcStatus.Canceled, 'etcdserver: watch canceled'),
  ErrGRPCMemberExist: row(GrpcStatus.FailedPrecondition, 'etcdserver: member ID already exist'),
  ErrGRPCPeerURLExist: row(GrpcStatus.FailedPrecondition, 'etcdserver: Peer URLs already exists'),
  ErrGRPCMemberNotEnoughStarted: row(
    GrpcStatus.FailedPrecondition,
    'etcdserver: re-configuration failed due to not enough started members',
    GrpcStatus.Unknown,
  ),
  ErrGRPCMemberBadURLs: row(GrpcStatus.InvalidArgument, 'etcdserver: given member URLs are invalid'),
  ErrGRPCMemberNotFound: row(GrpcStatus.NotFound, 'etcdserver: member not found'),
  ErrGRPCMemberNotLearner: row(GrpcStatus.FailedPrecondition, 'etcdserver: can only promote a learner member'),
  ErrGRPCLearnerNotReady: row(
    GrpcStatus.FailedPrecondition,
    'etcdserver: can only promote a learner member which is in sync with leader',
  ),
  ErrGRPCTooManyLearners: row(GrpcStatus.FailedPrecondition, 'etcdserver: too many learner members in cluster'),
  ErrGRPCClusterIDMismatch: row(GrpcStatus.FailedPrecondition, 'etcdserver: cluster ID mismatch'),
  ErrGRPCRequestTooLarge: row(GrpcStatus.InvalidArgument, 'etcdserver: request is too large'),
  ErrGRPCRequestTooManyRequests: row(GrpcStatus.ResourceExhausted, 'etcdserver: too many requests', GrpcStatus.Unknown),
  ErrGRPCRootUserNotExist: row(GrpcStatus.FailedPrecondition, 'etcdserver: root user does not exist'),
  ErrGRPCRootRoleNotExist: row(GrpcStatus.FailedPrecondition, 'etcdserver: root user does not have root role'),
  ErrGRPCUserAlreadyExist: row(GrpcStatus.FailedPrecondition, 'etcdserver: user name already exists'),
  ErrGRPCUserEmpty: row(GrpcStatus.InvalidArgument, 'etcdserver: user name is empty'),
  ErrGRPCUserNotFound: row(GrpcStatus.FailedPrecondition, 'etcdserver: user name not found'),
  ErrGRPCRoleAlreadyExist: row(GrpcStatus.FailedPrecondition, 'etcdserver: role name already exists'),
  ErrGRPCRoleNotFound: row(GrpcStatus.FailedPrecondition, 'etcdserver: role name not found'),
  ErrGRPCRoleEmpty: row(GrpcStatus.InvalidArgument, 'etcdserver: role name is empty'),
  ErrGRPCAuthFailed: row(GrpcStatus.InvalidArgument, 'etcdserver: authentication failed, invalid user ID or password'),
  ErrGRPCPermissionNotGiven: row(GrpcStatus.InvalidArgument, 'etcdserver: permission not given'),
  ErrGRPCPermissionDenied: row(GrpcStatus.PermissionDenied, 'etcdserver: permission denied'),
  ErrGRPCRoleNotGranted: row(GrpcStatus.FailedPrecondition, 'etcdserver: role is not granted to the user'),
  ErrGRPCPermissionNotGranted: row(GrpcStatus.FailedPrecondition, 'etcdserver: permission is not granted to the role'),
  ErrGRPCAuthNotEnabled: row(GrpcStatus.FailedPrecondition, 'etcdserver: authentication is not enabled'),
  ErrGRPCInvalidAuthToken: row(GrpcStatus.Unauthenticated, 'etcdserver: invalid auth token'),
  ErrGRPCInvalidAuthMgmt: row(GrpcStatus.InvalidArgument, 'etcdserver: invalid auth management'),
  ErrGRPCAuthOldRevision: row(GrpcStatus.InvalidArgument, 'etcdserver: revision of auth store is old'),
  ErrGRPCNoLeader: row(GrpcStatus.Unavailable, 'etcdserver: no leader'),
  ErrGRPCNotLeader: row(GrpcStatus.FailedPrecondition, 'etcdserver: not leader'),
  ErrGRPCLeaderChanged: row(GrpcStatus.Unavailable, 'etcdserver: leader changed'),
  ErrGRPCNotCapable: row(GrpcStatus.FailedPrecondition, 'etcdserver: not capable'),
  ErrGRPCStopped: row(GrpcStatus.Unavailable, 'etcdserver: server stopped'),
  ErrGRPCTimeout: row(GrpcStatus.Unavailable, 'etcdserver: request timed out'),
  ErrGRPCTimeoutDueToLeaderFail: row(
    GrpcStatus.Unavailable,
    'etcdserver: request timed out, possibly due to previous leader failure',
  ),
  ErrGRPCTimeoutDueToConnectionLost: row(
    GrpcStatus.Unavailable,
    'etcdserver: request timed out, possibly due to connection lost',
  ),
  ErrGRPCTimeoutWaitAppliedIndex: row(
    GrpcStatus.Unavailable,
    'etcdserver: request timed out, waiting for the applied index took too long',
  ),
  ErrGRPCUnhealthy: row(GrpcStatus.Unavailable, 'etcdserver: unhealthy cluster'),
  ErrGRPCCorrupt: row(GrpcStatus.DataLoss, 'etcdserver: corrupt cluster'),
  ErrGRPCNotSupportedForLearner: row(GrpcStatus.FailedPrecondition, 'etcdserver: rpc not supported for learner'),
  ErrGRPCBadLeaderTransferee: row(GrpcStatus.FailedPrecondition, 'etcdserver: bad leader transferee'),
  ErrGRPCWrongDowngradeVersionFormat: row(
    GrpcStatus.InvalidArgument,
    'etcdserver: wrong downgrade target version format',
  ),
  ErrGRPCInvalidDowngradeTargetVersion: row(GrpcStatus.InvalidArgument, 'etcdserver: invalid downgrade target version'),
  ErrGRPCClusterVersionUnavailable: row(
    GrpcStatus.FailedPrecondition,
    'etcdserver: cluster version not found during downgrade',
  ),
  ErrGRPCDowngradeInProcess: row(GrpcStatus.FailedPrecondition, 'etcdserver: cluster has a downgrade job in progress'),
  ErrGRPCNoInflightDowngrade: row(GrpcStatus.FailedPrecondition, 'etcdserver: no inflight downgrade job'),
  ErrGRPCCanceled: row(GrpcStatus.Canceled, 'etcdserver: request canceled'),
  ErrGRPCDeadlineExceeded: row(GrpcStatus.DeadlineExceeded, 'etcdserver: context deadline exceeded'),
} as const;

/** Other fixed texts that a client can see. etcd has no symbols for them, so the symbols are our own. */
const otherErrors = {
  ContextCanceled: row(GrpcStatus.Canceled, 'context canceled'),
  ContextDeadlineExceeded: row(GrpcStatus.DeadlineExceeded, 'context deadline exceeded'),
  RangeStreamSortOrder: row(GrpcStatus.Unimplemented, 'RangeStream does not support custom sort orders'),
  RangeStreamRevisionFilter: row(GrpcStatus.Unimplemented, 'RangeStream does not support revision filters'),
  UnknownDowngradeAction: row(GrpcStatus.Unknown, 'etcdserver: unknown method'),
  PasswordForNoPasswordUser: row(
    GrpcStatus.Unknown,
    'auth: authentication failed, password was given for no password user',
  ),
  PasswordTooLong: row(GrpcStatus.Unknown, 'bcrypt: password length exceeds 72 bytes'),
  VerifyOnlyKey: row(GrpcStatus.Unknown, 'auth: token signing attempted with verify-only key'),
  ProposalDropped: row(GrpcStatus.Unknown, 'raft proposal dropped'),
  LeaderTransferTimeout: row(GrpcStatus.Unknown, 'etcdserver: request timed out, leader transfer took too long'),
  NotPrimaryLessor: row(GrpcStatus.Unknown, 'not a primary lessor'),
  ElectionLeaderNotProvided: row(GrpcStatus.Unknown, '"leader" field must be provided'),
  ElectionNoLeader: row(GrpcStatus.Unknown, 'election: no leader'),
  ElectionNotLeader: row(GrpcStatus.Unknown, 'election: not leader'),
  MutexSessionExpired: row(GrpcStatus.Unknown, 'mutex: session is expired'),
  NotSafeForMember: row(GrpcStatus.FailedPrecondition, 'etcdserver: the request is not safe for another member'),
  ResponseTooLarge: row(
    GrpcStatus.ResourceExhausted,
    'etcdserver: the response would be too large for this member; request fewer keys',
  ),
  AppliedResponseTooLarge: row(
    GrpcStatus.ResourceExhausted,
    'etcdserver: the request was applied, but its response is too large for this member',
  ),
  ResponseAborted: row(GrpcStatus.Unavailable, 'etcdserver: the member cannot keep the response for this slow reader'),
  AppliedResponseAborted: row(
    GrpcStatus.ResourceExhausted,
    'etcdserver: the request was applied, but the member cannot keep its response for this slow reader',
  ),
  CredentialsEnded: row(GrpcStatus.Unavailable, 'etcdserver: the credentials of the call are no longer valid'),
  AppliedResponseDenied: row(
    GrpcStatus.PermissionDenied,
    'etcdserver: the request was applied, but its user has lost the access to the response',
  ),
  DamagedPage: row(
    GrpcStatus.DataLoss,
    'etcdserver: the request needs a damaged page of the database of this member; use another member, or run `quorate ctl doctor` for the way out',
  ),
  AppliedResponseDamaged: row(
    GrpcStatus.DataLoss,
    'etcdserver: the request was applied, but its response needs a damaged page of the database of this member; run `quorate ctl doctor` for the way out',
  ),
  TxnReadsTooMuch: row(GrpcStatus.ResourceExhausted, 'etcdserver: the transaction reads the same keys too often'),
  DeleteTooLarge: row(
    GrpcStatus.ResourceExhausted,
    'etcdserver: the member has no memory to delete so many keys at once; delete fewer keys',
  ),
  /** The Go client of etcd sends a write again, to its next endpoint, only after this text. */
  MemberStalled: row(GrpcStatus.Unavailable, 'there is no connection available'),
  MemoryFull: row(
    GrpcStatus.ResourceExhausted,
    'etcdserver: the member has no memory for more keys or leases; compact the history, or restart the member with a higher memory limit',
  ),
  GrantHasNoEffect: row(
    GrpcStatus.FailedPrecondition,
    'etcdserver: the role would keep its other permission for these keys; revoke that permission first',
  ),
  DiskFull: row(GrpcStatus.ResourceExhausted, 'etcdserver: the disk of the member is full'),
  HealthUnknownService: row(GrpcStatus.NotFound, 'unknown service'),
  HealthStreamEnded: row(GrpcStatus.Canceled, 'Stream has ended.'),
} as const;

/** All errors with a fixed text. */
export const errors = { ...publicErrors, ...otherErrors } as const;

/** The name of an error in etcd's Go packages, for example `ErrGRPCLeaseNotFound`. */
export type ErrorSymbol = keyof typeof errors;

/** With these errors a member reports that the cluster has not completed a request in time. */
export const timeoutErrors: ReadonlySet<ErrorSymbol | undefined> = new Set<ErrorSymbol>([
  'ErrGRPCTimeout',
  'ErrGRPCTimeoutDueToLeaderFail',
  'ErrGRPCTimeoutDueToConnectionLost',
]);

/** The texts of `WatchResponse.cancelReason`. The reason is empty when the response has a `compactRevision`. */
export const watchCancelReasons = {
  negativeRevision: publicErrors.ErrGRPCCompacted.message,
  invalidAuthToken: 'rpc error: code = Unauthenticated desc = etcdserver: invalid auth token',
  authOldRevision: 'rpc error: code = InvalidArgument desc = etcdserver: revision of auth store is old',
  userEmpty: 'rpc error: code = InvalidArgument desc = etcdserver: user name is empty',
  permissionDenied: 'rpc error: code = PermissionDenied desc = etcdserver: permission denied',
  emptyRange: 'mvcc: watcher range is empty',
  duplicateWatchId: 'mvcc: duplicate watch ID provided on the WatchStream',
} as const;

/** A gRPC status other than OK, in a server or a client. */
export class ApiError extends Error {
  override readonly name = 'ApiError';
  /** The gRPC status number that is sent. */
  readonly code: number;
  /** The symbol in {@link errors}; undefined when the text is not in the table. */
  readonly symbol: ErrorSymbol | undefined;

  constructor(code: number, message: string, symbol?: ErrorSymbol) {
    super(message);
    this.code = code;
    this.symbol = symbol;
  }

  /** The HTTP status that the JSON gateway uses for this error. */
  get httpStatus(): number {
    return httpStatusOf(this.code);
  }
}
shareErrorClass(ApiError, 'ApiError');

/** Creates the error that `symbol` names. The error has the status that etcd really sends (`sentCode`). */
export function apiError(symbol: ErrorSymbol): ApiError {
  const { sentCode, message } = errors[symbol];
  return new ApiError(sentCode, message, symbol);
}

/**
 * Creates the error that `symbol` names, with the status `Unknown`. The Lock and Election services return errors in
 * this form. They call the key-value service as a client does, and lose the status of that service's errors.
 */
export function apiErrorWithoutCode(symbol: ErrorSymbol): ApiError {
  return new ApiError(GrpcStatus.Unknown, errors[symbol].message, symbol);
}

// The first symbol with a text is used. Each text occurs only once in the public table.
const symbolByMessage: ReadonlyMap<string, ErrorSymbol> = new Map(
  (Object.keys(errors) as ErrorSymbol[]).reverse().map((symbol) => [errors[symbol].message, symbol]),
);

/** Returns the symbol of the error with exactly this message. Like etcd's client, the function ignores the status. */
export function errorSymbolOf(message: string): ErrorSymbol | undefined {
  return symbolByMessage.get(message);
}

/**
 * Like {@link errorSymbolOf}, but also knows the texts that etcd does not translate to those of its API, such as
 * `auth: permission denied`, and those that a proxy has wrapped in a status.
 */
export function errorSymbolIn(message: string): ErrorSymbol | undefined {
  const text = message.replace(/^(?:rpc error: code = \w+ desc = )+/, '');
  return errorSymbolOf(text) ?? errorSymbolOf(`etcdserver: ${text.replace(/^(?:auth|membership): /, '')}`);
}

/** Creates an error from a received status. */
export function apiErrorFromStatus(code: number, message: string): ApiError {
  return new ApiError(code, message, errorSymbolOf(message));
}

/** Creates the error for a message above the limit. Both values are in bytes. */
export function messageTooLarge(size: number, limit: number): ApiError {
  return new ApiError(GrpcStatus.ResourceExhausted, `grpc: received message larger than max (${size} vs. ${limit})`);
}

/** Creates the error for request bytes that are not the expected message. */
export function unmarshalFailed(detail: string): ApiError {
  return new ApiError(GrpcStatus.Internal, `grpc: error unmarshalling request: ${detail}`);
}

/** Returns the error for a call of a service that the server does not have. */
export function unknownService(service: string): ApiError {
  return new ApiError(GrpcStatus.Unimplemented, `unknown service ${service}`);
}

/** Returns the error for a call of a method that the service does not have. */
export function unknownMethod(method: string, service: string): ApiError {
  return new ApiError(GrpcStatus.Unimplemented, `unknown method ${method} for service ${service}`);
}
