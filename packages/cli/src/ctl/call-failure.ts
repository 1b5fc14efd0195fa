import { errorSymbolOf, GrpcStatus, grpcStatusName } from '@quorate/api';
import { messageOf } from '@quorate/base';
import { EtcdError } from '@quorate/client';

/** A failed call in the words of etcd's client. */
export interface CallFailure {
  /** What etcdctl prints after `Error: `. */
  readonly text: string;
  /** The status as Go's gRPC library writes it. */
  readonly status: string;
  /** Tells a person what to do. */
  readonly hint: string | undefined;
  /** No server has received the request. */
  readonly isUnreachable: boolean;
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
const noEndpoint = 'no endpoint can be reached: ';
const tooLate = /^the call was not completed within [\d.]+ ms: /;

export function describeFailure(error: unknown): CallFailure {
  if (!(error instanceof EtcdError)) {
    const text = messageOf(error);
    return { text, status: text, hint: undefined, isUnreachable: false, isTimeout: false, isLogin: false };
  }
  const { cause } = error;
  // An unknown outcome often has a known reason.
  if (cause instanceof EtcdError) return describeFailure(cause);
  const { code, message } = error;
  const isUnreachable = message.startsWith(noEndpoint);
  if (isUnreachable || tooLate.test(message)) {
    const reason = message.replace(noEndpoint, '').replace(tooLate, '');
    const status = statusText(GrpcStatus.DeadlineExceeded, reason);
    return { text: deadlineText, status, hint: hintFor(reason), isUnreachable, isTimeout: true, isLogin: false };
  }
  const status = statusText(code, message);
  const symbol = errorSymbolOf(message);
  const isKnown = symbol?.startsWith('ErrGRPC') === true && !unknownToGo.has(symbol);
  const text = isKnown ? message : code === GrpcStatus.DeadlineExceeded ? deadlineText : status;
  const isTimeout = code === GrpcStatus.DeadlineExceeded;
  return { text, status, hint: hintFor(message), isUnreachable, isTimeout, isLogin: loginErrors.has(symbol) };
}

const statusText = (code: number, message: string): string =>
  `rpc error: code = ${grpcStatusName(code)} desc = ${message}`;

export const startAdvice = 'Is the member running? Name its client address with --endpoints.';

/** Problems that people have, and what to do about them. */
const hints: readonly (readonly [RegExp, string])[] = [
  [/ECONNREFUSED/, `Nothing listens there. ${startAdvice}`],
  [/ENOTFOUND|EAI_AGAIN/, 'The name of the host is unknown. Check --endpoints.'],
  [/ETIMEDOUT|EHOSTUNREACH|ENETUNREACH/, 'The host does not respond. Check --endpoints and the firewall.'],
  [
    /wrong version number|packet length too long|ssl3_get_record/i,
    'The server expects no TLS. Use an endpoint with http://.',
  ],
  [
    /self.signed certificate|unable to (?:get|verify)|issuer/i,
    "The certificate of the server is not signed by a known authority. Name the authority's certificate with --cacert.",
  ],
  [
    /certificate has expired|not yet valid/i,
    'The certificate of the server is not valid now. Renew it, or check the clock.',
  ],
  [
    /altname|does not match certificate/i,
    'The certificate of the server is for another name. Use that name in --endpoints.',
  ],
  [
    /certificate required|bad certificate|unknown ca/i,
    'The server wants a certificate of this client: --cert and --key.',
  ],
  // The bytes "HTT" of an HTTP/1 response give this length of an HTTP/2 frame.
  [
    /frame of 4740180 bytes/,
    'This port does not serve clients. Set --endpoints to a client port of the member (usually 2379), not to its peer port (2380).',
  ],
  [
    /closed|reset|GOAWAY|SETTINGS|socket hang up|HTTP2/i,
    'If the server uses TLS, the endpoint must begin with https://. It may also want a valid --cert and --key.',
  ],
  [/user name is empty/, 'The cluster has users. Say who you are: --user NAME.'],
  [
    /permission denied/,
    'A role of the user needs a permission: role grant-permission ROLE readwrite KEY, and user grant-role USER ROLE.',
  ],
  [/database space exceeded/, 'The database has reached its quota. Run compaction and defrag, then alarm disarm.'],
  [
    /request is too large/,
    'The server has a limit, --max-request-bytes. Write the value in parts, or keep it elsewhere.',
  ],
  [/has been compacted/, 'Older revisions are gone. Leave out --rev to read the current state.'],
];

const hintFor = (problem: string): string | undefined => hints.find(([pattern]) => pattern.test(problem))?.[1];
