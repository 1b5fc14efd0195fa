import { createPublicKey, randomBytes, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { attempt, type Validity } from '@quorate/base';
import {
  type Issuer,
  isCertificate,
  issuerOf,
  normalizeCertificates,
  problemOfPair,
  readPem,
  writeCertificate,
} from '@quorate/tls/node';
import { durationOf } from '../backup/times.ts';
import { badArguments } from '../command-line/arguments.ts';
import type { FlagValues } from '../command-line/flag.ts';
import { type ClusterFolder, failure } from './cluster-folder.ts';
import { type Authority, type Port, ports } from './cluster-record.ts';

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
  return { generation, keyFile, pem: await newAuthority(folder, flags, keyFile, `Quorate ${port} CA`) };
}

/** Returns the certificate of a new CA. */
export async function newAuthority(
  folder: ClusterFolder,
  flags: FlagValues,
  keyFile: string,
  name: string,
): Promise<string> {
  const privateKey = await folder.provideKey(keyFile);
  // OpenSSL finds an issuer by its name, so no two CAs have the same name.
  const subject = { commonName: `${name} ${randomBytes(4).toString('hex')}` };
  const period = periodFromNow(validityFlag(flags, 'ca-validity'));
  const fields = {
    ...period,
    subject,
    publicKey: createPublicKey(privateKey),
    hosts: [],
    isAuthority: true,
    usages: [],
  };
  return writeCertificate(fields, { name: subject, privateKey });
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
  const [, ...others] = readPem(content).blocks.filter(isCertificate);
  const issuers = others.flatMap(({ bytes }) => attempt(() => new X509Certificate(bytes).toString()) ?? []);
  return { pem: certificate.toString(), keyFile: resolve(keyFile), issuers };
}

export function requireSeparate(client: readonly Authority[], peer: readonly Authority[]): void {
  if (client.some((a) => peer.some((b) => haveSameKey(a, b))))
    throw badArguments('clients and peers need different CAs, or a client could act as a member');
  if (client.some((a) => peer.some((b) => isBelow(a, b))))
    throw badArguments('the client CA is below the peer CA, so a client could act as a member. Use another peer CA');
}

/** Tells whether `upper` has signed the CA, or one of its known issuers. */
function isBelow({ pem, issuers = [] }: Authority, upper: Authority): boolean {
  const { publicKey } = new X509Certificate(upper.pem);
  const path = [new X509Certificate(pem)];
  const others = new Set(issuers.map((each) => new X509Certificate(each)));
  for (const child of path) {
    if (child.verify(publicKey)) return true;
    for (const other of others) if (child.verify(other.publicKey) && others.delete(other)) path.push(other);
  }
  return false;
}

/** Returns what the holders of other certificates from the user's own CAs can do. */
export function ownAuthorityWarnings(flags: FlagValues): string[] {
  const warnings = {
    client: 'Whoever gets the common name root from your client CA is an administrator.',
    peer: 'Whoever gets a certificate from your peer CA, or from a CA below it, can act as a member.',
  };
  return ports.filter((port) => flags.isSet(`${port}-ca-cert`)).map((port) => warnings[port]);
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
