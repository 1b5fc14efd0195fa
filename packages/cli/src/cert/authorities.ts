import { createPublicKey, randomBytes, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { Validity } from '@quorate/base';
import { type Issuer, issuerOf, normalizeCertificates, problemOfPair, writeCertificate } from '@quorate/tls/node';
import { durationOf } from '../backup/times.ts';
import type { FlagValues } from '../command-line/flag.ts';
import { badArguments } from '../ctl/arguments.ts';
import { type ClusterFolder, failure } from './cluster-folder.ts';
import type { Authority, Port } from './cluster-record.ts';

export const clockSkewMs = 3_600_000;
const validityMsMin = 10_000;
const validityMsMax = 36_500 * 86_400_000;

export function validityFlag(flags: FlagValues, name: string): number {
  const ms = durationOf(flags, name);
  if (ms < validityMsMin || ms > validityMsMax) throw badArguments(`--${name} must be from 10s to 36500d`);
  return ms;
}

/** A certificate begins in the past, because the clock of another machine may be behind. */
export function periodFromNow(validityMs: number): { readonly notBefore: Date; readonly notAfter: Date } {
  const nowMs = Date.now();
  return {
    notBefore: new Date(nowMs - Math.min(clockSkewMs, validityMs / 10)),
    notAfter: new Date(nowMs + validityMs),
  };
}

export function validityOf(certificate: string | Buffer): Validity {
  const { validFrom, validTo } = new X509Certificate(certificate);
  return { notBeforeMs: Date.parse(validFrom), notAfterMs: Date.parse(validTo) };
}

export const timeText = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+/, '');

export const haveSameKey = (a: { readonly pem: string }, b: { readonly pem: string }): boolean =>
  new X509Certificate(a.pem).publicKey.equals(new X509Certificate(b.pem).publicKey);

/** Returns the CA that the flags name for a port, or a new CA. */
export async function provideAuthority(
  folder: ClusterFolder,
  flags: FlagValues,
  port: Port,
  generation: number,
): Promise<Authority> {
  const brought = await broughtAuthority(flags, port);
  if (brought !== undefined) return { generation, ...brought };
  const keyFile = `ca/${port}-${generation}.key`;
  const privateKey = await folder.provideKey(keyFile);
  // OpenSSL finds an issuer by its name, so no two CAs have the same name.
  const subject = { commonName: `Quorate ${port} CA ${randomBytes(4).toString('hex')}` };
  const period = periodFromNow(validityFlag(flags, 'ca-validity'));
  const fields = {
    ...period,
    subject,
    publicKey: createPublicKey(privateKey),
    hosts: [],
    isAuthority: true,
    usages: [],
  };
  return { generation, keyFile, pem: writeCertificate(fields, { name: subject, privateKey }) };
}

/** Only the first certificate of the file is trusted. Its issuers would admit the certificates of other CAs too. */
export async function broughtAuthority(
  flags: FlagValues,
  port: Port,
): Promise<Omit<Authority, 'generation'> | undefined> {
  const [certFile, keyFile] = [flags.text(`${port}-ca-cert`), flags.text(`${port}-ca-key`)];
  if (certFile === '' && keyFile === '') return undefined;
  if (certFile === '' || keyFile === '') throw badArguments(`give both --${port}-ca-cert and --${port}-ca-key`);
  const content = await readFile(certFile);
  const problem = problemOfPair({ path: certFile, content }, { path: keyFile, content: await readFile(keyFile) });
  if (problem !== undefined) throw badArguments(problem);
  const certificate = new X509Certificate(normalizeCertificates(content));
  if (!certificate.ca) throw badArguments(`${certFile} is not the certificate of a CA that may sign certificates`);
  const { asymmetricKeyType: type = '' } = certificate.publicKey;
  if (!['ec', 'rsa', 'ed25519'].includes(type)) throw badArguments(`${keyFile} is not an EC, RSA or Ed25519 key`);
  return { pem: certificate.toString(), keyFile: resolve(keyFile) };
}

export function requireSeparate(client: readonly Authority[], peer: readonly Authority[]): void {
  if (client.some((a) => peer.some((b) => haveSameKey(a, b))))
    throw badArguments('clients and peers need different CAs, or a client could act as a member');
}

export async function openIssuer(folder: ClusterFolder, { pem, keyFile }: Authority): Promise<Issuer> {
  const key = await folder.readKey(keyFile);
  const certificate = new X509Certificate(pem);
  if (key !== undefined && certificate.checkPrivateKey(key)) return issuerOf(certificate.raw, key);
  const problem = key === undefined ? 'is missing' : 'has been replaced';
  throw failure(`the CA key ${folder.path(keyFile)} ${problem}. Restore it, or run "quorate cert replace-ca start"`);
}

export const hasKey = (folder: ClusterFolder, authority: Authority): Promise<boolean> =>
  openIssuer(folder, authority).then(
    () => true,
    () => false,
  );
