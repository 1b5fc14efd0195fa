import { latin1FromBytes } from '@quorate/base';
import { DynamicTable } from './dynamic-table.ts';
import { HeaderField } from './header-field.ts';
import { huffmanDecode, huffmanScratch } from './huffman.ts';
import { staticTable, staticTableLength } from './static-table.ts';

/**
 * The decoder rejects larger integers. No valid one is as large, since the header block limits strings and the table
 * limits indexes.
 */
const integerMax = 0x0fff_ffff;

/**
 * Decodes the header blocks of one direction of a connection (RFC 7541). An indexed field needs only a lookup, which
 * returns the object from the table. Only literals create strings.
 */
export class HpackDecoder {
  readonly table: DynamicTable;
  /** The total size of the fields of the last block, including those beyond `listBytesMax`. */
  listBytes = 0;
  /** True if the last block has changed the table. The same bytes then have another meaning when they arrive again. */
  changedTable = false;
  private readonly tableBytesMax: number;
  private readonly listBytesMax: number;
  private position = 0;
  /** `integer` and `text` set it when they fail. */
  private failed = false;

  /**
   * @param tableBytesMax the value of our SETTINGS_HEADER_TABLE_SIZE
   * @param listBytesMax fields beyond this total size are decoded, since they may change the table, but not returned
   */
  constructor(tableBytesMax: number, listBytesMax: number) {
    this.table = new DynamicTable(tableBytesMax);
    this.tableBytesMax = tableBytesMax;
    this.listBytesMax = listBytesMax;
  }

  /**
   * Decodes the complete block `source[start, end)` and writes its fields to the start of `fields`. Keeps no view of
   * the block.
   * @returns the number of fields, or -1 for a compression error, after which the connection cannot be used
   */
  decode(source: Uint8Array, start: number, end: number, fields: HeaderField[]): number {
    const table = this.table;
    const generation = table.generation;
    let count = 0;
    let listBytes = 0;
    let sawField = false;
    this.position = start;
    this.failed = false;
    while (this.position < end) {
      const first = source[this.position] as number;
      let field: HeaderField | null;
      if (first >= 0x80) {
        field = this.indexed(source, end, first);
      } else if (first >= 0x40) {
        field = this.literal(source, end, 6);
        if (field !== null) table.add(field);
      } else if (first >= 0x20) {
        // A size update must be at the start of the block (section 4.2).
        if (sawField || !this.sizeUpdate(source, end)) return -1;
        continue;
      } else {
        field = this.literal(source, end, 4);
      }
      if (field === null) return -1;
      sawField = true;
      listBytes += field.size;
      if (listBytes <= this.listBytesMax) fields[count++] = field;
    }
    this.listBytes = listBytes;
    this.changedTable = table.generation !== generation;
    return count;
  }

  private indexed(source: Uint8Array, end: number, first: number): HeaderField | null {
    let index = first & 0x7f;
    if (index === 0x7f) {
      index = this.integer(source, end, 7);
      if (this.failed) return null;
    } else {
      this.position++;
    }
    return this.fieldAt(index);
  }

  private fieldAt(index: number): HeaderField | null {
    if (index <= staticTableLength) return index === 0 ? null : (staticTable[index - 1] as HeaderField);
    const age = index - staticTableLength - 1;
    return age < this.table.count ? this.table.at(age) : null;
  }

  private literal(source: Uint8Array, end: number, prefixBits: number): HeaderField | null {
    const index = this.integer(source, end, prefixBits);
    if (this.failed) return null;
    if (index === 0) {
      const name = this.text(source, end);
      if (this.failed) return null;
      const value = this.text(source, end);
      return this.failed ? null : new HeaderField(name, value);
    }
    const named = this.fieldAt(index);
    if (named === null) return null;
    const value = this.text(source, end);
    return this.failed ? null : new HeaderField(named.name, value, named.nameKind);
  }

  private sizeUpdate(source: Uint8Array, end: number): boolean {
    const size = this.integer(source, end, 5);
    if (this.failed || size > this.tableBytesMax) return false;
    this.table.resize(size);
    return true;
  }

  /** Reads an integer (section 5.1). Sets `failed` if it is incomplete or too large. */
  private integer(source: Uint8Array, end: number, prefixBits: number): number {
    const mask = (1 << prefixBits) - 1;
    let value = (source[this.position++] as number) & mask;
    if (value < mask) return value;
    for (let shift = 0; shift <= 28; shift += 7) {
      if (this.position >= end) break;
      const byte = source[this.position++] as number;
      value += (byte & 0x7f) * 2 ** shift;
      if (value > integerMax) break;
      if (byte < 0x80) return value;
    }
    this.failed = true;
    return 0;
  }

  /** Reads a string (section 5.2). Sets `failed` if it is incomplete or invalid. */
  private text(source: Uint8Array, end: number): string {
    if (this.position >= end) {
      this.failed = true;
      return '';
    }
    const huffman = (source[this.position] as number) >= 0x80;
    const length = this.integer(source, end, 7);
    const from = this.position;
    const to = from + length;
    if (this.failed || to > end) {
      this.failed = true;
      return '';
    }
    this.position = to;
    if (!huffman) return latin1FromBytes(source, from, to);
    const decoded = huffmanDecode(source, from, to);
    if (decoded < 0) {
      this.failed = true;
      return '';
    }
    return latin1FromBytes(huffmanScratch(), 0, decoded);
  }
}
