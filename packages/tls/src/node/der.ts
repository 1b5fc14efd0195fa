/**
 * The part of ASN.1 DER that certificates and revocation lists need.
 *
 *     tag (1 byte) | length (1 byte below 0x80, else 0x80 + n and n bytes) | content
 */
export const tags = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  null: 0x05,
  objectId: 0x06,
  utf8String: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const;

/** A value, given by its tag and the range of its content in the bytes that it was read from. */
export interface DerValue {
  readonly tag: number;
  readonly start: number;
  readonly end: number;
}

/** Reads the value at `offset`, which must not go beyond `end`. Returns undefined if it is invalid. */
export function readValue(bytes: Uint8Array, offset: number, end: number): DerValue | undefined {
  const tag = bytes[offset];
  const first = bytes[offset + 1];
  if (tag === undefined || first === undefined || offset + 2 > end) return undefined;
  let start = offset + 2;
  let length = first;
  if (first >= 0x80) {
    const lengthBytes = first & 0x7f;
    // No file that is read here needs a length of more than four bytes.
    if (lengthBytes === 0 || lengthBytes > 4 || start + lengthBytes > end) return undefined;
    length = 0;
    for (let i = 0; i < lengthBytes; i++) length = length * 256 + (bytes[start + i] as number);
    start += lengthBytes;
  }
  return start + length > end ? undefined : { tag, start, end: start + length };
}

/** A value with its content. */
export interface DerElement {
  readonly tag: number;
  readonly content: Buffer;
}

/** Reads the values that follow each other in `bytes`, up to the first invalid value. */
export function readElements(bytes: Buffer | undefined): DerElement[] {
  const elements: DerElement[] = [];
  if (bytes === undefined) return elements;
  for (let next = readValue(bytes, 0, bytes.length); next; next = readValue(bytes, next.end, bytes.length)) {
    elements.push({ tag: next.tag, content: bytes.subarray(next.start, next.end) });
  }
  return elements;
}

/** Decodes the content of a non-negative integer. */
export function smallInteger(content: Uint8Array): number {
  return content.reduce((value, byte) => value * 256 + byte, 0);
}

/** The time to decode an arc grows with the square of its length. No known identifier is longer than this. */
export const objectIdBytesMax = 64;

/** Decodes the content of an object identifier to its dotted form, or to hexadecimal if it is too long. */
export function objectIdText(content: Buffer = Buffer.alloc(0)): string {
  if (content.length > objectIdBytesMax) return content.toString('hex');
  const arcs: bigint[] = [];
  let arc = 0n;
  for (const byte of content) {
    arc = (arc << 7n) | BigInt(byte & 0x7f);
    if (byte >= 0x80) continue;
    arcs.push(arc);
    arc = 0n;
  }
  const [firstTwo = 0n, ...rest] = arcs;
  const first = firstTwo < 80n ? firstTwo / 40n : 2n;
  return [first, firstTwo - first * 40n, ...rest].join('.');
}

export function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  if (length < 0x80) return Buffer.concat([Buffer.from([tag, length]), content]);
  const digits = length.toString(16);
  const size = Buffer.from(digits.padStart(digits.length + (digits.length % 2), '0'), 'hex');
  return Buffer.concat([Buffer.from([tag, 0x80 + size.length]), size, content]);
}

export function sequence(...parts: readonly Uint8Array[]): Buffer {
  return der(tags.sequence, ...parts);
}

/** Encodes a non-negative integer of any size, given in big-endian order. */
export function integer(magnitude: Uint8Array): Buffer {
  let from = 0;
  while (from < magnitude.length - 1 && magnitude[from] === 0) from++;
  const trimmed = magnitude.subarray(from);
  const needsSign = ((trimmed[0] ?? 0) & 0x80) !== 0 || trimmed.length === 0;
  return der(tags.integer, ...(needsSign ? [Buffer.of(0)] : []), trimmed);
}

/** Encodes an object identifier from its dotted form. */
export function objectId(dotted: string): Buffer {
  const [first = 0, second = 0, ...rest] = dotted.split('.').map(Number);
  const bytes: number[] = [];
  for (const arc of [first * 40 + second, ...rest]) {
    const groups = [arc % 128];
    for (let left = Math.floor(arc / 128); left > 0; left = Math.floor(left / 128)) groups.unshift(0x80 + (left % 128));
    bytes.push(...groups);
  }
  return der(tags.objectId, Buffer.from(bytes));
}

/** Encodes a time in whole seconds. RFC 5280 requires two digits for years before 2050 and four digits from then on. */
export function time(date: Date): Buffer {
  const digits = date.toISOString().replace(/\.\d+|[-:T]/g, '');
  return date.getUTCFullYear() < 2050
    ? der(tags.utcTime, Buffer.from(digits.slice(2)))
    : der(tags.generalizedTime, Buffer.from(digits));
}

export function bitString(bytes: Uint8Array, unusedBits = 0): Buffer {
  return der(tags.bitString, Buffer.of(unusedBits), bytes);
}
