import type { TlsSettings, TlsVersion } from '@quorate/tls';
import type { SettingReader } from './setting-reader.ts';

/** Returns the TLS settings of the listeners for clients. */
export function readClientTls(read: SettingReader): TlsSettings {
  return {
    ...readVersions(read),
    certFile: read.text('cert-file'),
    keyFile: read.text('key-file'),
    clientCertFile: read.text('client-cert-file'),
    clientKeyFile: read.text('client-key-file'),
    trustedCaFile: read.text('trusted-ca-file'),
    clientCertAuth: read.bool('client-cert-auth'),
    crlFile: read.text('client-crl-file'),
    allowedCommonNames: read.list('client-cert-allowed-cn'),
    allowedHostnames: read.list('client-cert-allowed-hostname'),
    serverName: '',
    // Clients may connect from any address.
    skipClientSanVerification: true,
    autoTls: read.bool('auto-tls'),
  };
}

/** Returns the TLS settings of connections between members. */
export function readPeerTls(read: SettingReader): TlsSettings {
  return {
    ...readVersions(read),
    certFile: read.text('peer-cert-file'),
    keyFile: read.text('peer-key-file'),
    clientCertFile: read.text('peer-client-cert-file'),
    clientKeyFile: read.text('peer-client-key-file'),
    trustedCaFile: read.text('peer-trusted-ca-file'),
    clientCertAuth: read.bool('peer-client-cert-auth'),
    crlFile: read.text('peer-crl-file'),
    allowedCommonNames: read.list('peer-cert-allowed-cn'),
    allowedHostnames: read.list('peer-cert-allowed-hostname'),
    serverName: '',
    skipClientSanVerification: read.bool('peer-skip-client-san-verification'),
    autoTls: read.bool('peer-auto-tls'),
  };
}

function readVersions(read: SettingReader): Pick<TlsSettings, 'cipherSuites' | 'minVersion' | 'maxVersion'> {
  return {
    cipherSuites: read.list('cipher-suites'),
    minVersion: (read.text('tls-min-version') || 'TLS1.2') as TlsVersion,
    maxVersion: read.text('tls-max-version') as TlsVersion | '',
  };
}
