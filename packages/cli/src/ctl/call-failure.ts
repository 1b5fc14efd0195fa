import { type ErrorSymbol, errorSymbolIn, GrpcStatus, grpcStatusName } from '@quorate/api';
import { advice, adviceFor, messageOf } from '@quorate/base';
import { EtcdError, UnknownOutcomeError } from '@quorate/client';

/** A failed call in the words of etcd's client. */
export interface CallFailure {
  /** What etcdctl prints after `Error: `. */
  readonly text: string;
  /** The status as Go's gRPC library writes it. */
  readonly status: string;
  /** Tells a person what to do. */
  readonly hint: string | undefined;
  readonly symbol?: ErrorSymbol | undefined;
  /** Tells why the client has got no response. */
  readonly outage?: EtcdError['outage'];
  /** No response has arrived in time. */
  readonly isTimeout: boolean;
  /** The user or the password is wrong. */
  readonly isLogin: boolean;
}

const loginErrors: ReadonlySet<string | undefined> = new Set(['ErrGRPCAuthFailed', 'PasswordForNoPasswordUser']);

/** The texts of these errors are etcd's, but its client does not know them. */
const unknownToGo: ReadonlySet<string> = new Set([
  'ErrGRPCInvalidClientAPIVersion',
  'ErrGRPCPermissionNotGiven',
  'ErrGRPCTimeoutWaitAppliedIndex',
]);

const deadlineText = 'context deadline exceeded';

export function describeFailure(error: unknown): CallFailure {
  if (!(error instanceof EtcdError)) {
    const text = messageOf(error);
    return { text, status: text, hint: undefined, isTimeout: false, isLogin: false };
  }
  const { cause } = error;
  // An unknown outcome often has a known reason.
  if (cause instanceof EtcdError) return describeFailure(cause);
  const { code, message, outage } = error;
  if (outage !== undefined) {
    const status = statusText(GrpcStatus.DeadlineExceeded, outage.problem);
    const reason = Object.keys(advice).find((key) => outage.endpoints.some(({ kind }) => kind === key));
    const hint = adviceFor(reason ?? errorSymbolIn(outage.problem));
    return { text: deadlineText, status, hint, outage, isTimeout: true, isLogin: false };
  }
  const status = statusText(code, message);
  const isKnown = error.symbol?.startsWith('ErrGRPC') === true && !unknownToGo.has(error.symbol);
  const isTimeout = code === GrpcStatus.DeadlineExceeded;
  const text = isKnown ? message : isTimeout ? deadlineText : status;
  // The client does not know that a member has rejected a call if etcd 3.4 has not translated the error.
  const isUntranslated = error instanceof UnknownOutcomeError && code === GrpcStatus.Unknown;
  const symbol = errorSymbolIn(isUntranslated ? error.problem : message);
  return { text, status, hint: adviceFor(symbol), symbol, isTimeout, isLogin: loginErrors.has(error.symbol) };
}

const statusText = (code: number, message: string): string =>
  `rpc error: code = ${grpcStatusName(code)} desc = ${message}`;
