import { allocateUnsafe, equalBytes } from './bytes.ts';
import { nextBelow, type Random } from './random.ts';

const pageSizeBytes = 4096;
/** A disk writes one sector atomically: a power failure tears a write only between sectors. */
const sectorSizeBytes = 512;

/**
 * Stores sparse bytes in pages of 4 KiB; a missing page reads as zeros. Two objects may share pages, see
 * {@link MemoryContent}.
 */
class Pages {
  size = 0;
  readonly pages: (Uint8Array | undefined)[] = [];

  read(target: Uint8Array, position: number): number {
    const length = Math.max(0, Math.min(target.length, this.size - position));
    for (let filled = 0; filled < length;) {
      const start = (position + filled) % pageSizeBytes;
      const count = Math.min(pageSizeBytes - start, length - filled);
      const page = this.pages[(position + filled - start) / pageSizeBytes];
      if (page === undefined) target.fill(0, filled, filled + count);
      else target.set(page.subarray(start, start + count), filled);
      filled += count;
    }
    return length;
  }

  /** Writes the bytes. A page that is shared with `other` is copied first. */
  write(source: Uint8Array, position: number, other: Pages): void {
    const end = position + source.length;
    for (let writePosition = position; writePosition < end;) {
      const start = writePosition % pageSizeBytes;
      const count = Math.min(pageSizeBytes - start, end - writePosition);
      const page = this.ownPage((writePosition - start) / pageSizeBytes, count === pageSizeBytes, other);
      page.set(source.subarray(writePosition - position, writePosition - position + count), start);
      writePosition += count;
    }
    this.size = Math.max(this.size, end);
  }

  /** Inverts bits of a byte, even when the page is shared. */
  invert(position: number, mask: number): void {
    const index = Math.floor(position / pageSizeBytes);
    const page = this.pages[index];
    if (page !== undefined) page[position % pageSizeBytes] = (page[position % pageSizeBytes] as number) ^ mask;
  }

  /** Returns an object with the same pages. */
  share(): Pages {
    const other = new Pages();
    other.size = this.size;
    for (const page of this.pages) other.pages.push(page);
    return other;
  }

  bytes(): Uint8Array {
    const bytes = allocateUnsafe(this.size);
    this.read(bytes, 0);
    return bytes;
  }

  sharesPage(position: number, other: Pages): boolean {
    const index = Math.floor(position / pageSizeBytes);
    return this.pages[index] === other.pages[index];
  }

  truncate(size: number, other: Pages): void {
    if (size < this.size) {
      const index = Math.floor(size / pageSizeBytes);
      const start = size % pageSizeBytes;
      if (start > 0 && this.pages[index] !== undefined) this.ownPage(index, false, other).fill(0, start);
      this.pages.length = Math.min(this.pages.length, start > 0 ? index + 1 : index);
    }
    this.size = size;
  }

  private ownPage(index: number, overwritten: boolean, other: Pages): Uint8Array {
    const page = this.pages[index];
    if (page !== undefined && page !== other.pages[index]) return page;
    const own = page === undefined && !overwritten ? new Uint8Array(pageSizeBytes) : allocateUnsafe(pageSizeBytes);
    if (page !== undefined && !overwritten) own.set(page);
    while (this.pages.length < index) this.pages.push(undefined);
    this.pages[index] = own;
    return own;
  }
}

const noPages = new Pages();

/** The bytes of a file on the device, and the bytes that it would have without any damage. */
export interface InspectedFile {
  readonly stored: Uint8Array;
  readonly written: Uint8Array;
}

/** A change that is not synced yet. */
type Change =
  | { readonly kind: 'write'; readonly data: Uint8Array; readonly position: number; readonly isRepair: boolean }
  | { readonly kind: 'truncate'; readonly size: number };

/**
 * The content of one file: the current bytes, the bytes that a power failure would leave, and the changes between the
 * two in order.
 */
export class MemoryContent {
  private current = new Pages();
  private durable = new Pages();
  /** The bytes that the file would have without any damage. They are tracked from the first damage on. */
  private written: Pages | undefined;
  private changes: Change[] = [];
  /** The number of the first element of `changes`, counted from the first change of the file. */
  private firstChange = 0;

  get size(): number {
    return this.current.size;
  }

  /** Identifies everything changed so far, for {@link syncUpTo}. */
  get mark(): number {
    return this.firstChange + this.changes.length;
  }

  read(target: Uint8Array, position: number): number {
    return this.current.read(target, position);
  }

  /** Reads what the device has after it has got all changes. */
  readDevice(target: Uint8Array, position: number): number {
    if (this.written === undefined) return this.read(target, position);
    const device = this.durable.share();
    for (const change of this.changes) apply(device, change, this.durable);
    return device.read(target, position);
  }

  inspect(): InspectedFile {
    const stored = allocateUnsafe(this.size);
    this.readDevice(stored, 0);
    return { stored, written: this.written?.bytes() ?? stored };
  }

  /** Writes `data` and keeps a reference to it. */
  write(data: Uint8Array, position: number): void {
    if (data.length === 0) return;
    this.current.write(data, position, this.durable);
    const before = this.written && allocateUnsafe(data.length);
    const isRepair =
      before !== undefined && this.written?.read(before, position) === data.length && equalBytes(before, data);
    this.written?.write(data, position, noPages);
    this.changes.push({ kind: 'write', data, position, isRepair });
  }

  /** Damages a byte in a way that neither a sync nor a crash can undo. */
  rot(position: number, mask: number): void {
    this.trackWritten();
    if (!this.current.sharesPage(position, this.durable)) this.durable.invert(position, mask);
    this.current.invert(position, mask);
    this.damageUnsynced(position, position + 1);
  }

  /** Overwrites bytes of the file in a way that neither a sync nor a crash can undo. */
  overwrite(data: Uint8Array, position: number, sparesCache = false): void {
    this.trackWritten();
    if (!sparesCache) {
      this.current.write(data, position, this.durable);
      this.damageUnsynced(position, position + data.length);
    }
    const durable = data.subarray(0, Math.max(0, this.durable.size - position));
    if (durable.length > 0) this.durable.write(durable, position, this.current);
  }

  /** Copies damaged bytes into the unsynced writes, which would otherwise restore them on the device. */
  private damageUnsynced(start: number, end: number): void {
    this.changes = this.changes.map((change) => {
      if (change.kind !== 'write' || change.position >= end || change.position + change.data.length <= start)
        return change;
      const [data, from] = [new Uint8Array(change.data), Math.max(start, change.position)];
      this.current.read(data.subarray(from - change.position, end - change.position), from);
      return { ...change, data };
    });
  }

  /** Acknowledges a write, and changes only the size of the file. */
  lose(data: Uint8Array, position: number): void {
    const written = this.trackWritten();
    this.truncate(Math.max(this.size, position + data.length));
    written.write(data, position, noPages);
  }

  /** Cuts off the end of the file in a way that neither a sync nor a crash can undo. */
  cut(size: number): void {
    this.trackWritten();
    this.syncUpTo(this.mark);
    this.current.truncate(size, this.durable);
    this.durable.truncate(size, this.current);
  }

  private trackWritten(): Pages {
    if (this.written === undefined) {
      this.written = new Pages();
      this.written.write(this.current.bytes(), 0, noPages);
    }
    return this.written;
  }

  truncate(size: number): void {
    this.written?.truncate(size, noPages);
    if (size === this.current.size) return;
    this.current.truncate(size, this.durable);
    this.changes.push({ kind: 'truncate', size });
  }

  /** Makes all changes durable that were made before `mark` was read. */
  syncUpTo(mark: number): void {
    const count = mark - this.firstChange;
    if (count <= 0) return;
    const synced = this.changes.splice(0, count);
    this.firstChange = mark;
    if (this.changes.length > 0) {
      for (const change of synced) apply(this.durable, change, this.current);
      return;
    }
    for (const change of synced) this.share(change);
    this.durable.size = this.current.size;
    this.durable.pages.length = Math.min(this.durable.pages.length, this.current.pages.length);
  }

  /**
   * Simulates a power failure. With `random`, each sector of an unsynced write and each unsynced change of the size
   * survives or is lost at random.
   */
  crash(random: Random | undefined, unitBytes = sectorSizeBytes): void {
    if (random !== undefined) {
      // The share of survivors varies from crash to crash, so that "all survive" and "none survives" both occur often.
      const keptOutOf8 = nextBelow(random, 9);
      for (const change of this.changes) this.applyRandomParts(change, random, keptOutOf8, unitBytes);
    }
    if (this.written !== undefined) this.forgetUnsynced(this.written);
    this.firstChange += this.changes.length;
    this.changes = [];
    this.current = this.durable.share();
  }

  /** The loss of an unsynced change is no damage, unless the change has repaired damage. */
  private forgetUnsynced(written: Pages): void {
    for (const change of this.changes) {
      if (change.kind === 'write' && change.isRepair) continue;
      const position = change.kind === 'write' ? change.position : change.size;
      const bytes = allocateUnsafe(change.kind === 'write' ? change.data.length : this.durable.size);
      written.write(bytes.subarray(0, this.durable.read(bytes, position)), position, noPages);
    }
    if (this.changes.length > 0) written.truncate(this.durable.size, noPages);
  }

  private applyRandomParts(change: Change, random: Random, keptOutOf8: number, unitBytes: number): void {
    if (change.kind === 'truncate') {
      if (nextBelow(random, 8) < keptOutOf8) apply(this.durable, change, this.current);
      return;
    }
    const { data, position } = change;
    const end = position + data.length;
    for (let at = position; at < end;) {
      const part = Math.min(unitBytes - (at % unitBytes), end - at);
      if (nextBelow(random, 8) < keptOutOf8) {
        this.durable.write(data.subarray(at - position, at - position + part), at, this.current);
      }
      at += part;
    }
  }

  /**
   * Makes both views equal for this change: the durable one takes the changed pages of the current one instead of
   * copying them.
   */
  private share(change: Change): void {
    const from = change.kind === 'write' ? change.position : change.size;
    const to =
      change.kind === 'write' ? change.position + change.data.length : this.durable.pages.length * pageSizeBytes;
    const last = Math.min(Math.ceil(to / pageSizeBytes), this.current.pages.length);
    for (let index = Math.floor(from / pageSizeBytes); index < last; index++) {
      while (this.durable.pages.length < index) this.durable.pages.push(undefined);
      this.durable.pages[index] = this.current.pages[index];
    }
  }
}

function apply(pages: Pages, change: Change, other: Pages): void {
  if (change.kind === 'write') pages.write(change.data, change.position, other);
  else pages.truncate(change.size, other);
}
