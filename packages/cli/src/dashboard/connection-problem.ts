import { adviceFor, connectionReasonOf } from '@quorate/base';

const remedyOf = (error: Error): string | undefined => adviceFor(`dashboard/${connectionReasonOf(error)}`);

export const isHandshakeFailure = (error: Error): boolean => remedyOf(error) !== undefined;

/** Describes why a request to a member has failed, with a remedy if TLS can be the cause. */
export function connectionProblem({ origin, protocol }: URL, error: NodeJS.ErrnoException): string {
  // OpenSSL surrounds its reason with numbers and the name of a source file.
  const reason = /SSL routines:[^:]*:([^:]+)/.exec(error.message)?.[1] ?? (error.message.trim() || error.code);
  if (isHandshakeFailure(error)) return `${origin}: the TLS handshake failed: ${reason}. ${remedyOf(error)}`;
  if (!/^(?:ECONNRESET|EPIPE|HPE_)/.test(error.code ?? '')) return `${origin}: ${reason}.`;
  const guess =
    protocol === 'https:'
      ? 'it may reject the client certificate (--cert, --key) or not use TLS'
      : 'it may expect TLS (https://, --cacert)';
  return `${origin}: ${reason}. If the member runs, ${guess}.`;
}
