/** The remedies for failures of TLS, by the code and the message of the error. The first match counts. */
const remedies: readonly (readonly [RegExp, string])[] = [
  [/ALTNAME_INVALID/, 'Use a name of the certificate in --endpoints.'],
  [/wrong.version.number|packet.length.too.long/i, 'The member does not seem to use TLS: try http:// in --endpoints.'],
  [
    /alert.(?:\w+.)?(?:certificate|unknown.ca|handshake.failure)/i,
    'The member wants a client certificate that it trusts: check --cert and --key.',
  ],
  [/CERT_HAS_EXPIRED|CERT_NOT_YET_VALID/, 'Check the dates of the certificate and the clock of this computer.'],
  [/SELF_SIGNED|UNABLE_TO_(?:GET|VERIFY)|CERT_SIGNATURE/, 'Name the authority of the member with --cacert.'],
  [/CERT_REJECTED/, 'Replace the certificate of the member or of its authority.'],
];

const remedyOf = ({ code, message }: NodeJS.ErrnoException): string | undefined =>
  remedies.find(([pattern]) => pattern.test(`${code} ${message}`))?.[1];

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
