import type { X509Certificate } from 'node:crypto';
import type { ConnectionOptions, DetailedPeerCertificate, PeerCertificate, SecureContextOptions } from 'node:tls';
import { attempt } from '@quorate/base';
import { pem } from './certificate-writer.ts';
import { type AnchorProblem, chainProblem } from './chain-rules.ts';
import { isValidFor } from './client-certificate.ts';
import { objectId, sequence } from './der.ts';
import { nodeTls } from './node-tls.ts';
import { ParsedCertificate, type Role, usageIds } from './parsed-certificate.ts';
import { isCertificate, type PemBlock, readPem } from './pem.ts';
import { securityLevelOptions } from './security-level.ts';

type Authorities = string | Buffer | readonly (string | Buffer)[];

/**
 * Decides which certificates of others are accepted, by etcd's rules. Everything that verifies a certificate uses this
 * class. OpenSSL verifies each chain with the options from `contextOptions`, and this class then applies the rules that
 * only etcd has.
 */
export class Trust {
  private readonly blocks: readonly Block[] | undefined;
  /** The trusted certificates; undefined for those of Node.js. */
  readonly anchors: readonly ParsedCertificate[] | undefined;

  /** @param authorities the trusted certificates in PEM. The default is the authorities of Node.js. */
  constructor(authorities?: Authorities) {
    const blocks = [authorities ?? []].flat().flatMap((text) => readPem(text).blocks);
    this.blocks = authorities === undefined ? undefined : withoutExpired(blocks.filter(isCertificate).map(readBlock));
    this.anchors = this.blocks?.flatMap(({ certificate }) => certificate ?? []);
  }

  /**
   * Returns the options of a context that verifies others in this role. Each trusted certificate ends a chain, as in
   * etcd. By default OpenSSL continues until it reaches a self-signed certificate.
   */
  contextOptions(role: Role): SecureContextOptions {
    if (this.blocks === undefined) return {};
    // Node.js takes an empty string for a missing option, and would then trust its own authorities.
    const ca = Buffer.from(this.blocks.map((block) => textFor(role, block)).join('\n'));
    return { ca, allowPartialTrustChain: true };
  }

  /** Tells whether an authority of `other` is one of these authorities, or is signed by one of them. */
  covers(other: Trust): boolean {
    const isBelow = (inner: ParsedCertificate, own: ParsedCertificate) =>
      (inner.subject.equals(own.subject) && inner.x509.publicKey.equals(own.x509.publicKey)) ||
      (inner.issuer.equals(own.subject) && inner.x509.verify(own.x509.publicKey));
    return (other.anchors ?? []).some((inner) => this.anchors?.some((own) => isBelow(inner, own)));
  }

  /** Returns the reason to reject a client whose handshake has succeeded. `sent` begins with its own certificate. */
  problemOfClient(sent: readonly X509Certificate[], anchorProblem?: AnchorProblem): string | undefined {
    return this.problemOf('client', sent, anchorProblem);
  }

  /** Returns the reason to reject the chain of a server, which Node.js has passed to `checkServerIdentity`. */
  problemOfServer(certificate: PeerCertificate, anchorProblem?: AnchorProblem): Error | undefined {
    const problem = this.problemOf('server', linkedCertificates(certificate as DetailedPeerCertificate), anchorProblem);
    return problem === undefined ? undefined : Object.assign(new Error(problem), { code: 'CERT_REJECTED' });
  }

  /** Returns the reason to reject the certificates that the owner of the first one has sent. */
  problemOf(
    role: Role,
    certificates: readonly (Buffer | X509Certificate)[],
    anchorProblem?: AnchorProblem,
  ): string | undefined {
    try {
      const [leaf, ...others] = certificates.map((each) => new ParsedCertificate(each));
      if (leaf === undefined) return 'x509: no certificate';
      const { anchors } = this;
      return chainProblem({
        role,
        sent: [leaf, ...others],
        anchors,
        anchorProblem,
        mayLackIssuers: role === 'server',
        nowMs: Date.now(),
      });
    } catch {
      return 'x509: malformed certificate';
    }
  }
}

/** Returns the options with which `tls.connect` or `https.request` verifies a server by etcd's rules. */
export function verifyServerOptions(authorities?: Authorities): ConnectionOptions {
  const trust = new Trust(authorities);
  return {
    ...securityLevelOptions(),
    ...trust.contextOptions('server'),
    checkServerIdentity: (host, certificate) => trust.problemOfServer(certificate) ?? nameProblem(host, certificate),
  };
}

/** The error has the code and the text of Node.js, because programs and the tools' advice recognize them. */
function nameProblem(host: string, certificate: PeerCertificate): Error | undefined {
  if (isValidFor({ subjectAltName: certificate.subjectaltname }, host)) return undefined;
  const reason = `${host} matches no alternative name. The common name and partial wildcards do not count`;
  const error = new Error(`Hostname/IP does not match certificate's altnames: ${reason}`);
  return (
    nodeTls().checkServerIdentity(host, certificate) ?? Object.assign(error, { code: 'ERR_TLS_CERT_ALTNAME_INVALID' })
  );
}

/** Returns a certificate and its issuers in DER. A root is its own issuer. */
export function linkedCertificates(first: DetailedPeerCertificate): Buffer[] {
  const chain = new Set<DetailedPeerCertificate>();
  for (let next = first; next?.raw !== undefined && !chain.has(next); next = next.issuerCertificate) chain.add(next);
  return [...chain].map(({ raw }) => raw);
}

interface Block {
  readonly text: string;
  /** The block has OpenSSL's trust settings after the certificate. */
  readonly hasTrustSettings: boolean;
  /** Is undefined if the text is damaged. */
  readonly certificate: ParsedCertificate | undefined;
}

function readBlock({ label, bytes }: PemBlock): Block {
  const block = { text: pem(label, bytes), hasTrustSettings: label === trustedLabel };
  return { ...block, certificate: attempt(() => new ParsedCertificate(bytes)) };
}

/**
 * OpenSSL prefers a trusted issuer even if it has expired, and then tries no other path. If all authorities have
 * expired, they stay, so that the error names the expiry.
 */
function withoutExpired(blocks: readonly Block[]): readonly Block[] {
  const nowMs = Date.now();
  const valid = blocks.filter(({ certificate }) => certificate === undefined || !(certificate.notAfterMs < nowMs));
  return valid.length === 0 ? blocks : valid;
}

const trustedLabel = 'TRUSTED CERTIFICATE';

/**
 * Adds OpenSSL's trust settings, `{ { usage } }`, to an authority that needs them. They make the authority the end of a
 * chain on a server, which ignores `allowPartialTrustChain`. They also replace the authority's extended key usages,
 * among which OpenSSL does not understand "any".
 */
function textFor(role: Role, { text, hasTrustSettings, certificate }: Block): string {
  if (certificate === undefined || hasTrustSettings || !certificate.allows(role)) return text;
  const isNeeded = (role === 'client' && !certificate.isSelfIssued) || certificate.usages.includes(usageIds.any);
  if (!isNeeded) return text;
  return pem(trustedLabel, Buffer.concat([certificate.raw, sequence(sequence(objectId(usageIds[role])))]));
}
