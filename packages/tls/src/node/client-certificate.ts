import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { canonicalAddress } from '@quorate/text-formats';
import type { CertificateOwner } from '../certificate-owner.ts';
import type { TlsSettings } from '../tls-settings.ts';
import { ParsedCertificate } from './parsed-certificate.ts';

/** Resolves names and addresses. In production this is a `NameResolver`. */
export interface Resolver {
  /** Returns the addresses of a name. */
  forward(name: string): Promise<readonly string[]>;
  /** Returns the names of an address. */
  reverse(address: string): Promise<readonly string[]>;
}

export const notAllowedText = 'client certificate authentication failed';

type Allowed = Pick<TlsSettings, 'allowedCommonNames' | 'allowedHostnames'>;

type NamedCertificate = Pick<X509Certificate, 'subjectAltName'>;

/** Returns true if the certificate is valid for this host name or address. The common name does not count, as in Go. */
export function isValidFor(certificate: NamedCertificate, host: string): boolean {
  const { addresses, names } = alternativeNames(certificate);
  return isIP(host) === 0 ? names.some((name) => isNameOf(name, host)) : addresses.includes(canonicalAddress(host));
}

/**
 * Returns true if the name in a certificate matches the host, by Go's rules: `*` stands for exactly the first label,
 * and another label must follow. OpenSSL refuses a name such as `*.etcd`, which certificates for the short names of
 * Kubernetes have.
 */
function isNameOf(name: string, host: string): boolean {
  const labels = name.toLowerCase().split('.');
  const parts = host.toLowerCase().replace(/\.$/, '').split('.');
  if (parts.includes('')) return false;
  if (name.toLowerCase() === host.toLowerCase()) return true;
  if (labels.length !== parts.length) return false;
  return labels.every((label, i) => label === parts[i] || (i === 0 && label === '*' && labels.length > 1));
}

/** Returns true if the lists of allowed names are empty or contain a name of the certificate. */
export function isAllowed({ allowedCommonNames, allowedHostnames }: Allowed, certificate: X509Certificate): boolean {
  if (allowedCommonNames.length > 0) return allowedCommonNames.includes(commonNameOf(certificate));
  return allowedHostnames.length === 0 || allowedHostnames.some((host) => isValidFor(certificate, host));
}

/** Returns the common name of the subject, or the last one if there are several. */
export function commonNameOf(certificate: X509Certificate): string {
  // The text form of the subject escapes special characters.
  const { subject } = certificate.toLegacyObject();
  return [subject?.CN].flat().at(-1) ?? '';
}

export function ownerOf(certificate: X509Certificate): CertificateOwner {
  const { addresses, names } = alternativeNames(certificate);
  return {
    commonName: commonNameOf(certificate),
    hosts: [...names, ...addresses],
    mayServe: new ParsedCertificate(certificate).allows('server'),
    isValidFor: (host) => isValidFor(certificate, host),
  };
}

/** Returns the certificate of the client, and then the other certificates that the client has sent. */
export function peerCertificateChain(socket: TLSSocket): X509Certificate[] {
  const chain: X509Certificate[] = [];
  // Despite its name, `issuerCertificate` is the next certificate of the handshake.
  let certificate = socket.getPeerX509Certificate();
  while (certificate !== undefined) {
    chain.push(certificate);
    certificate = certificate.issuerCertificate;
  }
  return chain;
}

/** The DNS names and the addresses for which a certificate is valid. */
export interface AlternativeNames {
  readonly addresses: readonly string[];
  readonly names: readonly string[];
}

/** Node quotes names with special characters, so that one name cannot look like two. */
export function alternativeNames(certificate: NamedCertificate): AlternativeNames {
  // The value is undefined without the extension, although the types do not say so.
  const text: string = certificate.subjectAltName ?? '';
  const [addresses, names]: [string[], string[]] = [[], []];
  for (const [, kind, raw = ''] of text.matchAll(/(DNS|IP Address|[^:,]+):("(?:[^"\\]|\\.)*"|[^,]*)(?:, |$)/g)) {
    const value = raw.startsWith('"') ? String(JSON.parse(raw)) : raw;
    if (kind === 'DNS') names.push(value);
    else if (kind === 'IP Address') addresses.push(canonicalAddress(value));
  }
  return { addresses, names };
}

/**
 * Checks that a client certificate matches the address of the client. One of the addresses in the certificate must be
 * equal, or one of its names must belong to the address by reverse or forward lookup. A certificate without addresses
 * and names passes.
 * @returns the error text if it does not match
 */
export async function addressProblem(
  certificate: X509Certificate,
  remoteAddress: string,
  resolver: Resolver,
): Promise<string | undefined> {
  const { addresses, names } = alternativeNames(certificate);
  if (addresses.length === 0 && names.length === 0) return undefined;
  const remote = canonicalAddress(remoteAddress);
  if (addresses.length > 0 && isValidFor(certificate, remote)) return undefined;
  if (names.length === 0) return `x509: certificate is valid for ${addresses.join(', ')}, not ${remote}`;
  const isListed = (name: string) => names.some((listed) => matchesName(name.replace(/\.$/, ''), listed));
  // The lookups run side by side, so that a name that hangs does not delay a name that matches.
  const checks = [
    resolver.reverse(remote).then((found) => found.some(isListed)),
    ...names
      .filter((name) => !name.startsWith('*.'))
      .map(async (name) => (await resolver.forward(name)).includes(remote)),
  ];
  const matches = checks.map(async (check) => (await check) || Promise.reject());
  if (await Promise.any(matches).catch(() => false)) return undefined;
  return `tls: "${remote}" does not match any of DNSNames [${names.map((name) => JSON.stringify(name)).join(' ')}]`;
}

/** Here a wildcard matches any number of labels, as in etcd. */
function matchesName(name: string, certificateName: string): boolean {
  return certificateName.startsWith('*.') ? name.endsWith(certificateName.slice(1)) : name === certificateName;
}
