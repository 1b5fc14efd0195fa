import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { attempt, reasonOf } from '@quorate/base';
import { rsaBitsMin } from './certificate-algorithms.ts';
import { normalizeCertificates, normalizeKey } from './pem.ts';
import { problemText, tlsConfigError } from './problems.ts';

export interface PemFile {
  readonly path: string;
  readonly content: Buffer;
}

/**
 * Reads a file.
 * @throws CodedError tls/config with the name of the file
 */
export async function readPemFile(path: string): Promise<PemFile> {
  try {
    return { path, content: await readFile(path) };
  } catch (error) {
    throw tlsConfigError(problemText(Object.assign(error as Error, { path })), reasonOf(error));
  }
}

/**
 * Returns the reason why OpenSSL rejects a certificate and its key. OpenSSL's own text names neither the file nor the
 * solution. The returned text starts with etcd's error text, because operators search for that text.
 * @returns undefined if the files are valid
 */
export function problemOfPair(certificateFile: PemFile, keyFile: PemFile): string | undefined {
  const certificate = { ...certificateFile, content: normalizeCertificates(certificateFile.content) };
  const key = { ...keyFile, content: normalizeKey(keyFile.content) };
  return certificateProblem(certificate) ?? keyProblem(key) ?? mismatch(certificate, key) ?? shortKey(key);
}

/** Returns the problem of the first certificate in a file, which is the one that the server sends. */
function certificateProblem(file: PemFile): string | undefined {
  const text = file.content.toString('latin1');
  const none = 'tls: failed to find any PEM data in certificate input';
  const name = '-----BEGIN (?:X509 |TRUSTED )?CERTIFICATE-----';
  if (!new RegExp(name).test(text)) {
    if (/PRIVATE KEY-----/.test(text)) {
      return `tls: failed to find certificate PEM data in certificate input, but did find a private key: ${file.path} must hold the certificate`;
    }
    return `${none}: ${file.path} ${formProblem(file, 'x509')}`;
  }
  if (attempt(() => new X509Certificate(file.content))) return undefined;
  return `${none}: the certificate in ${file.path} is cut or damaged`;
}

function keyProblem(file: PemFile): string | undefined {
  const text = file.content.toString('latin1');
  if (/ENCRYPTED/.test(text)) {
    const instruction = `write it without one by: openssl pkey -in ${file.path} -out NEW_FILE`;
    return `tls: failed to parse private key: ${file.path} is encrypted with a passphrase; ${instruction}`;
  }
  if (!/PRIVATE KEY-----/.test(text)) {
    const problem = /CERTIFICATE-----/.test(text)
      ? 'holds a certificate instead of a private key'
      : formProblem(file, 'pkey');
    return `tls: failed to find any PEM data in key input: ${file.path} ${problem}`;
  }
  if (attempt(() => createPrivateKey(file.content))) return undefined;
  return `tls: failed to parse private key: the key in ${file.path} is cut or damaged`;
}

/** Describes a file without the right PEM block. DER starts with the tag of a sequence. */
function formProblem({ path, content }: PemFile, command: 'x509' | 'pkey'): string {
  if (content.length === 0) return 'is empty';
  if (content[0] === 0x30)
    return `is in DER form; convert it by: openssl ${command} -inform der -in ${path} -out NEW_FILE`;
  return `holds no ${command === 'x509' ? 'certificate' : 'private key'}`;
}

function mismatch(certificate: PemFile, key: PemFile): string | undefined {
  if (new X509Certificate(certificate.content).checkPrivateKey(createPrivateKey(key.content))) return undefined;
  return `tls: private key does not match public key: ${key.path} is not the key of the certificate in ${certificate.path}`;
}

function shortKey({ path, content }: PemFile): string | undefined {
  const bits = createPrivateKey(content).asymmetricKeyDetails?.modulusLength;
  if (bits === undefined || bits >= rsaBitsMin) return undefined;
  return `tls: the RSA key in ${path} has ${bits} bits, and at least ${rsaBitsMin} are needed`;
}

/**
 * Returns the reason why clients currently reject the first certificate of a file, or undefined if it is valid. The
 * server uses it anyway, as in etcd.
 */
export function expiryProblem({ path, content }: PemFile, nowMs: number): string | undefined {
  const { validFrom, validTo } = new X509Certificate(normalizeCertificates(content));
  if (nowMs > Date.parse(validTo)) return `the certificate in ${path} expired on ${validTo}`;
  return nowMs < Date.parse(validFrom) ? `the certificate in ${path} is not valid before ${validFrom}` : undefined;
}
