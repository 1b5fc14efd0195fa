import { attempt, equalBytes } from '@quorate/base';
import type { DamagedFile, LeafElement, Slice } from '@quorate/bbolt';
import { encodeRestoreMarker, isRestoreMarker, KeyValueFields, recordLengthOf } from '@quorate/state-machine';
import { confirmedUnsafeRevision, tombstoneKeyBytes } from '@quorate/storage';
import { follows, mainOf, type Position, positionOf, positionOfKey, type Span, subOf } from './positions.ts';

/** A record of bucket `key`. */
export interface StoredRecord {
  readonly position: Position;
  readonly isTombstone: boolean;
  readonly value: Uint8Array;
  readonly key: Uint8Array;
  /** A checksum confirms the record. */
  readonly isVerified: boolean;
  /** A checksum shows that the file has damage which nothing locates, and none confirms this record. */
  readonly isSuspect: boolean;
}

/** A leaf with records. Its span reaches from the first record to the last one. */
export interface Leaf extends Span {
  readonly source: RecordLeaves;
  readonly id: number;
  /** The leaf has all records that it was written with. */
  readonly isWhole: boolean;
  /** From this revision on, the records of the leaf follow each other. It is 0 if all do. */
  readonly denseFrom: number;
}

/** Tells whether a history without a compaction can have no record between a position and this record. */
export const isNextRecord = (previous: Position, { position, value }: StoredRecord): boolean =>
  follows(previous, position) ||
  (isRestoreMarker(value) && equalBytes(value, encodeRestoreMarker(mainOf(previous), mainOf(position))));

const Flag = { hasRecords: 1, whole: 2, verified: 4 } as const;
/** The numbers for each leaf: two for the first position, two for the last position, and `denseFrom`. */
const width = 5;

/** Describes all leaves of a file that have records, whether or not a commit uses them. It holds no record. */
export class RecordLeaves {
  readonly file: DamagedFile;
  /** The highest revision that a readable commit of the file has compacted. */
  compacted = 0;
  /** The records from this position on are not proven to be of the same history as those of the other files. */
  limit: Position | undefined;
  /** The file has records at this revision, which has reached `revisionLimit`. */
  unsafeRevision: bigint | undefined;
  /** The leaves that may be the root of a commit. */
  readonly roots: number[] = [];
  /** The file has a checksum that can fail without showing which page is damaged. */
  readonly isSuspect: boolean;
  private flags: Uint8Array;
  private numbers: Float64Array;
  private readonly fields = new KeyValueFields();

  constructor(file: DamagedFile, isSuspect: boolean) {
    this.file = file;
    this.isSuspect = isSuspect;
    this.flags = new Uint8Array(file.slots);
    this.numbers = new Float64Array(width * this.flags.length);
  }

  async addAll(slice: Slice): Promise<void> {
    for (const id of this.file.leaves.ids()) {
      this.add(id);
      if (slice.spent()) await slice.rest();
    }
  }

  add(id: number): void {
    if (id >= this.flags.length) this.grow(id + 1);
    const leaf = this.file.leaf(id);
    if (leaf.elements.some(({ isBucket }) => isBucket)) this.roots.push(id);
    this.unsafeRevision ??= confirmedUnsafeRevision(leaf.elements.map(({ key }) => key));
    const records = this.parse(id, leaf.elements);
    const positions = records.map(({ position }) => position);
    const [first, last] = [positions[0], positions.at(-1)];
    if (first === undefined || last === undefined) return;
    const resumed = records.findLast(
      (record, i) => i > 0 && !isNextRecord(positions[i - 1] as Position, record),
    )?.position;
    const denseFrom = resumed === undefined ? 0 : mainOf(resumed - 1n) + 1;
    const split = (position: Position) => [mainOf(position), subOf(position)];
    this.numbers.set([...split(first), ...split(last), denseFrom], width * id);
    const isWhole = leaf.isWhole && positions.length === leaf.elements.length;
    this.flags[id] = Flag.hasRecords | (isWhole ? Flag.whole : 0);
    if (this.file.isRecorded(id) || (this.file.hasChecksums && id < this.file.slots)) this.markVerified(id);
  }

  markVerified(id: number): void {
    this.flags[id] = (this.flags[id] as number) | Flag.verified;
  }

  /** @returns undefined if the page has no records */
  leaf(id: number): Leaf | undefined {
    if (!this.has(id, Flag.hasRecords)) return undefined;
    const at = (i: number) => this.numbers[width * id + i] as number;
    const [from, to] = [positionOf(at(0), at(1)), positionOf(at(2), at(3)) + 1n];
    return { source: this, id, from, to, isWhole: this.has(id, Flag.whole), denseFrom: at(4) };
  }

  *all(): Generator<Leaf> {
    for (let id = 0; id < this.flags.length; id++) {
      const leaf = this.leaf(id);
      if (leaf !== undefined) yield leaf;
    }
  }

  /** Reads the plausible records of a leaf, in ascending order. */
  records(id: number): StoredRecord[] {
    const records = this.parse(id, this.file.leaf(id).elements);
    return records.filter(({ position }) => this.limit === undefined || position < this.limit);
  }

  /** Inline buckets have ids after those of the pages. */
  private grow(count: number): void {
    const { flags, numbers } = this;
    [this.flags, this.numbers] = [new Uint8Array(count), new Float64Array(width * count)];
    this.flags.set(flags);
    this.numbers.set(numbers);
  }

  private has(id: number, flag: number): boolean {
    return ((this.flags[id] ?? 0) & flag) !== 0;
  }

  private parse(id: number, elements: readonly LeafElement[]): StoredRecord[] {
    const isVerified = this.has(id, Flag.verified);
    const isSuspect = this.isSuspect && !isVerified;
    const records: StoredRecord[] = [];
    for (const { key, value, isBucket } of elements) {
      const position = isBucket ? undefined : positionOfKey(key);
      const isTombstone = key.length === tombstoneKeyBytes;
      if (position === undefined || !this.isPlausible(mainOf(position), isTombstone, value)) continue;
      // A put repeats its revision in its value, so the order can be wrong only because of a tombstone.
      while (!isTombstone && records.at(-1)?.isTombstone && (records.at(-1)?.position as Position) >= position)
        records.pop();
      if (position <= (records.at(-1)?.position ?? 0n)) continue;
      const name = value.subarray(this.fields.keyStart, this.fields.keyEnd);
      records.push({ position, isTombstone, value, key: name, isVerified, isSuspect });
    }
    return records;
  }

  private isPlausible(main: number, isTombstone: boolean, value: Uint8Array): boolean {
    const fields = attempt(() => this.fields.read(value));
    if (fields === undefined) return false;
    const { keyStart, keyEnd, create, mod, version, valueStart, valueEnd, lease } = fields;
    if (isTombstone) return keyEnd > keyStart && keyEnd === value.length;
    if (isRestoreMarker(value)) return value.length === 0 || equalBytes(value, encodeRestoreMarker(create, main));
    const length = recordLengthOf(keyEnd - keyStart, create, mod, version, valueEnd - valueStart, lease);
    return length === value.length && keyEnd > keyStart && mod === main && create > 0 && create <= mod && version > 0;
  }
}
