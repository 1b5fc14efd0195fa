import { generateKeyPair } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import type { Logger } from '@quorate/base';
import { checkWritableFolder } from '@quorate/base/node';
import type { TlsSettings } from '../tls-settings.ts';
import { writeCertificate } from './certificate-writer.ts';
import { tlsConfigError } from './problems.ts';

export interface SelfSignedFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

export interface SelfSignedOptions {
  readonly folder: string;
  /** The host names and addresses for which the certificate is valid. */
  readonly hosts: readonly string[];
  readonly validityYears: number;
  /** Missing files are not created, and the result then has empty paths. */
  readonly dryRun?: boolean;
}

const yearMs = 365 * 86_400_000;
const folderMode = 0o700;
const keyMode = 0o600;

/**
 * Creates a key and a self-signed certificate in files, like etcd. If the files exist already, it uses them.
 * @throws CodedError tls/config, or the file system's errors
 */
export async function selfSignedFiles(logger: Logger, options: SelfSignedOptions): Promise<SelfSignedFiles> {
  const { folder, hosts, validityYears } = options;
  if (validityYears === 0) {
    const error = tlsConfigError('selfSignedCertValidity is invalid,it should be greater than 0');
    logger.warn('cannot generate cert', { error: error.message });
    throw error;
  }
  const files = { certFile: resolve(join(folder, 'cert.pem')), keyFile: resolve(join(folder, 'key.pem')) };
  if (existsSync(files.certFile) && existsSync(files.keyFile)) return files;
  if (options.dryRun === true) {
    checkWritableFolder(folder);
    return { certFile: '', keyFile: '' };
  }
  await mkdir(folder, { recursive: true, mode: folderMode });
  const notBefore = new Date();
  const notAfter = new Date(notBefore.getTime() + validityYears * yearMs);
  logger.warn('automatically generate certificates', {
    'certificate-validity-bound-not-after': notAfter.toISOString(),
  });
  // etcd uses P-521, with which OpenSSL needs ten times as long for a handshake.
  const { publicKey, privateKey } = await promisify(generateKeyPair)('ec', { namedCurve: 'P-256' });
  const subject = { organization: 'etcd' };
  const certificate = writeCertificate(
    { subject, publicKey, notBefore, notAfter, hosts, isAuthority: true, usages: ['server'] },
    { name: subject, privateKey },
  );
  await writeFile(files.certFile, certificate);
  logger.info('created cert file', { path: files.certFile });
  await writeFile(files.keyFile, privateKey.export({ type: 'sec1', format: 'pem' }), { mode: keyMode });
  logger.info('created key file', { path: files.keyFile });
  return files;
}

/**
 * Returns the settings with a self-signed certificate, which no client verifies.
 * @throws CodedError tls/config, or the file system's errors
 */
export async function withSelfSigned(
  logger: Logger,
  settings: TlsSettings,
  options: SelfSignedOptions,
): Promise<TlsSettings> {
  const files = await selfSignedFiles(logger, options);
  return { ...settings, ...files, clientCertFile: '', clientKeyFile: '', autoTls: true };
}
