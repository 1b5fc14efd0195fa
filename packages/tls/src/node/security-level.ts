import type { ConnectionOptions, SecureContextOptions } from 'node:tls';
import { nodeTls } from './node-tls.ts';

/**
 * Returns the options with which OpenSSL accepts RSA keys from 1024 bits on, as etcd does. That is the security level
 * 1, the default before OpenSSL 3.2. A level in the cipher list of Node.js has priority.
 */
export function securityLevelOptions(
  ciphers = nodeTls().DEFAULT_CIPHERS,
): Pick<ConnectionOptions, 'ciphers' | 'minDHSize'> {
  const [major = 0, minor = 0] = (process.versions.openssl ?? '').split('.').map(Number);
  const isDefault = major < 3 || (major === 3 && minor < 2);
  // Node.js rejects a level in a list that has only suites of TLS 1.3.
  const hasOlderSuites = ciphers.split(':').some((name) => !name.startsWith('TLS_'));
  if (isDefault || !hasOlderSuites || ciphers.includes('@SECLEVEL')) return {};
  // The lower level is meant for certificates, so the key exchange keeps the limit of level 2.
  return { ciphers: `${ciphers}:@SECLEVEL=1`, minDHSize: 2048 };
}

/** OpenSSL's error codes for a certificate whose signature or issuer its security level does not allow. */
const weakCodes: ReadonlySet<unknown> = new Set(['ERR_SSL_CA_MD_TOO_WEAK', 'ERR_SSL_CA_KEY_TOO_SMALL']);

/** The signatures of handshakes that the default security level allows. */
const strongSignatures = [
  ...['ecdsa_secp256r1_sha256', 'ecdsa_secp384r1_sha384', 'ecdsa_secp521r1_sha512', 'ed25519', 'ed448'],
  ...['rsa_pss_pss_sha256', 'rsa_pss_pss_sha384', 'rsa_pss_pss_sha512'],
  ...['rsa_pss_rsae_sha256', 'rsa_pss_rsae_sha384', 'rsa_pss_rsae_sha512'],
  ...['rsa_pkcs1_sha256', 'rsa_pkcs1_sha384', 'rsa_pkcs1_sha512'],
].join(':');

/**
 * Returns options with which a member can use its own certificate even if it has a SHA-1 signature: etcd also serves
 * it, and the clients decide. Only such a certificate gets the lower security level. Cipher suites and signatures stay
 * the same, and `Trust` checks the certificates of others.
 * @throws OpenSSL's error if the options are invalid at every level
 */
export function allowWeakOwnCertificate(options: SecureContextOptions): SecureContextOptions {
  const { createSecureContext, DEFAULT_CIPHERS } = nodeTls();
  try {
    createSecureContext(options);
    return options;
  } catch (error) {
    if (!weakCodes.has((error as NodeJS.ErrnoException).code)) throw error;
  }
  const ciphers = `${options.ciphers ?? DEFAULT_CIPHERS}:@SECLEVEL=0`;
  const lowered = { ...options, ciphers, sigalgs: strongSignatures };
  createSecureContext(lowered);
  return lowered;
}
