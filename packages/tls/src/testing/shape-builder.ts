import { constants, generateKeyPairSync, type KeyObject, randomBytes, sign } from 'node:crypto';
import { addressBytes, alternativeName, extension, pem } from '../node/certificate-writer.ts';
import { bitString, der, integer, objectId, sequence, tags, time } from '../node/der.ts';
import { extensionIds, nameTags, usageIds } from '../node/parsed-certificate.ts';

type KeyPair = { readonly publicKey: KeyObject; readonly privateKey: KeyObject };

const keyKinds = {
  'P-224': (): KeyPair => generateKeyPairSync('ec', { namedCurve: 'secp224r1' }),
  'P-256': (): KeyPair => generateKeyPairSync('ec', { namedCurve: 'P-256' }),
  'P-384': (): KeyPair => generateKeyPairSync('ec', { namedCurve: 'P-384' }),
  'P-521': (): KeyPair => generateKeyPairSync('ec', { namedCurve: 'P-521' }),
  secp256k1: (): KeyPair => generateKeyPairSync('ec', { namedCurve: 'secp256k1' }),
  'RSA-512': (): KeyPair => generateKeyPairSync('rsa', { modulusLength: 512 }),
  'RSA-1024': (): KeyPair => generateKeyPairSync('rsa', { modulusLength: 1024 }),
  'RSA-2048': (): KeyPair => generateKeyPairSync('rsa', { modulusLength: 2048 }),
  Ed25519: (): KeyPair => generateKeyPairSync('ed25519'),
  Ed448: (): KeyPair => generateKeyPairSync('ed448'),
};

const keyUsageBits = { digitalSignature: 0x80, keyEncipherment: 0x20, keyCertSign: 0x04, cRLSign: 0x02 };
const extendedUsageIds = { ...usageIds, codeSigning: '1.3.6.1.5.5.7.3.3', serverGatedCrypto: '1.3.6.1.4.1.311.10.3.3' };

/** The ids of signatures, by the type of the key and by the hash. */
const signatureIds: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  ec: {
    sha1: '1.2.840.10045.4.1',
    sha224: '1.2.840.10045.4.3.1',
    sha256: '1.2.840.10045.4.3.2',
    sha512: '1.2.840.10045.4.3.4',
  },
  rsa: { sha1: '1.2.840.113549.1.1.5', sha256: '1.2.840.113549.1.1.11', sha512: '1.2.840.113549.1.1.13' },
};
const edwardsIds: Readonly<Record<string, string>> = { ed25519: '1.3.101.112', ed448: '1.3.101.113' };

/** What a certificate has. An empty list omits its extension. */
export interface Fields {
  /** The common name. By default each certificate has another name. */
  readonly name?: string;
  /** Encodes the name of the issuer as a PrintableString. All other names are UTF8Strings. */
  readonly hasPrintableIssuer?: true;
  readonly key?: keyof typeof keyKinds;
  /** The certificate gets the name and the key of this certificate, as in a renewal or a cross-signature. */
  readonly like?: Issued;
  /** The validity, in days from now. */
  readonly days?: readonly [number, number];
  /** The content of the serial number. */
  readonly serial?: Buffer;
  readonly isVersion1?: true;
  /** Undefined omits the basic constraints. */
  readonly isAuthority?: boolean | undefined;
  readonly pathLength?: number;
  readonly keyUsages?: readonly (keyof typeof keyUsageBits)[];
  readonly usages?: readonly (keyof typeof extendedUsageIds)[];
  /** The alternative names: host names, addresses, or names in DER. */
  readonly hosts?: readonly (string | Buffer)[];
  /**
   * How the certificate identifies its own key and that of its issuer. `serial` also names the issuer's serial number.
   */
  readonly keyIds?: 'none' | 'key' | 'serial';
  readonly extensions?: readonly Buffer[];
  readonly digest?: 'sha1' | 'sha224' | 'sha256' | 'sha512';
  /** Signs with RSA-PSS and a salt of this length. */
  readonly pssSaltBytes?: number;
}

export interface Issued {
  readonly pem: string;
  readonly name: string;
  readonly issuerName: string;
  readonly serial: Buffer;
  readonly keyId: Buffer;
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}

/** Issues the certificate of an authority. Without an issuer it is self-signed. */
export function authority(issuer?: Issued, fields: Fields = {}): Issued {
  return issue(issuer, { isAuthority: true, keyUsages: ['keyCertSign', 'cRLSign'], ...fields });
}

/** Issues a certificate for servers and clients on this machine. Without an issuer it is self-signed. */
export function leaf(issuer: Issued | undefined, fields: Fields = {}): Issued {
  const hosts = ['localhost', '127.0.0.1'];
  return issue(issuer, {
    isAuthority: false,
    keyUsages: ['digitalSignature'],
    usages: ['server', 'client'],
    hosts,
    ...fields,
  });
}

function issue(signer: Issued | undefined, fields: Fields): Issued {
  const { like, name = like?.name ?? `name ${randomBytes(6).toString('hex')}`, days = [-1, 30] } = fields;
  const { serial = Buffer.concat([Buffer.of(1), randomBytes(15)]) } = fields;
  const { publicKey, privateKey } = like ?? keyKinds[fields.key ?? 'P-256']();
  const keyId = like?.keyId ?? randomBytes(20);
  const own = { name, issuerName: signer?.name ?? name, serial, keyId, publicKey, privateKey };
  const issuer = signer ?? own;
  const signing = signingOf(issuer.privateKey, fields);
  const body = sequence(
    ...(fields.isVersion1 ? [] : [der(0xa0, integer(Buffer.of(2)))]),
    der(tags.integer, serial),
    signing.algorithm,
    nameOf(issuer.name, fields.hasPrintableIssuer ? 0x13 : tags.utf8String),
    sequence(...days.map((count) => time(new Date(Date.now() + count * 86_400_000)))),
    nameOf(name),
    publicKey.export({ type: 'spki', format: 'der' }),
    ...(fields.isVersion1 ? [] : [der(0xa3, sequence(...keyIdsOf(fields, keyId, issuer), ...extensionsOf(fields)))]),
  );
  return { ...own, pem: pem('CERTIFICATE', sequence(body, signing.algorithm, bitString(signing.sign(body)))) };
}

function signingOf(key: KeyObject, { digest = 'sha256', pssSaltBytes }: Fields) {
  const type = key.asymmetricKeyType ?? '';
  const edwardsId = edwardsIds[type];
  if (edwardsId !== undefined)
    return { algorithm: sequence(objectId(edwardsId)), sign: (body: Buffer) => sign(null, body, key) };
  const nothing = der(0x05);
  if (pssSaltBytes === undefined) {
    const algorithm = sequence(objectId(signatureIds[type]?.[digest] ?? ''), ...(type === 'rsa' ? [nothing] : []));
    return { algorithm, sign: (body: Buffer) => sign(digest, body, key) };
  }
  const hash = sequence(objectId('2.16.840.1.101.3.4.2.1'), nothing);
  const mask = sequence(objectId('1.2.840.113549.1.1.8'), hash);
  const parameters = sequence(der(0xa0, hash), der(0xa1, mask), der(0xa2, integer(Buffer.of(pssSaltBytes))));
  const padded = { key, padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: pssSaltBytes };
  return {
    algorithm: sequence(objectId('1.2.840.113549.1.1.10'), parameters),
    sign: (body: Buffer) => sign('sha256', body, padded),
  };
}

function nameOf(commonName: string, tag: number = tags.utf8String): Buffer {
  return commonName === ''
    ? sequence()
    : sequence(der(tags.set, sequence(objectId('2.5.4.3'), der(tag, Buffer.from(commonName)))));
}

function keyIdsOf({ keyIds = 'key' }: Fields, keyId: Buffer, issuer: Omit<Issued, 'pem'>): Buffer[] {
  if (keyIds === 'none') return [];
  const bySerial = keyIds === 'serial' ? [der(0xa1, directoryName(issuer.issuerName)), der(0x82, issuer.serial)] : [];
  return [
    extension(extensionIds.subjectKeyId, false, der(tags.octetString, keyId)),
    extension(extensionIds.authorityKeyId, false, sequence(der(0x80, issuer.keyId), ...bySerial)),
  ];
}

function extensionsOf(fields: Fields): Buffer[] {
  const { isAuthority, pathLength, keyUsages = [], usages = [], hosts = [], extensions = [] } = fields;
  const constraints = [
    ...(isAuthority ? [der(tags.boolean, Buffer.of(0xff))] : []),
    ...(pathLength === undefined ? [] : [integer(Buffer.of(pathLength))]),
  ];
  const bits = keyUsages.reduce((sum, usage) => sum | keyUsageBits[usage], 0);
  const names = hosts.map((host) => (typeof host === 'string' ? alternativeName(host) : host));
  const usageList = usages.map((usage) => objectId(extendedUsageIds[usage]));
  return [
    isAuthority !== undefined && extension(extensionIds.basicConstraints, true, sequence(...constraints)),
    bits !== 0 && extension(extensionIds.keyUsage, true, bitString(Buffer.of(bits), Math.log2(bits & -bits))),
    usages.length > 0 && extension(extensionIds.extendedKeyUsage, false, sequence(...usageList)),
    // The alternative names of a certificate without a subject are critical.
    names.length > 0 && extension(extensionIds.subjectAlternativeName, fields.name === '', sequence(...names)),
    ...extensions,
  ].filter((each) => each !== false);
}

export const uri = (text: string): Buffer => der(nameTags.uri, Buffer.from(text));
export const email = (text: string): Buffer => der(nameTags.email, Buffer.from(text));
export const directoryName = (commonName: string): Buffer => der(0xa4, nameOf(commonName));
export const network = (address: string, mask: string): Buffer =>
  der(nameTags.address, addressBytes(address), addressBytes(mask));

type Names = readonly (string | Buffer)[];

export function nameConstraints(
  { permitted = [], excluded = [] }: { permitted?: Names; excluded?: Names },
  isCritical = true,
): Buffer {
  const subtrees = (tag: number, names: Names) =>
    names.length === 0
      ? []
      : [der(tag, ...names.map((name) => sequence(typeof name === 'string' ? alternativeName(name) : name)))];
  return extension(
    extensionIds.nameConstraints,
    isCritical,
    sequence(...subtrees(0xa0, permitted), ...subtrees(0xa1, excluded)),
  );
}

export const policies = (...ids: readonly string[]): Buffer =>
  extension(extensionIds.certificatePolicies, false, sequence(...ids.map((id) => sequence(objectId(id)))));

export const policyMapping = (from: string, to: string): Buffer =>
  extension(extensionIds.policyMappings, true, sequence(sequence(objectId(from), objectId(to))));

export const policyRequired = extension(extensionIds.policyConstraints, true, sequence(der(0x80, Buffer.of(0))));

export const unknownExtension = (isCritical: boolean): Buffer =>
  extension('1.3.6.1.4.1.32473.1', isCritical, der(0x05));

/** Netscape's certificate type, which old versions of easy-rsa set. */
export const netscapeType = (type: 'server' | 'both', isCritical: boolean): Buffer =>
  extension('2.16.840.1.113730.1.1', isCritical, bitString(Buffer.of(type === 'server' ? 0x40 : 0xc0), 6));

/** The URLs of the issuer's certificate and revocation list. Nobody requests them. */
export const issuerUrls = [
  extension(
    '1.3.6.1.5.5.7.1.1',
    false,
    sequence(sequence(objectId('1.3.6.1.5.5.7.48.2'), uri('http://vault.invalid/v1/pki/ca'))),
  ),
  extension(
    extensionIds.crlDistributionPoints,
    false,
    sequence(sequence(der(0xa0, der(0xa0, uri('http://vault.invalid/v1/pki/crl'))))),
  ),
];
