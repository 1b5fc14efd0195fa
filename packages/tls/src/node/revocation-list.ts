import { CodedError } from '@quorate/base';
import { type DerElement, type DerValue, readElements, readValue, tags } from './der.ts';
import type { ParsedCertificate } from './parsed-certificate.ts';

interface RevocationList {
  readonly issuer: Buffer;
  /** The serial numbers in the form of {@link serialText}. */
  readonly serials: ReadonlySet<string>;
}

const pemBegin = '-----BEGIN X509 CRL-----';
const pemEnd = '-----END X509 CRL-----';

/** The certificate revocation lists of one file. As in etcd, their signatures and their dates are not verified. */
export class RevocationLists {
  private readonly lists: readonly RevocationList[];

  /**
   * @param file one or more lists, in PEM or in DER
   * @throws CodedError tls/crl if the file has no list, or if one of its lists is damaged
   */
  constructor(file: Buffer) {
    const [, ...blocks] = file.toString('latin1').split(pemBegin);
    this.lists = (blocks.length === 0 ? [file] : blocks.map(decodePem)).flatMap(readLists);
  }

  /**
   * Returns the error text if a certificate that a client has sent is revoked. Two issuers can use the same serial
   * number, so the lists of the certificate's own issuer decide. If there is none, all lists count, as in etcd.
   */
  problemOfSent(chain: readonly ParsedCertificate[]): string | undefined {
    for (const [i, certificate] of chain.entries()) {
      // A client on Node.js also sends the root, whose serial number may equal that of a certificate that it has
      // signed.
      if (i > 0 && certificate.isSelfIssued) continue;
      const own = this.listsFor(certificate);
      const problem = problemOf(certificate, own.length > 0 ? own : this.lists);
      if (problem !== undefined) return problem;
    }
    return undefined;
  }

  /** Returns the error text if an intermediate of the CA file is revoked by its issuer. Clients need not send it. */
  problemOfAnchor(anchor: ParsedCertificate): string | undefined {
    return anchor.isSelfIssued ? undefined : problemOf(anchor, this.listsFor(anchor));
  }

  private listsFor({ issuer }: ParsedCertificate): RevocationList[] {
    return this.lists.filter((list) => list.issuer.equals(issuer));
  }
}

function problemOf(certificate: ParsedCertificate, lists: readonly RevocationList[]): string | undefined {
  const serial = serialText(certificate.serial);
  return lists.some(({ serials }) => serials.has(serial))
    ? `transport: certificate serial ${serial} revoked`
    : undefined;
}

/** @param block the text after the line that begins a list */
function decodePem(block: string): Buffer {
  const end = block.indexOf(pemEnd);
  // Node.js skips characters that are not base64, and a half-written file must not pass for a shorter one.
  if (end < 0 || /[^\s\w+/=]/.test(block.slice(0, end))) throw malformed();
  return Buffer.from(block.slice(0, end), 'base64');
}

/** Reads the lists that follow each other in DER. Other bytes after a list, such as a line break, are ignored. */
function readLists(bytes: Buffer): RevocationList[] {
  const lists: RevocationList[] = [];
  let offset = 0;
  do {
    const list = expect(readValue(bytes, offset, bytes.length), tags.sequence);
    lists.push(readList(bytes.subarray(list.start, list.end)));
    offset = list.end;
  } while (bytes[offset] === tags.sequence);
  return lists;
}

/**
 * Reads the issuer and the serial numbers of a list (RFC 5280 section 5.1).
 *
 *     CertificateList { TBSCertList { [version], signature, issuer, thisUpdate, [nextUpdate],
 *                                     [revokedCertificates { { serial, date, … } … }], … }, algorithm, signature }
 */
function readList(list: Buffer): RevocationList {
  const fields = readElements(expect(readElements(list)[0], tags.sequence).content);
  if (fields[0]?.tag === tags.integer) fields.shift();
  const [signature, issuer, thisUpdate, ...optional] = fields;
  if (signature?.tag !== tags.sequence || !isTime(thisUpdate)) throw malformed();
  const revoked = optional[isTime(optional[0]) ? 1 : 0];
  const serials = revoked?.tag === tags.sequence ? readSerials(revoked.content) : new Set<string>();
  return { issuer: Buffer.from(expect(issuer, tags.sequence).content), serials };
}

function readSerials(bytes: Buffer): Set<string> {
  const serials = new Set<string>();
  for (let offset = 0; offset < bytes.length;) {
    const entry = expect(readValue(bytes, offset, bytes.length), tags.sequence);
    const serial = expect(readValue(bytes, entry.start, entry.end), tags.integer);
    serials.add(serialText(bytes.subarray(serial.start, serial.end)));
    offset = entry.end;
  }
  return serials;
}

/** Returns a serial number as etcd prints it: in hexadecimal, without leading zero bytes. */
function serialText(serial: Buffer): string {
  return serial.toString('hex').replace(/^(?:00)+(?=.)/, '');
}

function isTime(value: DerElement | undefined): boolean {
  return value?.tag === tags.utcTime || value?.tag === tags.generalizedTime;
}

function expect<Value extends DerValue | DerElement>(value: Value | undefined, tag: number): Value {
  if (value?.tag !== tag) throw malformed();
  return value;
}

function malformed(): CodedError<'tls/crl'> {
  return new CodedError('tls/crl', 'x509: malformed crl');
}
