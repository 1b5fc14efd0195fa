import { GrpcStatus } from '@quorate/api';

/** The kinds of failures that the page treats or explains differently. */
export type FailureKind =
  | 'unreachable'
  | 'noLeader'
  | 'login'
  | 'wrongPassword'
  | 'permission'
  | 'certificateName'
  | 'compacted'
  | 'noSpace'
  | 'notLeader'
  | 'learner'
  | 'other';

/** A call to the cluster failed. */
export class GatewayError extends Error {
  readonly kind: FailureKind;
  /** The gRPC status code; 14 if no server answered. */
  readonly code: number;

  constructor(message: string, code: number, kind: FailureKind = kindOf(code, message)) {
    super(message);
    this.name = 'GatewayError';
    this.code = code;
    this.kind = kind;
  }
}

const kinds: readonly [pattern: RegExp, kind: FailureKind][] = [
  [/invalid user ID or password|password was given for no password user/, 'wrongPassword'],
  [/invalid auth token|user name is empty|revision of auth store is old|auth token is not provided/, 'login'],
  [/CommonName of client/, 'certificateName'],
  [/permission denied/, 'permission'],
  [/required revision has been compacted/, 'compacted'],
  [/database space exceeded/, 'noSpace'],
  [/no leader|leader changed/, 'noLeader'],
  [/rpc not supported for learner/, 'learner'],
  [/etcdserver: not leader/, 'notLeader'],
  [/etcdserver: request timed out/, 'noLeader'],
];

function kindOf(code: number, message: string): FailureKind {
  const found = kinds.find(([pattern]) => pattern.test(message));
  if (found !== undefined) return found[1];
  if (code === GrpcStatus.Unauthenticated) return 'login';
  if (code === GrpcStatus.PermissionDenied) return 'permission';
  return code === GrpcStatus.Unavailable ? 'unreachable' : 'other';
}

const sentences: Readonly<Partial<Record<FailureKind, string>>> = {
  unreachable: 'The server cannot be reached. Check that the member runs and that the network connects it.',
  noLeader: 'This needs a quorum. It works again as soon as a majority of the members runs and has a leader.',
  login: 'You are not signed in.',
  wrongPassword: 'The user name or the password is wrong.',
  permission: 'Your user has no permission for this. Ask an administrator for a role that includes it.',
  certificateName:
    'The cluster has users, so its gateway rejects client certificates with a common name. Use a certificate without one, and sign in.',
  compacted: 'This revision has been compacted, so its data is no longer available.',
  noSpace:
    'The database has reached its quota and accepts no writes. Run “quorate ctl free-space”, or use the page “Cluster”.',
  learner: 'This member is a learner, which serves only its local keys. Open the dashboard of a voter.',
  notLeader: 'Only the leader can do this. Open the dashboard of the leader and try again.',
};

/** Returns a sentence for people. */
export function explain(error: unknown): string {
  if (!(error instanceof GatewayError)) return error instanceof Error ? error.message : String(error);
  const cause = connectionProblem(error);
  if (cause !== undefined) return `The server cannot be reached. ${cause}`;
  return sentences[error.kind] ?? `The server answered: ${error.message}`;
}

/** Returns the reason that `quorate dashboard` gives when it cannot connect to a member. */
export function connectionProblem(error: unknown): string | undefined {
  return error instanceof GatewayError ? /^no endpoint can be reached: (.+)/s.exec(error.message)?.[1] : undefined;
}

export const isFailure = (error: unknown, kind: FailureKind): boolean =>
  error instanceof GatewayError && error.kind === kind;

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
