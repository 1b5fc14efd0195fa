/**
 * The rules for certificates that etcd has and OpenSSL lacks. OpenSSL has verified the chain before these rules apply,
 * so they can only reject more.
 */
import { keyProblem, signatureProblem } from './certificate-algorithms.ts';
import { type DerElement, objectIdText, readElements, smallInteger, tags } from './der.ts';
import { extensionIds, isTrue, nameTags, type ParsedCertificate, type Role } from './parsed-certificate.ts';

/** A chain from the certificate of a client or server upwards. Each certificate is signed by the next one. */
type Path = readonly [ParsedCertificate, ...ParsedCertificate[]];

/** Returns the reason why a trusted certificate must not end a chain. */
export type AnchorProblem = (anchor: ParsedCertificate) => string | undefined;

export interface ChainCheck {
  readonly role: Role;
  /** The certificate of the client or server, and then the other certificates that it has sent, in any order. */
  readonly sent: Path;
  /** The trusted certificates. If they are not known, only the first certificate is checked. */
  readonly anchors: readonly ParsedCertificate[] | undefined;
  readonly anchorProblem?: AnchorProblem | undefined;
  /** Node.js shows a client only those certificates of the server that it can put in order. */
  readonly mayLackIssuers: boolean;
  readonly nowMs: number;
}

/** The search for a path ends after this many signatures, as in etcd. */
export const signatureChecksMax = 100;

const unknownAuthority = 'x509: certificate signed by unknown authority';

/** Returns the reason why etcd rejects certificates that OpenSSL has accepted. */
export function chainProblem(check: ChainCheck): string | undefined {
  const { role, sent, anchors, anchorProblem, mayLackIssuers, nowMs } = check;
  const [leaf, ...others] = sent;
  const problem = ownProblem(leaf, role) ?? keyProblem(leaf, 'handshake');
  if (problem !== undefined) return problem;
  if (anchors === undefined) return leaf.isSelfIssued ? undefined : signatureProblem(leaf);
  // etcd parses all certificates of a handshake, also those that it does not need.
  const malformed = others.map(encodingProblem).find((each) => each !== undefined);
  if (malformed !== undefined) return malformed;
  if (anchors.some(({ raw }) => raw.equals(leaf.raw))) return undefined;
  const intermediates = others.filter(({ notAfterMs }) => !(notAfterMs < nowMs));
  let signatureChecks = 0;

  const problemAbove = (path: Path): string | undefined => {
    const child = path.at(-1) as ParsedCertificate;
    let firstProblem: string | undefined;
    for (const issuer of [...anchors, ...intermediates]) {
      if (!issuer.subject.equals(child.issuer) || path.includes(issuer)) continue;
      if (++signatureChecks > signatureChecksMax) return 'x509: too many possible issuers';
      if (!child.x509.verify(issuer.x509.publicKey)) continue;
      const found =
        signatureProblem(child) ??
        ownProblem(issuer, role) ??
        issuerProblem(issuer, path) ??
        (anchors.includes(issuer) ? (anchorProblem?.(issuer) ?? policyProblem(path)) : problemAbove([...path, issuer]));
      if (found === undefined) return undefined;
      firstProblem ??= found;
    }
    if (firstProblem !== undefined) return firstProblem;
    // OpenSSL also finds an issuer whose name has another encoding, and etcd does not.
    const isIssuerShown = intermediates.some((other) => !path.includes(other) && child.x509.checkIssued(other.x509));
    return mayLackIssuers && !isIssuerShown ? signatureProblem(child) : unknownAuthority;
  };
  return problemAbove([leaf]);
}

function encodingProblem({ extensions, hasNegativeSerial }: ParsedCertificate): string | undefined {
  if (hasNegativeSerial) return 'x509: negative serial number';
  return new Set(extensions.map(({ id }) => id)).size < extensions.length ? 'x509: duplicate extension' : undefined;
}

/** Checks the rules that apply to each certificate of a chain. */
function ownProblem(certificate: ParsedCertificate, role: Role): string | undefined {
  const malformed = encodingProblem(certificate);
  if (malformed !== undefined) return malformed;
  if (certificate.extensions.some(({ id, isCritical }) => isCritical && !isUnderstood(certificate, id))) {
    return 'x509: unhandled critical extension';
  }
  return certificate.allows(role) ? undefined : 'x509: certificate specifies an incompatible key usage';
}

function isUnderstood(certificate: ParsedCertificate, id: string): boolean {
  const isKnownName = ({ tag }: DerElement) => Object.values<number>(nameTags).includes(tag);
  if (id === extensionIds.subjectAlternativeName) return certificate.elementsOf(id)?.some(isKnownName) === true;
  if (id === extensionIds.nameConstraints) {
    return [...constrainedNames(certificate, 'permitted'), ...constrainedNames(certificate, 'excluded')].every(
      isKnownName,
    );
  }
  return Object.values<string>(extensionIds).includes(id);
}

/** Checks that `issuer` may sign the last certificate of `path`. */
function issuerProblem(issuer: ParsedCertificate, path: Path): string | undefined {
  const constraints = issuer.elementsOf(extensionIds.basicConstraints) ?? [];
  if (!issuer.isVersion1 && !isTrue(constraints[0])) {
    return 'x509: certificate is not authorized to sign other certificates';
  }
  // OpenSSL does not count an intermediate that has the name of its issuer.
  const lengthMax = constraints.find(({ tag }) => tag === tags.integer);
  if (lengthMax !== undefined && path.length - 1 > smallInteger(lengthMax.content)) {
    return 'x509: too many intermediates for path length constraint';
  }
  return keyProblem(issuer, 'certificate') ?? exclusionProblem(issuer, path);
}

/** `NameConstraints { [0] permitted { { name, … } … }, [1] excluded { { name, … } … } }` */
function constrainedNames(certificate: ParsedCertificate, kind: 'permitted' | 'excluded'): DerElement[] {
  const wanted = kind === 'permitted' ? 0xa0 : 0xa1;
  const subtrees = certificate.elementsOf(extensionIds.nameConstraints)?.find(({ tag }) => tag === wanted);
  return readElements(subtrees?.content).flatMap(({ content }) => readElements(content).slice(0, 1));
}

/**
 * etcd excludes more names than OpenSSL: a wildcard that matches an excluded name, and URIs and email addresses in a
 * subdomain of an excluded host.
 */
function exclusionProblem(issuer: ParsedCertificate, path: Path): string | undefined {
  const textOf = ({ content }: DerElement) => content.toString('latin1').toLowerCase();
  const names = path.flatMap((each) => each.elementsOf(extensionIds.subjectAlternativeName) ?? []);
  for (const constraint of constrainedNames(issuer, 'excluded')) {
    const excluded = textOf(constraint);
    const name = names.find((each) => each.tag === constraint.tag && isExcluded(each.tag, textOf(each), excluded));
    if (name !== undefined) return `x509: an authority excludes the name ${JSON.stringify(textOf(name))}`;
  }
  return undefined;
}

function isExcluded(tag: number, name: string, excluded: string): boolean {
  if (tag === nameTags.dns) return name === excluded.replace(/^[^.]*\./, '*.');
  if (tag === nameTags.email) return name.endsWith(`.${excluded}`);
  return tag === nameTags.uri && URL.canParse(name) && new URL(name).hostname.endsWith(`.${excluded}`);
}

const anyPolicy = '2.5.29.32.0';

/**
 * An intermediate can require that one policy is valid from the top of the chain down to the leaf. Node.js does not let
 * OpenSSL check policies. The rare limits on mappings and on `anyPolicy` are not checked here either.
 */
function policyProblem(path: Path): string | undefined {
  const isRequired = path.some((certificate, depth) => {
    const skipped = certificate.elementsOf(extensionIds.policyConstraints)?.find(({ tag }) => tag === 0x80);
    return skipped !== undefined && smallInteger(skipped.content) <= depth;
  });
  if (!isRequired) return undefined;
  let valid = new Set([anyPolicy]);
  for (const certificate of path.toReversed()) {
    const idLists = (id: string) =>
      (certificate.elementsOf(id) ?? []).map(({ content }) =>
        readElements(content).map((each) => objectIdText(each.content)),
      );
    const own = idLists(extensionIds.certificatePolicies).flatMap((fields) => fields.slice(0, 1));
    const inherited = own.filter((policy) => valid.has(policy) || valid.has(anyPolicy));
    const mappings = idLists(extensionIds.policyMappings);
    const mapped = (policy: string) => {
      const targets = mappings.filter(([from]) => from === policy).flatMap((pair) => pair.slice(1));
      return targets.length === 0 ? [policy] : targets;
    };
    valid = new Set([...inherited, ...(own.includes(anyPolicy) ? valid : [])].flatMap(mapped));
  }
  return valid.size > 0 ? undefined : 'x509: the chain lacks a required certificate policy';
}
