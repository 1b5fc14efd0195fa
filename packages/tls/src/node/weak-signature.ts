import type { X509Certificate } from 'node:crypto';
import { createSecureContext, DEFAULT_CIPHERS, type SecureContextOptions } from 'node:tls';
import { objectId, readValue, tags } from './der.ts';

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
 * the same, and `weakSignature` checks the certificates of others.
 * @throws OpenSSL's error if the options are invalid at every level
 */
export function allowWeakOwnCertificate(options: SecureContextOptions): SecureContextOptions {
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

/** The signature algorithms that Go never accepts, with Go's names. */
const weakAlgorithms: ReadonlyMap<string, string> = new Map(
  [
    ['1.2.840.113549.1.1.4', 'MD5-RSA'],
    ['1.2.840.113549.1.1.5', 'SHA1-RSA'],
    ['1.3.14.3.2.29', 'SHA1-RSA'],
    ['1.2.840.10045.4.1', 'ECDSA-SHA1'],
  ].map(([id = '', name = '']) => [objectId(id).toString('hex'), name]),
);

/**
 * Returns the reason to reject the certificates of a client or server if one of their signatures uses an insecure hash.
 *
 *     Certificate { tbsCertificate { … }, signatureAlgorithm { id, … }, signature }
 */
export function weakSignature(chain: readonly X509Certificate[]): string | undefined {
  for (const { raw, subject, issuer } of chain) {
    // A self-signed certificate is trusted by its key, so its signature does not matter.
    if (subject === issuer) continue;
    const certificate = readValue(raw, 0, raw.length);
    const body = certificate && readValue(raw, certificate.start, certificate.end);
    const algorithm = body && certificate && readValue(raw, body.end, certificate.end);
    const id = algorithm && readValue(raw, algorithm.start, algorithm.end);
    if (algorithm === undefined || id?.tag !== tags.objectId) return 'x509: malformed certificate';
    const name = weakAlgorithms.get(raw.toString('hex', algorithm.start, id.end));
    if (name !== undefined) return `x509: cannot verify signature: insecure algorithm ${name}`;
  }
  return undefined;
}
