import { X509Certificate } from 'node:crypto';
import { type DerElement, objectIdText, readElements, readValue, tags } from './der.ts';

export const extensionIds = {
  subjectKeyId: '2.5.29.14',
  keyUsage: '2.5.29.15',
  subjectAlternativeName: '2.5.29.17',
  basicConstraints: '2.5.29.19',
  nameConstraints: '2.5.29.30',
  crlDistributionPoints: '2.5.29.31',
  certificatePolicies: '2.5.29.32',
  policyMappings: '2.5.29.33',
  authorityKeyId: '2.5.29.35',
  policyConstraints: '2.5.29.36',
  extendedKeyUsage: '2.5.29.37',
  inhibitAnyPolicy: '2.5.29.54',
} as const;

/** The extended key usages. */
export const usageIds = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2', any: '2.5.29.37.0' } as const;

/** The role of a certificate's owner in a connection. */
export type Role = 'server' | 'client';

/** The tags of the kinds of names in alternative names and in name constraints. */
export const nameTags = { email: 0x81, dns: 0x82, uri: 0x86, address: 0x87 } as const;

export interface Extension {
  readonly id: string;
  readonly isCritical: boolean;
  readonly value: Buffer;
}

/**
 * The fields of a certificate that `X509Certificate` does not show (RFC 5280 section 4.1).
 *
 *     Certificate { { [0] version, serial, algorithm, issuer, { notBefore, notAfter }, subject, key,
 *                     [3] { { id, [critical], value } … } }, algorithm, signature }
 */
export class ParsedCertificate {
  readonly raw: Buffer;
  /** Certificates of version 1 have no extensions. */
  readonly isVersion1: boolean;
  readonly serial: Buffer;
  readonly hasNegativeSerial: boolean;
  readonly signatureAlgorithm: Buffer;
  readonly issuer: Buffer;
  readonly subject: Buffer;
  readonly notAfterMs: number;
  readonly extensions: readonly Extension[];
  private decoded: X509Certificate | undefined;

  /**
   * @param source a certificate. Bytes after it, such as OpenSSL's trust settings, are ignored.
   * @throws Error if the bytes are not a certificate
   */
  constructor(source: Buffer | X509Certificate) {
    this.decoded = source instanceof X509Certificate ? source : undefined;
    this.raw =
      source instanceof X509Certificate ? source.raw : source.subarray(0, readValue(source, 0, source.length)?.end);
    const fields = readElements(readElements(readElements(this.raw)[0]?.content)[0]?.content);
    this.isVersion1 = fields[0]?.tag !== 0xa0;
    const [serial, algorithm, issuer, validity, subject, , ...rest] = fields.slice(this.isVersion1 ? 0 : 1);
    const notAfter = readElements(validity?.content)[1];
    if (!serial || !algorithm || !issuer || !subject || !notAfter) throw new Error('x509: malformed certificate');
    this.serial = serial.content;
    this.hasNegativeSerial = (serial.content[0] ?? 0) >= 0x80;
    this.signatureAlgorithm = algorithm.content;
    this.issuer = issuer.content;
    this.subject = subject.content;
    this.notAfterMs = timeMs(notAfter);
    const [list] = readElements(rest.find(({ tag }) => tag === 0xa3)?.content);
    this.extensions = readElements(list?.content).map(readExtension);
  }

  /** OpenSSL decodes slowly, and a system has more than a hundred authorities. So this happens at the first use. */
  get x509(): X509Certificate {
    this.decoded ??= new X509Certificate(this.raw);
    return this.decoded;
  }

  get isSelfIssued(): boolean {
    return this.subject.equals(this.issuer);
  }

  /** Returns the elements of an extension whose value is a sequence, or undefined without that extension. */
  elementsOf(id: string): DerElement[] | undefined {
    const extension = this.extensions.find((each) => each.id === id);
    return extension && readElements(readElements(extension.value)[0]?.content);
  }

  get usages(): string[] {
    return (this.elementsOf(extensionIds.extendedKeyUsage) ?? []).map(({ content }) => objectIdText(content));
  }

  /** Returns true if the extended key usages allow the role. The usages of an authority limit all that it signs. */
  allows(role: Role): boolean {
    const { usages } = this;
    return usages.length === 0 || usages.includes(usageIds[role]) || usages.includes(usageIds.any);
  }
}

function readExtension({ content }: DerElement): Extension {
  const [id, ...rest] = readElements(content);
  const value = rest.at(-1);
  if (id === undefined || value === undefined) throw new Error('x509: malformed extension');
  return { id: objectIdText(id.content), isCritical: isTrue(rest[0]), value: value.content };
}

export function isTrue(element: DerElement | undefined): boolean {
  return element?.tag === tags.boolean && element.content[0] !== 0;
}

/** Returns NaN for a form that RFC 5280 does not allow. Such a certificate counts as unexpired, and OpenSSL decides. */
function timeMs({ tag, content }: DerElement): number {
  const text = content.toString('latin1');
  const century = text < '50' ? '20' : '19';
  const digits = tag === tags.utcTime ? century + text : text;
  return Date.parse(digits.replace(/^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)Z$/, '$1-$2-$3T$4:$5:$6Z'));
}
