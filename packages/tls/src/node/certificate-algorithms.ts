import { objectIdText, readElements, smallInteger } from './der.ts';
import type { ParsedCertificate } from './parsed-certificate.ts';

/** RSA and ECDSA with SHA-256, SHA-384 and SHA-512, and Ed25519. */
const signatureIds: ReadonlySet<string> = new Set([
  ...['1.2.840.113549.1.1.11', '1.2.840.113549.1.1.12', '1.2.840.113549.1.1.13'],
  ...['1.2.840.10045.4.3.2', '1.2.840.10045.4.3.3', '1.2.840.10045.4.3.4'],
  '1.3.101.112',
]);

/** The signature algorithms with a broken hash, with the names in etcd's errors. */
const weakSignatures: ReadonlyMap<string, string> = new Map([
  ['1.2.840.113549.1.1.4', 'MD5-RSA'],
  ['1.2.840.113549.1.1.5', 'SHA1-RSA'],
  ['1.3.14.3.2.29', 'SHA1-RSA'],
  ['1.2.840.10045.4.1', 'ECDSA-SHA1'],
]);

const pssId = '1.2.840.113549.1.1.10';
const hashBytes: ReadonlyMap<string, number> = new Map([
  ['2.16.840.1.101.3.4.2.1', 32],
  ['2.16.840.1.101.3.4.2.2', 48],
  ['2.16.840.1.101.3.4.2.3', 64],
]);

/** Returns the reason why etcd does not verify the signature on a certificate. */
export function signatureProblem({ signatureAlgorithm }: ParsedCertificate): string | undefined {
  const [id, parameters] = readElements(signatureAlgorithm);
  const algorithm = objectIdText(id?.content);
  if (signatureIds.has(algorithm) || (algorithm === pssId && isUsualPss(parameters?.content))) return undefined;
  const weak = weakSignatures.get(algorithm);
  return `x509: cannot verify signature: ${weak === undefined ? 'algorithm unimplemented' : `insecure algorithm ${weak}`}`;
}

/**
 * etcd accepts RSA-PSS only with one hash for the message and the mask, and with a salt as long as that hash.
 *
 *     { [0] { hash }, [1] { mask function, { hash } }, [2] salt length }
 */
function isUsualPss(parameters: Buffer | undefined): boolean {
  const field = (tag: number) => readElements(readElements(parameters).find((each) => each.tag === tag)?.content)[0];
  const hashOf = (algorithm: Buffer | undefined) => objectIdText(readElements(algorithm)[0]?.content);
  const hash = hashOf(field(0xa0)?.content);
  const maskHash = hashOf(readElements(field(0xa1)?.content)[1]?.content);
  const salt = field(0xa2);
  return salt !== undefined && hash === maskHash && hashBytes.get(hash) === smallInteger(salt.content);
}

/** Smaller RSA keys are insecure: Go does not use them, and OpenSSL does not load them. */
export const rsaBitsMin = 1024;
/** etcd limits the key of a handshake, because a large key takes long to verify. */
const handshakeRsaBitsMax = 8192;
const curves: ReadonlySet<unknown> = new Set(['prime256v1', 'secp384r1', 'secp521r1']);

/** Returns the reason why etcd does not use the key of a certificate to verify a handshake or another certificate. */
export function keyProblem({ x509 }: ParsedCertificate, signs: 'handshake' | 'certificate'): string | undefined {
  const { asymmetricKeyType: type, asymmetricKeyDetails: { modulusLength: bits = 0, namedCurve } = {} } =
    x509.publicKey;
  if (type === 'rsa') {
    const isSupported = bits >= rsaBitsMin && (signs === 'certificate' || bits <= handshakeRsaBitsMax);
    return isSupported ? undefined : `x509: unsupported RSA key of ${bits} bits`;
  }
  if (type === 'ed25519' || curves.has(namedCurve)) return undefined;
  if (namedCurve === 'secp224r1' && signs === 'certificate') return undefined;
  return `x509: unsupported key type ${namedCurve ?? type}`;
}
