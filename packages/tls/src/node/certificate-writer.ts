import { type KeyObject, randomBytes, sign } from 'node:crypto';
import { isIP } from 'node:net';
import { bitString, der, integer, objectId, sequence, tags, time } from './der.ts';
import { extensionIds, nameTags, usageIds } from './parsed-certificate.ts';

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

/** The authority that signs: its name and its key, an EC key on P-256 or P-521. */
export interface Issuer {
  readonly name: DistinguishedName;
  readonly privateKey: KeyObject;
  /** The hash of the signature. The default fits the curve of the key. */
  readonly digest?: Digest;
}

type Digest = 'sha1' | 'sha256' | 'sha512';

const ids = {
  organization: '2.5.4.10',
  commonName: '2.5.4.3',
  ...extensionIds,
  ...usageIds,
} as const;

const signatureIds: Readonly<Record<Digest, string>> = {
  sha1: '1.2.840.10045.4.1',
  sha256: '1.2.840.10045.4.3.2',
  sha512: '1.2.840.10045.4.3.4',
};

/** A certificate allows digitalSignature and keyEncipherment. An authority also allows keyCertSign and cRLSign. */
const leafKeyUsage = { byte: 0xa0, unusedBits: 5 };
const authorityKeyUsage = { byte: 0xa6, unusedBits: 1 };

/** Returns an X.509 certificate (RFC 5280 section 4.1) in PEM. */
export function writeCertificate(fields: CertificateFields, issuer: Issuer): string {
  const body = sequence(
    der(0xa0, integer(Buffer.of(2))),
    integer(fields.serialNumber ?? randomBytes(16)),
    algorithm(issuer),
    nameOf(issuer.name),
    sequence(time(fields.notBefore), time(fields.notAfter)),
    nameOf(fields.subject),
    fields.publicKey.export({ type: 'spki', format: 'der' }),
    der(0xa3, sequence(...extensions(fields))),
  );
  return pem('CERTIFICATE', signed(body, issuer));
}

/** Returns a certificate revocation list (RFC 5280 section 5.1) in DER. */
export function writeRevocationList(serialNumbers: readonly Uint8Array[], issuer: Issuer, thisUpdate: Date): Buffer {
  const entries = serialNumbers.map((serial) => sequence(integer(serial), time(thisUpdate)));
  const body = sequence(
    integer(Buffer.of(1)),
    algorithm(issuer),
    nameOf(issuer.name),
    time(thisUpdate),
    ...(entries.length === 0 ? [] : [sequence(...entries)]),
  );
  return signed(body, issuer);
}

function signed(body: Buffer, issuer: Issuer): Buffer {
  return sequence(body, algorithm(issuer), bitString(sign(digestOf(issuer), body, issuer.privateKey)));
}

function digestOf({ digest, privateKey }: Issuer): Digest {
  if (digest !== undefined) return digest;
  return privateKey.asymmetricKeyDetails?.namedCurve === 'secp521r1' ? 'sha512' : 'sha256';
}

function algorithm(issuer: Issuer): Buffer {
  return sequence(objectId(signatureIds[digestOf(issuer)]));
}

function nameOf({ organization, commonName }: DistinguishedName): Buffer {
  const attribute = (id: string, value: string | undefined) =>
    value === undefined ? [] : [der(tags.set, sequence(objectId(id), der(tags.utf8String, Buffer.from(value))))];
  return sequence(...attribute(ids.organization, organization), ...attribute(ids.commonName, commonName));
}

function extensions({ hosts, isAuthority, usages }: CertificateFields): Buffer[] {
  const usage = isAuthority ? authorityKeyUsage : leafKeyUsage;
  const isTrue = der(tags.boolean, Buffer.of(0xff));
  const result = [
    extension(ids.keyUsage, true, bitString(Buffer.of(usage.byte), usage.unusedBits)),
    extension(ids.basicConstraints, true, sequence(...(isAuthority ? [isTrue] : []))),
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
