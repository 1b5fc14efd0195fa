import { joined, type MaybeSplit, SplitBytes, writeUint16LE, writeUint32LE, writeUint64LE } from '@quorate/base';
import {
  bucketElementFlag,
  compareSpans,
  elementBytes,
  elementsMax,
  type Page,
  PageFlag,
  pageHeaderBytes,
} from './page.ts';

/** Below this length, copying in a loop is cheaper than making a view for `set`. */
const shortCopyBytes = 48;

/**
 * A branch or leaf that is being changed. Keys and values are spans of other buffers: the page from which the node was
 * made, and buffers of the caller. They are kept in parallel arrays, so that changing one of a hundred elements creates
 * no objects for the others.
 */
export class Node {
  readonly isLeaf: boolean;
  readonly keySources: Uint8Array[] = [];
  readonly keyStarts: number[] = [];
  readonly keyLengths: number[] = [];
  /** The following four arrays are used in a leaf only. */
  readonly valueSources: MaybeSplit[] = [];
  readonly valueStarts: number[] = [];
  readonly valueLengths: number[] = [];
  readonly flags: number[] = [];
  /**
   * Used in a branch only: the page ids, and the children that are being changed. The page id of such a child is no
   * longer valid.
   */
  readonly childIds: number[] = [];
  readonly children: (Node | undefined)[] = [];
  /** The size of the node as one page, including the header. */
  bytes = pageHeaderBytes;
  /** Is true after elements were removed: the node may be too small for a page of its own. */
  shrunk = false;

  constructor(isLeaf: boolean) {
    this.isLeaf = isLeaf;
  }

  static fromPage(page: Page): Node {
    const node = new Node(page.isLeaf);
    const { bytes } = page;
    for (let i = 0; i < page.count; i++) {
      const keyStart = page.keyStart(i);
      const keyLength = page.keyLength(i);
      if (page.isLeaf) {
        node.pushLeaf(
          bytes,
          keyStart,
          keyLength,
          bytes,
          keyStart + keyLength,
          page.valueLength(i),
          page.isBucket(i) ? bucketElementFlag : 0,
        );
      } else {
        node.pushBranch(bytes, keyStart, keyLength, page.childId(i), undefined);
      }
    }
    return node;
  }

  get count(): number {
    return this.keySources.length;
  }

  keySource(index: number): Uint8Array {
    return this.keySources[index] as Uint8Array;
  }

  keyStart(index: number): number {
    return this.keyStarts[index] as number;
  }

  keyLength(index: number): number {
    return this.keyLengths[index] as number;
  }

  valueSource(index: number): Uint8Array {
    return joined(this.valueSources[index] as MaybeSplit);
  }

  valueStart(index: number): number {
    return this.valueStarts[index] as number;
  }

  valueLength(index: number): number {
    return this.valueLengths[index] as number;
  }

  isBucket(index: number): boolean {
    return this.flags[index] === bucketElementFlag;
  }

  childId(index: number): number {
    return this.childIds[index] as number;
  }

  /** Does the same as {@link Page.search}. */
  search(source: Uint8Array, start: number, length: number): number {
    const { keySources, keyStarts, keyLengths } = this;
    let low = 0;
    let high = keySources.length - 1;
    while (low <= high) {
      const middle = (low + high) >>> 1;
      const order = compareSpans(
        keySources[middle] as Uint8Array,
        keyStarts[middle] as number,
        keyLengths[middle] as number,
        source,
        start,
        length,
      );
      if (order < 0) low = middle + 1;
      else if (order > 0) high = middle - 1;
      else return middle;
    }
    return ~low;
  }

  pushLeaf(
    keySource: Uint8Array,
    keyStart: number,
    keyLength: number,
    valueSource: MaybeSplit,
    valueStart: number,
    valueLength: number,
    flags: number,
  ): void {
    this.keySources.push(keySource);
    this.keyStarts.push(keyStart);
    this.keyLengths.push(keyLength);
    this.valueSources.push(valueSource);
    this.valueStarts.push(valueStart);
    this.valueLengths.push(valueLength);
    this.flags.push(flags);
    this.bytes += elementBytes + keyLength + valueLength;
  }

  pushBranch(
    keySource: Uint8Array,
    keyStart: number,
    keyLength: number,
    childId: number,
    child: Node | undefined,
  ): void {
    this.keySources.push(keySource);
    this.keyStarts.push(keyStart);
    this.keyLengths.push(keyLength);
    this.childIds.push(childId);
    this.children.push(child);
    this.bytes += elementBytes + keyLength;
  }

  /** Appends element `index` of `other`, which must be of the same kind. */
  pushFrom(other: Node, index: number): void {
    const keySource = other.keySource(index);
    const keyStart = other.keyStart(index);
    const keyLength = other.keyLength(index);
    if (this.isLeaf) {
      this.pushLeaf(
        keySource,
        keyStart,
        keyLength,
        other.valueSource(index),
        other.valueStart(index),
        other.valueLength(index),
        other.flags[index] as number,
      );
    } else {
      this.pushBranch(keySource, keyStart, keyLength, other.childId(index), other.children[index]);
    }
  }

  /** Appends all elements of `other`, which must be of the same kind. */
  append(other: Node): void {
    for (let i = 0; i < other.count; i++) this.pushFrom(other, i);
  }

  /** Inserts an element into a leaf before `index`. */
  insert(
    index: number,
    keySource: Uint8Array,
    keyStart: number,
    keyLength: number,
    value: MaybeSplit,
    flags: number,
  ): void {
    if (index === this.count) {
      this.pushLeaf(keySource, keyStart, keyLength, value, 0, value.length, flags);
      return;
    }
    this.keySources.splice(index, 0, keySource);
    this.keyStarts.splice(index, 0, keyStart);
    this.keyLengths.splice(index, 0, keyLength);
    this.valueSources.splice(index, 0, value);
    this.valueStarts.splice(index, 0, 0);
    this.valueLengths.splice(index, 0, value.length);
    this.flags.splice(index, 0, flags);
    this.bytes += elementBytes + keyLength + value.length;
  }

  setValue(index: number, value: MaybeSplit, flags: number): void {
    this.bytes += value.length - this.valueLength(index);
    if (value.length < this.valueLength(index)) this.shrunk = true;
    this.valueSources[index] = value;
    this.valueStarts[index] = 0;
    this.valueLengths[index] = value.length;
    this.flags[index] = flags;
  }

  remove(index: number): void {
    this.shrunk = true;
    this.bytes -= elementBytes + this.keyLength(index) + (this.isLeaf ? this.valueLength(index) : 0);
    this.keySources.splice(index, 1);
    this.keyStarts.splice(index, 1);
    this.keyLengths.splice(index, 1);
    if (this.isLeaf) {
      this.valueSources.splice(index, 1);
      this.valueStarts.splice(index, 1);
      this.valueLengths.splice(index, 1);
      this.flags.splice(index, 1);
    } else {
      this.childIds.splice(index, 1);
      this.children.splice(index, 1);
    }
  }

  elementSize(index: number): number {
    return elementBytes + this.keyLength(index) + (this.isLeaf ? this.valueLength(index) : 0);
  }

  /**
   * Returns where the node must be split into pages: the ends of the parts in ascending order, the last one being
   * {@link count}. A node that fits into a page is not split. Otherwise the parts are filled up to `fillPercent`, and a
   * part of a branch has at least two children.
   */
  cuts(pageSize: number, fillPercent: number): number[] {
    const { count } = this;
    if (this.bytes <= pageSize && count <= elementsMax) return [count];
    const ends: number[] = [];
    const fill = { pageSize, fillPercent };
    const countMin = this.isLeaf ? 1 : 2;
    let size = pageHeaderBytes;
    let begin = 0;
    for (let i = 0; i < count; i++) {
      const element = this.elementSize(i);
      const partCount = i - begin;
      const fits = this.isLeaf ? leafAccepts(size, partCount, element, fill) : size + element <= pageSize * fillPercent;
      if (partCount >= countMin && (!fits || partCount >= elementsMax) && count - i >= countMin) {
        ends.push(i);
        begin = i;
        size = pageHeaderBytes;
      }
      size += element;
    }
    ends.push(count);
    return ends;
  }

  sizeOf(begin: number, end: number): number {
    if (begin === 0 && end === this.count) return this.bytes;
    let size = pageHeaderBytes;
    for (let i = begin; i < end; i++) size += this.elementSize(i);
    return size;
  }

  /**
   * Writes the elements [begin, end) at `position` as a page, or for id 0 as an inline page, and fills the rest up to
   * `limit` with zeros. `overflow` is the number of additional pages.
   */
  encode(
    begin: number,
    end: number,
    id: number,
    overflow: number,
    target: Uint8Array,
    position: number,
    limit: number,
  ): void {
    this.encodeHeader(end - begin, id, overflow, target, position);
    const data = position + pageHeaderBytes + (end - begin) * elementBytes;
    const dataEnd = this.isLeaf
      ? this.encodeLeaf(begin, end, target, position + pageHeaderBytes, data)
      : this.encodeBranch(begin, end, target, position + pageHeaderBytes, data);
    target.fill(0, dataEnd, limit);
  }

  /** Writes the page of a leaf that contains only this element, up to the part that {@link valueBody} returns. */
  encodeWithoutBody(index: number, id: number, overflow: number, target: Uint8Array): void {
    const length = this.keyLength(index);
    this.encodeHeader(1, id, overflow, target, 0);
    writeUint32LE(this.flags[index] as number, target, pageHeaderBytes);
    writeUint32LE(elementBytes, target, pageHeaderBytes + 4);
    writeUint32LE(length, target, pageHeaderBytes + 8);
    writeUint32LE(this.valueLength(index), target, pageHeaderBytes + 12);
    const end = copySpan(this.keySource(index), this.keyStart(index), length, target, pageHeaderBytes + elementBytes);
    const source = this.valueSources[index];
    if (source instanceof SplitBytes) target.set(source.head, end);
  }

  /** Returns the value, or the body of a split value. */
  valueBody(index: number): Uint8Array {
    const source = this.valueSources[index] as MaybeSplit;
    const start = this.valueStart(index);
    return source instanceof SplitBytes ? source.body : source.subarray(start, start + this.valueLength(index));
  }

  private encodeHeader(count: number, id: number, overflow: number, target: Uint8Array, position: number): void {
    target.fill(0, position, position + pageHeaderBytes);
    writeUint64LE(id, target, position);
    writeUint16LE(this.isLeaf ? PageFlag.leaf : PageFlag.branch, target, position + 8);
    writeUint16LE(count, target, position + 10);
    writeUint32LE(overflow, target, position + 12);
  }

  private encodeBranch(begin: number, end: number, target: Uint8Array, elements: number, data: number): number {
    let element = elements;
    let at = data;
    for (let i = begin; i < end; i++, element += elementBytes) {
      const length = this.keyLength(i);
      writeUint32LE(at - element, target, element);
      writeUint32LE(length, target, element + 4);
      writeUint64LE(this.childId(i), target, element + 8);
      at = copySpan(this.keySource(i), this.keyStart(i), length, target, at);
    }
    return at;
  }

  private encodeLeaf(begin: number, end: number, target: Uint8Array, elements: number, data: number): number {
    const { keySources, keyStarts, keyLengths, valueStarts, valueLengths, flags } = this;
    let element = elements;
    let at = data;
    // The span that still has to be copied. Adjacent pairs of the same source are copied in one call.
    let runSource: Uint8Array | undefined;
    let runStart = 0;
    let runEnd = 0;
    for (let i = begin; i < end; i++, element += elementBytes) {
      const keyLength = keyLengths[i] as number;
      const valueLength = valueLengths[i] as number;
      const keySource = keySources[i] as Uint8Array;
      const keyStart = keyStarts[i] as number;
      const valueSource = this.valueSource(i);
      const valueStart = valueStarts[i] as number;
      const position = at + (runEnd - runStart);
      writeUint32LE(flags[i] as number, target, element);
      writeUint32LE(position - element, target, element + 4);
      writeUint32LE(keyLength, target, element + 8);
      writeUint32LE(valueLength, target, element + 12);
      const isAdjacent = keySource === valueSource && valueStart === keyStart + keyLength;
      if (isAdjacent && keySource === runSource && keyStart === runEnd) {
        runEnd = valueStart + valueLength;
        continue;
      }
      if (runSource !== undefined) at = copySpan(runSource, runStart, runEnd - runStart, target, at);
      if (isAdjacent) {
        [runSource, runStart, runEnd] = [keySource, keyStart, valueStart + valueLength];
      } else {
        at = copySpan(keySource, keyStart, keyLength, target, at);
        at = copySpan(valueSource, valueStart, valueLength, target, at);
        [runSource, runStart, runEnd] = [undefined, 0, 0];
      }
    }
    return runSource === undefined ? at : copySpan(runSource, runStart, runEnd - runStart, target, at);
  }
}

function copySpan(source: Uint8Array, start: number, length: number, target: Uint8Array, position: number): number {
  if (length < shortCopyBytes) {
    for (let i = 0; i < length; i++) target[position + i] = source[start + i] as number;
  } else if (start === 0 && length === source.length) {
    target.set(source, position);
  } else {
    target.set(source.subarray(start, start + length), position);
  }
  return position + length;
}

/** A leaf of this many slots wastes little, however empty its last slot is. */
export const pairedSlotsMax = 8;

/**
 * Tells whether a leaf with this size and number of elements gets the next element. Beyond its fill it gets only a
 * second element, and only if that saves a slot: a long element is read and deleted faster if it stays alone.
 */
export function leafAccepts(
  bytes: number,
  count: number,
  nextBytes: number,
  { pageSize, fillPercent }: { readonly pageSize: number; readonly fillPercent: number },
): boolean {
  if (count === 0 || bytes + nextBytes <= pageSize * fillPercent) return true;
  const slots = Math.ceil(bytes / pageSize);
  const nextSlots = Math.ceil((pageHeaderBytes + nextBytes) / pageSize);
  if (count > 1 || Math.max(slots, nextSlots) > pairedSlotsMax) return false;
  return Math.ceil((bytes + nextBytes) / pageSize) < slots + nextSlots;
}
