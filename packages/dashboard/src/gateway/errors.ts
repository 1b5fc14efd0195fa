import { type ErrorSymbol, errorSymbolIn, GrpcStatus, timeoutErrors } from '@quorate/api';

/** The kinds of failures that the page treats or explains differently. */
export type FailureKind =
  /** No response has come. */
  | 'unreachable'
  /** The server has responded that it serves no requests now. */
  | 'unavailable'
  | 'noLeader'
  /** The cluster has not completed the request in time, or has changed its leader meanwhile. */
  | 'timeout'
  | 'login'
  | 'wrongPassword'
  | 'permission'
  | 'certificateName'
  | 'link'
  | 'compacted'
  | 'noSpace'
  | 'notLeader'
  | 'learner'
  | 'unsafeChange'
  | 'other';

/** A call to the cluster failed. */
export class GatewayError extends Error {
  readonly kind: FailureKind;
  /** The gRPC status code; 14 if no server answered. */
  readonly code: number;
  readonly symbol: ErrorSymbol | undefined;
  /** The HTTP status of a response with an error in JSON. */
  httpStatus: number | undefined;
  /** Tells why `quorate dashboard` cannot connect to a member. */
  outage: { readonly problem: string; readonly isTimeout: boolean } | undefined;

  constructor(message: string, code: number, kind: FailureKind = kindOf(code, message)) {
    super(message);
    this.name = 'GatewayError';
    this.code = code;
    this.kind = kind;
    this.symbol = errorSymbolIn(message);
  }
}

const kinds: Partial<Record<ErrorSymbol, FailureKind>> = {
  ErrGRPCAuthFailed: 'wrongPassword',
  PasswordForNoPasswordUser: 'wrongPassword',
  ErrGRPCInvalidAuthToken: 'login',
  ErrGRPCUserEmpty: 'login',
  ErrGRPCAuthOldRevision: 'login',
  ErrGRPCPermissionDenied: 'permission',
  ErrGRPCCompacted: 'compacted',
  ErrGRPCNoSpace: 'noSpace',
  ErrGRPCNoLeader: 'noLeader',
  ErrGRPCLeaderChanged: 'timeout',
  ErrGRPCTimeoutWaitAppliedIndex: 'timeout',
  LeaderTransferTimeout: 'timeout',
  ErrGRPCUnhealthy: 'unsafeChange',
  ErrGRPCMemberNotEnoughStarted: 'unsafeChange',
  ErrGRPCNotSupportedForLearner: 'learner',
  ErrGRPCNotLeader: 'notLeader',
};

function kindOf(code: number, message: string): FailureKind {
  const symbol = errorSymbolIn(message);
  const kind = timeoutErrors.has(symbol) ? 'timeout' : symbol && kinds[symbol];
  if (kind !== undefined) return kind;
  // This text of etcd's gateway has no symbol.
  if (message.startsWith('CommonName of client')) return 'certificateName';
  if (code === GrpcStatus.Unauthenticated) return 'login';
  if (code === GrpcStatus.PermissionDenied) return 'permission';
  return code === GrpcStatus.Unavailable ? 'unavailable' : 'other';
}

/** Returns the error of a call that has got no complete response. */
export const noResponse = (): GatewayError => new GatewayError('no response', GrpcStatus.Unavailable, 'unreachable');

const sentences: Readonly<Partial<Record<FailureKind, string>>> = {
  unreachable: 'The server cannot be reached. Check that the member runs and that the network connects it.',
  noLeader: 'This needs a quorum. It works again as soon as a majority of the members runs and has a leader.',
  timeout: 'The cluster has not completed the request in time. It may be overloaded, or may have lost its leader.',
  unsafeChange:
    'The cluster refuses this change of its members, because it could lose the quorum. The voters must have been connected for five seconds. If a member is dead for good, remove that member first.',
  login: 'You are not signed in.',
  wrongPassword: 'The user name or the password is wrong.',
  permission: 'Your user has no permission for this. Ask an administrator for a role that includes it.',
  certificateName:
    'The certificate names a user, but does not count as yours. Open the page of a member without an HTTP proxy, or use “quorate dashboard”.',
  compacted: 'This revision has been compacted, so its data is no longer available.',
  noSpace:
    'The database has reached its quota and accepts no writes. Run “quorate ctl free-space”, or use the page “Cluster”.',
  learner: 'This member is a learner, which serves only its local keys. Open the dashboard of a voter.',
  notLeader: 'Only the leader can do this. Open the dashboard of the leader and try again.',
};

/** Returns a sentence for people. */
export function explain(error: unknown): string {
  if (!(error instanceof GatewayError)) return error instanceof Error ? error.message : String(error);
  if (error.outage !== undefined) return `The server cannot be reached. ${error.outage.problem}`;
  return sentences[error.kind] ?? `The server answered: ${error.message}`;
}

export const isOutage = (error: unknown): boolean => error instanceof GatewayError && error.outage !== undefined;

export const isFailure = (error: unknown, kind: FailureKind): boolean =>
  error instanceof GatewayError && error.kind === kind;

export const lacksQuorum = (error: unknown): boolean => isFailure(error, 'noLeader') || isFailure(error, 'timeout');

/** Tells whether the server is down, or is just stopping or starting. */
export const isServerDown = (error: unknown): boolean =>
  isFailure(error, 'unreachable') || isFailure(error, 'unavailable');

/** Tells whether the same call can succeed later without an action of the user. */
export const isTransient = (error: unknown): boolean => lacksQuorum(error) || isServerDown(error);

const appliedErrors: readonly (ErrorSymbol | undefined)[] = [
  'AppliedResponseAborted',
  'AppliedResponseDamaged',
  'AppliedResponseDenied',
  'AppliedResponseTooLarge',
];
const interruptionCodes: readonly number[] = [GrpcStatus.Canceled, GrpcStatus.DeadlineExceeded];
const unspecificCodes: readonly number[] = [GrpcStatus.Unknown, GrpcStatus.Internal];

/** Tells whether a write that has failed with this error may have taken effect, or may still take effect. */
export function isOutcomeUnknown(error: unknown): boolean {
  if (!(error instanceof GatewayError)) return isAbort(error);
  const { kind, code, symbol } = error;
  if (kind === 'timeout' || isServerDown(error) || interruptionCodes.includes(code)) return true;
  return symbol === undefined ? kind === 'other' && unspecificCodes.includes(code) : appliedErrors.includes(symbol);
}

/** Returns undefined if the call fails with this error, for example because its object does not exist. */
export function unlessFails<Result>(symbol: ErrorSymbol, call: Promise<Result>): Promise<Result | undefined> {
  return call.catch((error: unknown) => {
    if (!(error instanceof GatewayError && error.symbol === symbol)) throw error;
    return undefined;
  });
}

/** Returns undefined if the user has no permission for the call. */
export function ifPermitted<Result>(call: Promise<Result>): Promise<Result | undefined> {
  return call.catch((error: unknown) => {
    if (!isFailure(error, 'permission')) throw error;
    return undefined;
  });
}

export function isAbort(error: unknown): boolean {
  return error instanceof DOMException && error.name === 'AbortError';
}
