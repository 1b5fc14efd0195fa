import { attempt, type DiskFile, readUint16LE, readUint32LE, readUint64LE } from '@quorate/base';
import { type ChecksumRecord, findRecord, readChecksumRecords, updaterOf, visitSlots } from './checksum-records.ts';
import type { DatabaseDeps } from './database-options.ts';
import { FileWindow, windowBytes } from './file-window.ts';
import { decodeMeta, type Meta, metaBytes } from './meta.ts';
import { bucketElementFlag, elementBytes, PageFlag, pageHeaderBytes } from './page.ts';
import { PageChecksums } from './page-checksums.ts';
import { PageSet } from './page-set.ts';
import { Slice } from './slice.ts';

const pageSizes = [4096, 16_384, 65_536, 8192, 32_768, 2048, 1024];
/** The search for a flipped bit finds a wrong bit in one of 260,000 slots. */
const repairsMax = 64;
/** A value with this many zeros in a slot has probably lost that slot. */
const sectorBytes = 512;

/** A commit of a damaged file. It has `checksums` if the checksum file knows it. */
export interface DamagedCommit {
  readonly meta: Meta;
  readonly checksums: PageChecksums | undefined;
}

/** An element of a leaf. */
export interface LeafElement {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly isBucket: boolean;
}

/** The readable elements of a leaf. */
export interface SalvagedLeaf {
  readonly elements: readonly LeafElement[];
  /** Nothing shows that an element is missing or damaged. */
  readonly isWhole: boolean;
}

/** Tells whether the device has failed to read a part of these bytes. */
export type UnreadableTest = (position: number, length: number) => boolean;

/**
 * Reads the pages of a database file without trusting any of them. It needs 8 bytes for a slot, and 4 for each commit.
 */
export class DamagedFile {
  readonly pageSize: number;
  readonly slots: number;
  /** The newest commit is the first. */
  readonly commits: DamagedCommit[] = [];
  /** The checksums of the slots as they are now. */
  readonly actual: PageChecksums;
  /** The slots that begin like a leaf, whether or not a commit uses them. */
  readonly leaves = new PageSet();
  readonly branches = new PageSet();
  /** The right content of the slots that had a flipped bit, or that were written to another place. */
  readonly repaired = new Map<number, Uint8Array>();
  private readonly file: DiskFile;
  private readonly isUnreadable: UnreadableTest;
  /** For each slot, the number of the last record of the checksum file that has its content, counted from 1. */
  private readonly writtenBy: Uint32Array;
  /** The pages of inline buckets get the ids after the last slot. */
  private readonly inlinePages: Uint8Array[] = [];
  /** The slot of each page whose header names another slot. */
  private readonly misplaced = new Map<number, number>();

  private constructor(file: DiskFile, pageSize: number, isUnreadable: UnreadableTest) {
    this.file = file;
    this.pageSize = pageSize;
    this.isUnreadable = isUnreadable;
    this.slots = Math.floor(file.size() / pageSize);
    this.actual = new PageChecksums(pageSize, this.slots);
    this.writtenBy = new Uint32Array(this.slots);
  }

  /** Reads the whole file once. The caller closes the file after the last use of the result. */
  static async scan(deps: DatabaseDeps, file: DiskFile, isUnreadable: UnreadableTest): Promise<DamagedFile> {
    const slice = new Slice(deps.clock);
    const metas = readMetas(file);
    const records = await readChecksumRecords(deps.disk, file.path);
    const pageSize = (metas[0] ?? records[0]?.meta)?.pageSize ?? guessPageSize(file);
    const damaged = new DamagedFile(file, pageSize, isUnreadable);
    await damaged.readSlots();
    const own = records.filter(({ meta }) => meta.pageSize === pageSize);
    await damaged.findCommits(metas, own, slice);
    await damaged.repair(slice);
    for (const [i, record] of own.entries()) {
      const added = (id: number, checksum: number) => {
        if (id < damaged.slots && damaged.actual.get(id) === checksum) damaged.writtenBy[id] = i + 1;
      };
      await visitSlots(record, { added, removed() {} }, slice);
    }
    return damaged;
  }

  /**
   * Tells whether the checksum file has the newest commit. A page that it does not know is then damaged or very old.
   */
  get hasChecksums(): boolean {
    return this.commits[0]?.checksums !== undefined;
  }

  /** Tells whether some commit of the checksum file has written this page as it is now. */
  isRecorded(id: number): boolean {
    const { writtenBy } = this;
    const pages = writtenBy.subarray(id, id + this.slotsOf(id));
    return pages.length > 0 && pages.every((record) => record > 0 && record === writtenBy[id]);
  }

  /** Returns the number of slots that the header of a page claims. */
  slotsOf(id: number): number {
    return id >= this.slots ? 0 : Math.min(this.slots - id, 1 + readUint32LE(this.read(id, 1), 12));
  }

  read(id: number, slots: number): Uint8Array {
    const bytes = new Uint8Array(slots * this.pageSize);
    this.file.readSync(bytes, id * this.pageSize);
    for (const [slot, content] of this.repaired)
      if (slot >= id && slot < id + slots) bytes.set(content, (slot - id) * this.pageSize);
    return bytes;
  }

  /** Gives the page of an inline bucket an id for {@link leaf}. */
  addInline(page: Uint8Array): number {
    return this.slots + this.inlinePages.push(page) - 1;
  }

  /** Returns the elements of a leaf, except those that lie outside the page or in a damaged slot. */
  leaf(id: number): SalvagedLeaf {
    const { pageSize, writtenBy } = this;
    const inline = this.inlinePages[id - this.slots];
    if (inline !== undefined) {
      const leaf = parseLeaf(inline, () => true);
      return { ...leaf, isWhole: leaf.isWhole && claimedBytes(inline) === inline.length };
    }
    const isIntact = (slot: number) =>
      this.hasChecksums
        ? writtenBy[slot] !== 0 && writtenBy[slot] === writtenBy[id]
        : !this.isUnreadable(slot * pageSize, pageSize);
    if (!isIntact(id)) return { elements: [], isWhole: false };
    const head = this.read(id, 1);
    // A flipped bit in the header or in an element must not cause a huge read.
    const slots = Math.min(this.slots - id, 1 + readUint32LE(head, 12), Math.ceil(claimedBytes(head) / pageSize));
    const bytes = slots > 1 ? this.read(id, slots) : head;
    let hasEmptySlot = false;
    const leaf = parseLeaf(bytes, (start, end) => {
      for (let slot = Math.floor(start / pageSize); slot * pageSize < end; slot++) {
        if (!isIntact(id + slot)) return false;
        if (slot === 0 || writtenBy[id] !== 0) continue;
        // Another page has been written into this one, by a later commit or by mistake.
        if (this.leaves.has(id + slot) || this.branches.has(id + slot)) return false;
        const part = bytes.subarray(Math.max(start, slot * pageSize), Math.min(end, (slot + 1) * pageSize));
        hasEmptySlot ||= part.length >= sectorBytes && isZero(part);
      }
      return true;
    });
    return hasEmptySlot ? { ...leaf, isWhole: false } : leaf;
  }

  private async readSlots(): Promise<void> {
    const { pageSize, slots } = this;
    const window = new FileWindow(this.file);
    for (let position = 0; position < slots * pageSize; position += windowBytes) {
      const bytes = await window.load(position, Math.min(windowBytes, slots * pageSize - position));
      for (let at = 0; at + pageSize <= bytes.length; at += pageSize)
        this.noteSlot((position + at) / pageSize, bytes.subarray(at, at + pageSize));
    }
  }

  private noteSlot(id: number, bytes: Uint8Array): void {
    this.actual.compute(id, bytes);
    this.leaves.delete(id);
    this.branches.delete(id);
    const [named, flags] = [readUint64LE(bytes, 0), readUint16LE(bytes, 8)];
    if (flags === PageFlag.branch && named === id) this.branches.add(id);
    const isLeaf =
      flags === PageFlag.leaf && (named === id || readUint16LE(bytes, 10) * elementBytes === firstPositionOf(bytes));
    if (isLeaf) this.leaves.add(id);
    if (named !== id && (isLeaf || flags === PageFlag.branch)) this.misplaced.set(named, id);
  }

  private async findCommits(metas: readonly Meta[], records: readonly ChecksumRecord[], slice: Slice): Promise<void> {
    const ofMetas = metas.map((meta) => records[findRecord(records, meta)]);
    const kept = records.filter(({ meta }) => records.at(-1)?.keptTxids.includes(meta.txid));
    const wanted = new Set([...records.slice(-2), ...ofMetas, ...kept]);
    for (const [i, record] of records.entries()) {
      if (!wanted.has(record)) continue;
      const checksums = new PageChecksums(this.pageSize, record.meta.highWaterMark);
      for (const each of records.slice(0, i + 1)) await visitSlots(each, updaterOf(checksums), slice);
      if (checksums.digest === record.meta.stamp.digest) this.commits.unshift({ meta: record.meta, checksums });
    }
    const others = metas.filter((_, i) => ofMetas[i] === undefined).map((meta) => ({ meta, checksums: undefined }));
    // Another program may have written the file after the last record.
    if (ofMetas[0] === undefined) this.commits.unshift(...others);
    else this.commits.push(...others);
  }

  /** Searches the right content of the slots of the newest recorded commit that do not match their checksums. */
  private async repair(slice: Slice): Promise<void> {
    const expected = this.commits[0]?.checksums;
    let attempts = 0;
    for (const id of expected?.used.ids() ?? []) {
      const checksum = expected?.get(id) as number;
      if (id >= this.slots || this.actual.get(id) === checksum) continue;
      const place = this.misplaced.get(id);
      const isElsewhere = place !== undefined && this.actual.get(place) === checksum;
      const bytes = this.read(isElsewhere ? place : id, 1);
      if (!isElsewhere && (isZero(bytes) || attempts++ >= repairsMax || expected?.flipBack(id, bytes) !== true))
        continue;
      this.repaired.set(id, bytes);
      this.noteSlot(id, bytes);
      await slice.rest();
    }
  }
}

const isZero = (bytes: Uint8Array): boolean => bytes.every((byte) => byte === 0);
/** The first key follows the last element. */
const firstPositionOf = (page: Uint8Array): number => readUint32LE(page, pageHeaderBytes + 4);

/** Returns the valid meta pages, the newer one first. */
function readMetas(file: DiskFile): Meta[] {
  return [0, ...pageSizes]
    .flatMap((position) => {
      const bytes = new Uint8Array(metaBytes);
      file.readSync(bytes, position);
      const meta = attempt(() => decodeMeta(bytes, 0));
      return typeof meta === 'object' && (position === 0 || position === meta.pageSize) ? [meta] : [];
    })
    .sort((a, b) => b.txid - a.txid);
}

/** Returns the size with which most of the first pages have their own id. */
function guessPageSize(file: DiskFile): number {
  const header = new Uint8Array(8);
  const countFor = (pageSize: number) =>
    Array.from({ length: 256 }, (_, i) => i + 2).filter(
      (id) => file.readSync(header, id * pageSize) === 8 && readUint64LE(header, 0) === id,
    ).length;
  const counts = pageSizes.map(countFor);
  return pageSizes[counts.indexOf(Math.max(...counts))] as number;
}

/** Returns the positions of the key and the value of an element, and of its end. */
function boundsOf(page: Uint8Array, index: number): [number, number, number] {
  const element = pageHeaderBytes + index * elementBytes;
  const start = element + readUint32LE(page, element + 4);
  const middle = start + readUint32LE(page, element + 8);
  return [start, middle, middle + readUint32LE(page, element + 12)];
}

function claimedBytes(head: Uint8Array): number {
  const count = readUint16LE(head, 10);
  if (pageHeaderBytes + count * elementBytes > head.length) return Number.POSITIVE_INFINITY;
  let bytes = pageHeaderBytes;
  for (let i = 0; i < count; i++) bytes = Math.max(bytes, boundsOf(head, i)[2]);
  return bytes;
}

/** Writers leave no space between the elements, so a changed count, position or size shows. */
function parseLeaf(page: Uint8Array, isIntact: (start: number, end: number) => boolean): SalvagedLeaf {
  if (page.length < pageHeaderBytes) return { elements: [], isWhole: false };
  const count = readUint16LE(page, 10);
  const elements: LeafElement[] = [];
  let next = pageHeaderBytes + count * elementBytes;
  let isWhole = true;
  for (let i = 0, at = pageHeaderBytes; i < count && at + elementBytes <= page.length; i++, at += elementBytes) {
    const [start, middle, end] = boundsOf(page, i);
    isWhole &&= start === next;
    next = end;
    if (end > page.length || !isIntact(at, at + elementBytes) || !isIntact(start, end)) continue;
    const isBucket = ((page[at] as number) & bucketElementFlag) !== 0;
    elements.push({ key: page.subarray(start, middle), value: page.subarray(middle, end), isBucket });
  }
  return { elements, isWhole: isWhole && elements.length === count };
}
