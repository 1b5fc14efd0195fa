import { createHash, type KeyObject, randomBytes, sign } from 'node:crypto';
import { isIP } from 'node:net';
import { bitString, der, integer, objectId, readElements, sequence, tags, time } from './der.ts';
import { extensionIds, nameTags, ParsedCertificate, usageIds } from './parsed-certificate.ts';

/** The name of a subject or an issuer. Certificates contain its parts in this order. */
export interface DistinguishedName {
  readonly organization?: string;
  readonly commonName?: string;
}

export interface CertificateFields {
  readonly subject: DistinguishedName;
  readonly publicKey: KeyObject;
  readonly notBefore: Date;
  readonly notAfter: Date;
  /** The host names and IP addresses for which the certificate is valid. */
  readonly hosts: readonly string[];
  readonly isAuthority: boolean;
  readonly usages: readonly ('server' | 'client')[];
  /** The serial number, big-endian. The default is a random number of 128 bits. */
  readonly serialNumber?: Uint8Array;
}

/** The authority that signs. */
export interface Issuer {
  /** The name, or the name in DER. */
  readonly name: DistinguishedName | Buffer;
  /** An EC, RSA or Ed25519 key. */
  readonly privateKey: KeyObject;
  /** The subject key id of the authority. */
  readonly keyId?: Buffer | undefined;
  /** The hash of a signature with an EC key. The default fits the curve of the key. */
  readonly digest?: Digest;
}

/** The fields of a revocation list that RFC 5280 requires, although etcd ignores them. */
export interface RevocationListFields {
  readonly nextUpdate: Date;
  /** Each new list of an issuer has a higher number. */
  readonly number: Uint8Array;
}

type Digest = 'sha1' | 'sha256' | 'sha384' | 'sha512';

const ids = {
  organization: '2.5.4.10',
  commonName: '2.5.4.3',
  crlNumber: '2.5.29.20',
  rsaWithSha256: '1.2.840.113549.1.1.11',
  ed25519: '1.3.101.112',
  ...extensionIds,
  ...usageIds,
} as const;

const ecdsaIds: Readonly<Record<Digest, string>> = {
  sha1: '1.2.840.10045.4.1',
  sha256: '1.2.840.10045.4.3.2',
  sha384: '1.2.840.10045.4.3.3',
  sha512: '1.2.840.10045.4.3.4',
};

const curveDigests: Readonly<Record<string, Digest>> = { secp384r1: 'sha384', secp521r1: 'sha512' };

/** A certificate allows digitalSignature and keyEncipherment. An authority also allows keyCertSign and cRLSign. */
const leafKeyUsage = { byte: 0xa0, unusedBits: 5 };
const authorityKeyUsage = { byte: 0xa6, unusedBits: 1 };

/** Returns the issuer for the certificate and the key of an authority. Verifiers compare its name byte by byte. */
export function issuerOf(certificate: Buffer, privateKey: KeyObject): Issuer {
  const { subject, extensions } = new ParsedCertificate(certificate);
  const [keyId] = readElements(extensions.find(({ id }) => id === ids.subjectKeyId)?.value);
  return { name: sequence(subject), privateKey, keyId: keyId?.content };
}

/** Returns an X.509 certificate (RFC 5280 section 4.1) in PEM. */
export function writeCertificate(fields: CertificateFields, issuer: Issuer): string {
  const body = sequence(
    der(0xa0, integer(Buffer.of(2))),
    integer(fields.serialNumber ?? randomBytes(16)),
    algorithmOf(issuer).id,
    nameOf(issuer.name),
    sequence(time(fields.notBefore), time(fields.notAfter)),
    nameOf(fields.subject),
    fields.publicKey.export({ type: 'spki', format: 'der' }),
    der(0xa3, sequence(...extensions(fields), ...authorityKeyId(issuer))),
  );
  return pem('CERTIFICATE', signed(body, issuer));
}

/** Returns a certificate revocation list (RFC 5280 section 5.1) in DER. */
export function writeRevocationList(
  serialNumbers: readonly Uint8Array[],
  issuer: Issuer,
  thisUpdate: Date,
  fields?: RevocationListFields,
): Buffer {
  const entries = serialNumbers.map((serial) => sequence(integer(serial), time(thisUpdate)));
  const number = fields && extension(ids.crlNumber, false, integer(fields.number));
  const body = sequence(
    integer(Buffer.of(1)),
    algorithmOf(issuer).id,
    nameOf(issuer.name),
    time(thisUpdate),
    ...(fields === undefined ? [] : [time(fields.nextUpdate)]),
    ...(entries.length === 0 ? [] : [sequence(...entries)]),
    ...(number === undefined ? [] : [der(0xa0, sequence(...authorityKeyId(issuer), number))]),
  );
  return signed(body, issuer);
}

function signed(body: Buffer, issuer: Issuer): Buffer {
  const { id, digest } = algorithmOf(issuer);
  return sequence(body, id, bitString(sign(digest, body, issuer.privateKey)));
}

function algorithmOf({ digest, privateKey }: Issuer): { readonly id: Buffer; readonly digest: Digest | null } {
  const { asymmetricKeyType: type, asymmetricKeyDetails: details } = privateKey;
  if (type === 'ed25519') return { id: sequence(objectId(ids.ed25519)), digest: null };
  if (type === 'rsa') return { id: sequence(objectId(ids.rsaWithSha256), der(tags.null)), digest: 'sha256' };
  const chosen = digest ?? curveDigests[details?.namedCurve ?? ''] ?? 'sha256';
  return { id: sequence(objectId(ecdsaIds[chosen])), digest: chosen };
}

function authorityKeyId({ keyId }: Issuer): Buffer[] {
  return keyId === undefined ? [] : [extension(ids.authorityKeyId, false, sequence(der(0x80, keyId)))];
}

function nameOf(name: DistinguishedName | Buffer): Buffer {
  if (Buffer.isBuffer(name)) return name;
  const { organization, commonName } = name;
  const attribute = (id: string, value: string | undefined) =>
    value === undefined ? [] : [der(tags.set, sequence(objectId(id), der(tags.utf8String, Buffer.from(value))))];
  return sequence(...attribute(ids.organization, organization), ...attribute(ids.commonName, commonName));
}

function extensions({ hosts, isAuthority, usages, publicKey }: CertificateFields): Buffer[] {
  const keyHash = createHash('sha256').update(publicKey.export({ type: 'spki', format: 'der' }));
  const usage = isAuthority ? authorityKeyUsage : leafKeyUsage;
  const isTrue = der(tags.boolean, Buffer.of(0xff));
  const result = [
    extension(ids.keyUsage, true, bitString(Buffer.of(usage.byte), usage.unusedBits)),
    extension(ids.basicConstraints, true, sequence(...(isAuthority ? [isTrue] : []))),
    extension(ids.subjectKeyId, false, der(tags.octetString, keyHash.digest().subarray(0, 20))),
  ];
  if (usages.length > 0) {
    result.push(extension(ids.extendedKeyUsage, false, sequence(...usages.map((name) => objectId(ids[name])))));
  }
  if (hosts.length > 0)
    result.push(extension(ids.subjectAlternativeName, false, sequence(...hosts.map(alternativeName))));
  return result;
}

export function extension(id: string, isCritical: boolean, value: Uint8Array): Buffer {
  const critical = isCritical ? [der(tags.boolean, Buffer.of(0xff))] : [];
  return sequence(objectId(id), ...critical, der(tags.octetString, value));
}

export function alternativeName(host: string): Buffer {
  return isIP(host) === 0 ? der(nameTags.dns, Buffer.from(host)) : der(nameTags.address, addressBytes(host));
}

export function addressBytes(address: string): Buffer {
  if (isIP(address) === 4) return Buffer.from(address.split('.').map(Number));
  // The URL parser normalizes IPv6 addresses, so there is at most one `::`.
  const plain = new URL(`http://[${address}]`).hostname.slice(1, -1);
  const [head = '', tail] = plain.split('::');
  const groupsOf = (text: string | undefined) => (text === undefined || text === '' ? [] : text.split(':'));
  const [before, after] = [groupsOf(head), groupsOf(tail)];
  const groups = [...before, ...Array<string>(8 - before.length - after.length).fill('0'), ...after];
  return Buffer.from(groups.map((group) => group.padStart(4, '0')).join(''), 'hex');
}

export function pem(label: string, bytes: Buffer): string {
  const lines = bytes.toString('base64').match(/.{1,64}/g) ?? [];
  return `-----BEGIN ${label}-----\n${lines.join('\n')}\n-----END ${label}-----\n`;
}
