import { X509Certificate } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import { attempt } from '@quorate/base';
import type { TlsSettings } from '../tls-settings.ts';
import { isCertificate, keyPairOptions, readPem } from './pem.ts';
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
  /** Is undefined if the authorities of the system are trusted, or if no certificate is verified. */
  readonly caFile: PemFile | undefined;
  /** The first lines of the ignored PEM blocks, by the path of their file. */
  readonly ignoredLines: ReadonlyMap<string, readonly number[]>;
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
  const caFile = verifies && paths.trustedCaFile !== '' ? await readPemFile(paths.trustedCaFile) : undefined;
  if (caFile !== undefined) checkAuthorities(caFile);
  const trust = new Trust(verifies ? (caFile?.content ?? (await readSystemAuthorities())) : undefined);
  const pair = await readPair(paths.certFile, paths.keyFile);
  const clientPair = paths.clientCertFile === '' ? pair : await readPair(paths.clientCertFile, paths.clientKeyFile);
  const server = pair && withPair({ ...common, ...trust.contextOptions('client') }, pair);
  const dialing = { ...common, ...trust.contextOptions('server') };
  const client = clientPair === undefined ? dialing : withPair(dialing, clientPair);
  const pairs = [...new Set([pair, clientPair])].filter((each) => each !== undefined);
  const certificates = pairs.map(({ certificate }) => certificate);
  const ignoredLines = ignoredLinesOf([...certificates, ...pairs.map(({ key }) => key)], caFile);
  return { server, client: secureContext(client), trust, certificates, caFile, ignoredLines };
}

/** A certificate and its key may share a file, so another kind of block counts as ignored only in a CA file. */
function ignoredLinesOf(ownFiles: readonly PemFile[], caFile: PemFile | undefined): Map<string, number[]> {
  const found = new Map<string, number[]>();
  for (const file of caFile === undefined ? ownFiles : [...ownFiles, caFile]) {
    const { blocks, ignoredLines } = readPem(file.content);
    const isOnlyCaFile = !ownFiles.some(({ path }) => path === file.path);
    const foreign = isOnlyCaFile ? blocks.filter((block) => !isCertificate(block)) : [];
    const lines = [...ignoredLines, ...foreign.map(({ line }) => line)].sort((a, b) => a - b);
    if (lines.length > 0) found.set(file.path, lines);
  }
  return found;
}

interface KeyPair {
  readonly certificate: PemFile;
  readonly key: PemFile;
}

/** @throws CodedError tls/config */
function withPair(options: SecureContextOptions, { certificate, key }: KeyPair): SecureContextOptions {
  try {
    return allowWeakOwnCertificate({ ...options, ...keyPairOptions(certificate.content, key.content) });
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
function checkAuthorities({ path, content }: PemFile): void {
  const certificates = readPem(content).blocks.filter(isCertificate);
  if (certificates.length === 0) throw tlsConfigError(`no certificate in ${path}`);
  const damaged = certificates.findIndex(({ bytes }) => attempt(() => new X509Certificate(bytes)) === undefined);
  if (damaged >= 0) throw tlsConfigError(`certificate ${damaged + 1} of ${certificates.length} in ${path} is damaged`);
}
