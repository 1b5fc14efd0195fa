/**
 * The TLS settings of a member for its clients or for its peers. The settings apply to incoming and outgoing
 * connections. A path is empty if there is no file.
 */
export interface TlsSettings {
  /** The certificate of the member, in PEM. */
  readonly certFile: string;
  readonly keyFile: string;
  /** The certificate for outgoing connections, if that certificate differs from `certFile`. */
  readonly clientCertFile: string;
  readonly clientKeyFile: string;
  /**
   * The trusted authorities, in PEM. If this path is set, clients must send a certificate. If the path is empty, the
   * system's authorities verify servers, and no other setting may restrict the clients.
   */
  readonly trustedCaFile: string;
  readonly clientCertAuth: boolean;
  /** A certificate revocation list, in DER. */
  readonly crlFile: string;
  /** If this list is not empty, the certificate of the other end must have one of these common names. */
  readonly allowedCommonNames: readonly string[];
  /** If this list is not empty, the certificate of the other end must be valid for one of these names or addresses. */
  readonly allowedHostnames: readonly string[];
  /** The name that the certificates of other members must have, if that name is not the host of their URLs. */
  readonly serverName: string;
  /**
   * Disables the comparison of a client certificate with the address of the client. The member makes this comparison
   * only for connections from peers.
   */
  readonly skipClientSanVerification: boolean;
  /** Uses a self-signed certificate, which the other members do not verify. */
  readonly autoTls: boolean;
  /** The cipher suites, named as in Go's package `crypto/tls`. */
  readonly cipherSuites: readonly string[];
  readonly minVersion: TlsVersion;
  /** The highest version; empty means no limit. */
  readonly maxVersion: TlsVersion | '';
}

export type TlsVersion = 'TLS1.2' | 'TLS1.3';

/** The settings of a listener or a client without TLS. */
export const noTls: TlsSettings = {
  certFile: '',
  keyFile: '',
  clientCertFile: '',
  clientKeyFile: '',
  trustedCaFile: '',
  clientCertAuth: false,
  crlFile: '',
  allowedCommonNames: [],
  allowedHostnames: [],
  serverName: '',
  skipClientSanVerification: false,
  autoTls: false,
  cipherSuites: [],
  minVersion: 'TLS1.2',
  maxVersion: '',
};

const versions: readonly string[] = ['TLS1.2', 'TLS1.3'];

/**
 * Returns etcd's error text if the versions are invalid. As in etcd, all other settings are checked when they are used.
 */
export function problemWithVersions({ minVersion, maxVersion, cipherSuites }: TlsSettings): string | undefined {
  const unknown = [minVersion, maxVersion].find((version) => version !== '' && !versions.includes(version));
  if (unknown !== undefined) return `unexpected TLS version "${unknown}" (must be one of: TLS1.2, TLS1.3)`;
  if (maxVersion !== '' && minVersion > maxVersion) {
    return `min version (${minVersion}) is greater than max version (${maxVersion})`;
  }
  if (minVersion === 'TLS1.3' && cipherSuites.length > 0) {
    return 'cipher suites cannot be configured when only TLS1.3 is enabled';
  }
  return undefined;
}
