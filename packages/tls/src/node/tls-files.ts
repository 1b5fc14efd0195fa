import { X509Certificate } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import type { TlsSettings } from '../tls-settings.ts';
import { type PemFile, problemOfPair, readPemFile } from './pem-problems.ts';
import { problemText, tlsConfigError } from './problems.ts';
import { allowWeakOwnCertificate } from './security-level.ts';
import { readSystemAuthorities } from './system-authorities.ts';
import { Trust } from './trust.ts';

/** The contents of the TLS files after one reading. */
export interface TlsContents {
  /** The options of a server; undefined without a certificate. */
  readonly server: SecureContextOptions | undefined;
  /** The context for outgoing connections. */
  readonly client: SecureContext;
  readonly trust: Trust;
  /** The files with the certificates that this process sends to others. */
  readonly certificates: readonly PemFile[];
}

export type TlsPaths = Pick<TlsSettings, 'certFile' | 'keyFile' | 'clientCertFile' | 'clientKeyFile' | 'trustedCaFile'>;

/** Returns a text that changes when one of the files changes. It does not read their contents. */
export async function versionOfFiles(paths: readonly string[]): Promise<string> {
  const stamps = paths.map(async (path) => {
    try {
      const { ino, size, mtimeNs, ctimeNs } = await stat(path, { bigint: true });
      return `${ino}/${size}/${mtimeNs}/${ctimeNs}`;
    } catch (error) {
      return String((error as NodeJS.ErrnoException).code);
    }
  });
  return (await Promise.all(stamps)).join(' ');
}

/**
 * Reads certificates, keys and authorities, and checks that they match.
 * @param verifies whether certificates of others are verified, which requires authorities
 * @throws CodedError tls/config that names the file
 */
export async function readTlsContents(
  paths: TlsPaths,
  common: SecureContextOptions,
  verifies: boolean,
): Promise<TlsContents> {
  const trust = new Trust(verifies ? await readAuthorities(paths.trustedCaFile) : undefined);
  const pair = await readPair(paths.certFile, paths.keyFile);
  const clientPair = paths.clientCertFile === '' ? pair : await readPair(paths.clientCertFile, paths.clientKeyFile);
  const server = pair && withPair({ ...common, ...trust.contextOptions('client') }, pair);
  const dialing = { ...common, ...trust.contextOptions('server') };
  const client = clientPair === undefined ? dialing : withPair(dialing, clientPair);
  const files = [pair, clientPair].flatMap((each) => (each === undefined ? [] : [each.certificate]));
  return { server, client: secureContext(client), trust, certificates: [...new Set(files)] };
}

interface KeyPair {
  readonly certificate: PemFile;
  readonly key: PemFile;
}

/** @throws CodedError tls/config */
function withPair(options: SecureContextOptions, { certificate, key }: KeyPair): SecureContextOptions {
  try {
    return allowWeakOwnCertificate({ ...options, cert: certificate.content, key: key.content });
  } catch (error) {
    throw tlsConfigError(problemOfPair(certificate, key) ?? problemText(error));
  }
}

/** @throws CodedError tls/config */
function secureContext(options: SecureContextOptions): SecureContext {
  try {
    return createSecureContext(options);
  } catch (error) {
    throw tlsConfigError(problemText(error));
  }
}

async function readPair(cert: string, key: string): Promise<KeyPair | undefined> {
  return cert === '' ? undefined : { certificate: await readPemFile(cert), key: await readPemFile(key) };
}

/**
 * OpenSSL ignores invalid certificates, so a truncated file would mean that no client is trusted. Therefore each
 * certificate is checked here.
 */
async function readAuthorities(path: string): Promise<Buffer | undefined> {
  if (path === '') return readSystemAuthorities();
  const { content } = await readPemFile(path);
  const certificates = content.toString('latin1').match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g);
  if (certificates === null) throw tlsConfigError(`no certificate in ${path}`);
  for (const [i, certificate] of certificates.entries()) {
    try {
      new X509Certificate(certificate);
    } catch {
      throw tlsConfigError(`certificate ${i + 1} of ${certificates.length} in ${path} is damaged`);
    }
  }
  return content;
}
