import type { X509Certificate } from 'node:crypto';
import { attempt, expiryWarningMs, type Validity } from '@quorate/base';
import { extensionIds, ParsedCertificate } from './parsed-certificate.ts';
import { isCertificate, readPem } from './pem.ts';
import type { PemFile } from './pem-problems.ts';
import { RecentClients } from './recent-clients.ts';
import type { TlsContents } from './tls-files.ts';

export interface CertificateDescription extends Validity {
  readonly subject: string;
}

export interface InventoryEntry extends CertificateDescription {
  /**
   * - `own`: the process sends the certificate to others. It may be an intermediate.
   * - `authority`: the certificate is in the CA file, and connections fail when it expires.
   * - `unused-authority`: nothing is known to depend on this certificate of the CA file, and another one lasts longer.
   * - `user`: a client has connected with the certificate although it expires soon. Its `file` is empty.
   */
  readonly kind: 'own' | 'authority' | 'unused-authority' | 'user';
  readonly file: string;
}

type Chain = readonly ParsedCertificate[];

const expiredUserMs = 86_400_000;

export function describeCertificate({ subject = '', validFrom, validTo }: X509Certificate): CertificateDescription {
  return {
    subject: subject.replaceAll('\n', ', '),
    notBeforeMs: Date.parse(validFrom),
    notAfterMs: Date.parse(validTo),
  };
}

/**
 * Lists the certificates in the TLS files, and tells which authorities are in use. During a change of the CA, the CA
 * file has an old authority whose end does no harm.
 */
export class CertificateInventory {
  private readonly parsed = new WeakMap<PemFile, Chain>();
  /** The chain of the last client of each issuer. */
  private readonly clientIssuers = new RecentClients<Chain>();
  /** Holds the certificates that clients have presented shortly before their expiry, by subject. */
  private readonly lateUsers = new RecentClients<CertificateDescription>();

  /**
   * Records that a client with a verified chain has connected.
   * @returns a function that records the end of the connection
   */
  addClient(sent: readonly X509Certificate[], nowMs: number): (nowMs: number) => void {
    const chain = sent.map((certificate) => new ParsedCertificate(certificate));
    const closers = [this.clientIssuers.add(issuerKeyOf(chain), chain)];
    // Only a handshake shows a missed renewal, because a connection keeps its certificate after the files have changed.
    for (const leaf of sent.slice(0, 1).map(describeCertificate)) {
      if (nowMs >= expiryWarningMs(leaf)) closers.push(this.lateUsers.add(leaf.subject, leaf));
      else this.lateUsers.replace(leaf.subject);
    }
    return (closedMs) => {
      for (const close of closers) close(closedMs);
    };
  }

  list({ certificates, caFile }: Pick<TlsContents, 'certificates' | 'caFile'>, nowMs: number): InventoryEntry[] {
    const authorities = caFile === undefined ? [] : this.certificatesIn(caFile);
    const own = certificates.map((file) => ({ file, path: pathOf(this.certificatesIn(file), authorities) }));
    const entries = own.flatMap(({ file, path }) => path.map((certificate) => entryOf('own', file, certificate)));
    if (caFile === undefined) return entries;
    const clients = this.clientIssuers.list(nowMs).map((chain) => pathOf(chain, authorities));
    // A connection can outlast its certificate for months, although the client has a new one.
    for (const user of this.lateUsers.list(nowMs))
      if (nowMs < user.notAfterMs + expiredUserMs) entries.push({ kind: 'user', file: '', ...user });
    const dependents = [...own.map(({ path }) => path), ...clients].flat();
    const used = new Set([lastToExpire(authorities), ...dependents.map((each) => anchorOf(each, authorities))]);
    const kindOf = (authority: ParsedCertificate) => (used.has(authority) ? 'authority' : 'unused-authority');
    return [...entries, ...authorities.map((authority) => entryOf(kindOf(authority), caFile, authority))];
  }

  private certificatesIn(file: PemFile): Chain {
    const certificates =
      this.parsed.get(file) ??
      readPem(file.content)
        .blocks.filter(isCertificate)
        .flatMap(({ bytes }) => attempt(() => new ParsedCertificate(bytes)) ?? []);
    this.parsed.set(file, certificates);
    return certificates;
  }
}

/** Two authorities may have the same name, and then the id of the key tells them apart. */
function issuerKeyOf([leaf]: Chain): string {
  const keyId = leaf?.extensions.find(({ id }) => id === extensionIds.authorityKeyId);
  return `${leaf?.issuer.toString('hex')} ${keyId?.value.toString('hex')}`;
}

function entryOf(kind: InventoryEntry['kind'], { path }: PemFile, { x509 }: ParsedCertificate): InventoryEntry {
  return { kind, file: path, ...describeCertificate(x509) };
}

/** Returns the first certificate and those of the others that lead from it to an authority. */
function pathOf([leaf, ...others]: Chain, authorities: Chain): Chain {
  const path: ParsedCertificate[] = [];
  for (let next: ParsedCertificate | undefined = leaf; next !== undefined;) {
    const child: ParsedCertificate = next;
    path.push(child);
    // Others ignore a root in the chain, and use the root in their CA file.
    const skipsRoot = anchorOf(child, authorities) !== undefined;
    const candidates = others.filter((other) => !path.includes(other) && !(skipsRoot && other.isSelfIssued));
    next = lastToExpire(candidates.filter((candidate) => hasSigned(candidate, child)));
  }
  return path;
}

/** Returns the authority that makes a certificate trusted for the longest time. */
function anchorOf(certificate: ParsedCertificate, authorities: Chain): ParsedCertificate | undefined {
  return lastToExpire(authorities.filter((each) => each.raw.equals(certificate.raw) || hasSigned(each, certificate)));
}

function hasSigned(issuer: ParsedCertificate, child: ParsedCertificate): boolean {
  return issuer.subject.equals(child.issuer) && attempt(() => child.x509.verify(issuer.x509.publicKey)) === true;
}

function lastToExpire(certificates: Chain): ParsedCertificate | undefined {
  return certificates.toSorted((a, b) => b.notAfterMs - a.notAfterMs)[0];
}
