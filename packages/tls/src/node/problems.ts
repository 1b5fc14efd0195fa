import { CodedError, type Reason } from '@quorate/base';

/** The TLS configuration cannot be used. The message has etcd's text. */
export type TlsConfigError = CodedError<'tls/config'>;

export function tlsConfigError(message: string, reason?: Reason): TlsConfigError {
  return new CodedError('tls/config', message, { reason });
}

/** @internal Returns an error if only one of the two paths is given. */
export function halfPairError(cert: string, key: string): TlsConfigError | undefined {
  if ((cert === '') === (key === '')) return undefined;
  return tlsConfigError(`KeyFile and CertFile must both be present[key: ${key}, cert: ${cert}]`, 'tls/half-pair');
}

/** The error codes of Node and OpenSSL with the texts that operators of etcd search for. */
const texts: Readonly<Record<string, string>> = {
  ERR_OSSL_X509_KEY_VALUES_MISMATCH: 'tls: private key does not match public key',
  ERR_OSSL_PEM_NO_START_LINE: 'tls: failed to find any PEM data in certificate input',
  ERR_OSSL_UNSUPPORTED: 'tls: failed to parse private key',
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: "tls: client didn't provide a certificate",
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'tls: client offered only unsupported versions',
  ERR_SSL_NO_SHARED_CIPHER: 'tls: no cipher suite supported by both client and server',
  ERR_SSL_HTTP_REQUEST: 'tls: first record does not look like a TLS handshake',
  ERR_SSL_WRONG_VERSION_NUMBER: 'tls: first record does not look like a TLS handshake',
  ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE: 'remote error: tls: bad certificate',
  'ERR_SSL_SSL/TLS_ALERT_BAD_CERTIFICATE': 'remote error: tls: bad certificate',
  ERR_SSL_TLSV1_ALERT_UNKNOWN_CA: 'remote error: tls: unknown certificate authority',
  ERR_TLS_HANDSHAKE_TIMEOUT: 'i/o timeout',
  ECONNRESET: 'EOF',
  CERT_HAS_EXPIRED: 'tls: failed to verify certificate: x509: certificate has expired or is not yet valid',
  CERT_NOT_YET_VALID: 'tls: failed to verify certificate: x509: certificate has expired or is not yet valid',
  INVALID_PURPOSE: 'tls: failed to verify certificate: x509: certificate specifies an incompatible key usage',
  PATH_LENGTH_EXCEEDED: 'tls: failed to verify certificate: x509: too many intermediates for path length constraint',
  // Node.js has no codes for the newer checks of OpenSSL, such as that of the security level.
  UNSPECIFIED: 'tls: failed to verify certificate: x509: insecure algorithm, short key or violated constraint',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'tls: failed to verify certificate: x509: certificate signed by unknown authority',
  SELF_SIGNED_CERT_IN_CHAIN: 'tls: failed to verify certificate: x509: certificate signed by unknown authority',
  UNABLE_TO_GET_ISSUER_CERT: 'tls: failed to verify certificate: x509: certificate signed by unknown authority',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'tls: failed to verify certificate: x509: certificate signed by unknown authority',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'tls: failed to verify certificate: x509: certificate signed by unknown authority',
};

/** The errors of the file system with Go's texts. */
const fileProblems: Readonly<Record<string, string>> = {
  ENOENT: 'no such file or directory',
  EACCES: 'permission denied',
  EISDIR: 'is a directory',
  ENOTDIR: 'not a directory',
};

/** Returns etcd's text for an error of a file, of OpenSSL or of a handshake. */
export function problemText(error: unknown): string {
  const { code = '', path, message } = error as NodeJS.ErrnoException;
  const fileProblem = fileProblems[code];
  if (fileProblem !== undefined && path !== undefined) {
    return `${code === 'EISDIR' ? 'read' : 'open'} ${path}: ${fileProblem}`;
  }
  // A failed verification has only a code.
  return texts[code] ?? message ?? `tls: failed to verify certificate: ${code}`;
}
