import { allocateUnsafe, writeLatin1 } from '@quorate/base';
import { DynamicTable } from './dynamic-table.ts';
import { HeaderField } from './header-field.ts';
import { huffmanEncode, huffmanEncodedLength } from './huffman.ts';
import { staticFieldIndex, staticNameIndex, staticTableLength } from './static-table.ts';

/** The maximum size of the table that the encoder uses, even if the peer allows more. */
const tableBytesMax = 4096;

/**
 * Writes a prefix integer (RFC 7541 section 5.1) whose first byte has `pattern` in its high bits. Returns the position
 * after it.
 */
export function writeHpackInteger(
  value: number,
  prefixBits: number,
  pattern: number,
  target: Uint8Array,
  start: number,
): number {
  const mask = (1 << prefixBits) - 1;
  let position = start;
  if (value < mask) {
    target[position++] = pattern | value;
    return position;
  }
  target[position++] = pattern | mask;
  let rest = value - mask;
  while (rest >= 0x80) {
    target[position++] = 0x80 | (rest & 0x7f);
    rest = Math.floor(rest / 128);
  }
  target[position++] = rest;
  return position;
}

/** Writes a string (section 5.2), Huffman-coded if that is shorter. Returns the position after it. */
export function writeHpackText(text: string, target: Uint8Array, start: number): number {
  const encoded = huffmanEncodedLength(text);
  if (encoded < text.length) return huffmanEncode(text, target, writeHpackInteger(encoded, 7, 0x80, target, start));
  return writeLatin1(text, target, writeHpackInteger(text.length, 7, 0, target, start));
}

/** Writes a literal field without indexing (section 6.2.2). Returns the position after it. */
export function writeLiteralField(name: string, value: string, target: Uint8Array, start: number): number {
  const index = staticNameIndex(name);
  let position = writeHpackInteger(index, 4, 0, target, start);
  if (index === 0) position = writeHpackText(name, target, position);
  return writeHpackText(value, target, position);
}

/** The encoder keeps a larger buffer only until its next block. */
const keptBytesMax = 64 * 1024;

/**
 * Encodes the header blocks of one direction of a connection. The connection must send them in the order in which they
 * were encoded.
 */
export class HpackEncoder {
  private readonly table = new DynamicTable(tableBytesMax);
  /** The insertion number of each field, by `name NUL value`. The encoder recognizes evicted fields by their age. */
  private readonly insertions = new Map<string, number>();
  private inserted = 0;
  /** The table size that the next block must announce, or -1. */
  private pendingTableSize = -1;
  private buffer: Uint8Array = allocateUnsafe(512);
  private position = 0;

  /**
   * It changes with every change of the table. While it is the same, an encoded block without insertions stays valid.
   */
  get generation(): number {
    return this.table.generation;
  }

  /** Applies the peer's SETTINGS_HEADER_TABLE_SIZE. */
  setPeerTableSize(size: number): void {
    const sizeMax = Math.min(size, tableBytesMax);
    if (sizeMax === this.table.sizeMax && this.pendingTableSize < 0) return;
    this.table.resize(sizeMax);
    // If the size was smaller in between, the encoder must announce that, too (section 4.2). Announcing 0 first covers
    // every case.
    this.pendingTableSize = sizeMax;
  }

  begin(): void {
    this.position = 0;
    if (this.buffer.length > keptBytesMax) this.buffer = allocateUnsafe(512);
    if (this.pendingTableSize >= 0) {
      this.reserve(12);
      this.position = writeHpackInteger(0, 5, 0x20, this.buffer, this.position);
      this.position = writeHpackInteger(this.pendingTableSize, 5, 0x20, this.buffer, this.position);
      this.table.resize(0);
      this.table.resize(this.pendingTableSize);
      this.pendingTableSize = -1;
    }
  }

  /** Adds a field that is likely to be repeated, and puts it into the table. */
  addIndexed(name: string, value: string): void {
    const key = `${name}\0${value}`;
    const staticIndex = staticFieldIndex(key);
    this.reserve(name.length + value.length + 16);
    if (staticIndex > 0) {
      this.position = writeHpackInteger(staticIndex, 7, 0x80, this.buffer, this.position);
      return;
    }
    const insertion = this.insertions.get(key);
    if (insertion !== undefined && this.inserted - insertion < this.table.count) {
      const index = staticTableLength + 1 + this.inserted - insertion;
      this.position = writeHpackInteger(index, 7, 0x80, this.buffer, this.position);
      return;
    }
    const field = new HeaderField(name, value);
    if (field.size > this.table.sizeMax) {
      this.position = writeLiteralField(name, value, this.buffer, this.position);
      return;
    }
    const nameIndex = staticNameIndex(name);
    this.position = writeHpackInteger(nameIndex, 6, 0x40, this.buffer, this.position);
    if (nameIndex === 0) this.position = writeHpackText(name, this.buffer, this.position);
    this.position = writeHpackText(value, this.buffer, this.position);
    this.table.add(field);
    this.inserted++;
    if (this.insertions.size >= 256) this.insertions.clear();
    this.insertions.set(key, this.inserted);
  }

  /** Adds a field whose value changes from call to call, and does not put it into the table. */
  addLiteral(name: string, value: string): void {
    this.reserve(name.length + value.length + 16);
    this.position = writeLiteralField(name, value, this.buffer, this.position);
  }

  /** Lends the block since {@link begin}. */
  end(): Uint8Array {
    return this.buffer.subarray(0, this.position);
  }

  private reserve(size: number): void {
    if (this.position + size <= this.buffer.length) return;
    const larger = allocateUnsafe((this.position + size) * 2);
    larger.set(this.buffer.subarray(0, this.position));
    this.buffer = larger;
  }
}
