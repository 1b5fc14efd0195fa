import { attempt, compareBytes, copyBytes, latin1FromBytes, readUint64LE } from '@quorate/base';
import { bucketHeaderBytes, decodeBucketHeader } from './bucket-header.ts';
import { parsePage } from './page.ts';
import { PageChecksums } from './page-checksums.ts';
import { PageSet } from './page-set.ts';
import type { DamagedCommit, DamagedFile, LeafElement } from './salvage-file.ts';

/** A leaf, or a lost page with all pages below it. It has the keys from `low` up to, but not including, `high`. */
export interface TreePart {
  readonly id: number;
  readonly low: Uint8Array | undefined;
  readonly high: Uint8Array | undefined;
  readonly isLost: boolean;
}

/** No real tree is this deep, but damaged branches can form a cycle. */
const depthMax = 32;

/** Walks the buckets of one commit of a damaged file, and continues after each lost page. */
export class DamagedTree {
  /** The value of each readable bucket of the root, by its name. */
  readonly buckets = new Map<string, Uint8Array>();
  private readonly file: DamagedFile;
  private readonly commit: DamagedCommit | undefined;
  /** The slots that the walks have come to, including those of lost pages. */
  private readonly reached = new PageSet();

  /** @param root a commit, or a page that looks like the root of one */
  constructor(file: DamagedFile, root: DamagedCommit | number) {
    this.file = file;
    this.commit = typeof root === 'number' ? undefined : root;
    const parts = this.walk(typeof root === 'number' ? root : root.meta.rootId, undefined, undefined, 0);
    for (const element of this.elementsIn(parts))
      if (element?.isBucket === true) this.buckets.set(latin1FromBytes(element.key), copyBytes(element.value));
  }

  /** Yields the parts of a bucket in the order of their keys. It reads the branches, and checks no order in a leaf. */
  *parts(name: string): Generator<TreePart> {
    const value = this.buckets.get(name);
    const header = value && attempt(() => decodeBucketHeader(value, Number.POSITIVE_INFINITY));
    const all = { low: undefined, high: undefined };
    if (value === undefined || header === undefined) yield { ...all, id: 0, isLost: true };
    else if (header.rootId !== 0) yield* this.walk(header.rootId, undefined, undefined, 0);
    else yield { ...all, id: this.file.addInline(value.subarray(bucketHeaderBytes)), isLost: false };
  }

  /** Yields the elements of a bucket, and undefined where some may be missing. */
  elements(name: string): Generator<LeafElement | undefined> {
    return this.elementsIn(this.parts(name));
  }

  /** Tells whether the stamp of the commit confirms all its pages. Call it after a walk through all buckets. */
  matchesStamp(): boolean {
    const sums = new PageChecksums(this.file.pageSize, this.file.slots);
    for (const id of this.reached.ids()) {
      sums.set(id, this.file.actual.get(id));
      sums.use(id);
    }
    return sums.digest === this.commit?.meta.stamp?.digest;
  }

  /**
   * Returns the leaves of the commit that are below lost branches. Call it after a walk through all buckets.
   * @returns none, unless the checksums show that all those leaves are intact
   */
  detachedLeaves(): number[] {
    const detached = [...(this.commit?.checksums?.used.ids(this.reached) ?? [])];
    return detached.every((id) => this.matches(id)) ? detached.filter((id) => this.file.leaves.has(id)) : [];
  }

  private *elementsIn(parts: Iterable<TreePart>): Generator<LeafElement | undefined> {
    for (const { id, low, high, isLost } of parts) {
      const { elements, isWhole } = isLost ? { elements: [], isWhole: false } : this.file.leaf(id);
      if (!isWhole) yield undefined;
      for (const element of elements) yield isWithin(element.key, low, high) ? element : undefined;
    }
  }

  private matches(id: number): boolean {
    const { file, commit } = this;
    const expected = commit?.checksums;
    return id < file.slots && (expected === undefined || expected.get(id) === file.actual.get(id));
  }

  private *walk(id: number, low: TreePart['low'], high: TreePart['high'], depth: number): Generator<TreePart> {
    const { file } = this;
    const isPage = depth < depthMax && this.matches(id) && (file.leaves.has(id) || file.branches.has(id));
    const slots = isPage ? file.slotsOf(id) : 1;
    let isLost = !isPage;
    for (let slot = id; slot < Math.min(id + slots, file.slots); slot++) {
      this.reached.add(slot);
      isLost ||= !this.matches(slot);
    }
    if (isLost || file.leaves.has(id)) {
      yield { id, low, high, isLost: isLost || readUint64LE(file.read(id, 1), 0) !== id };
      return;
    }
    const children = this.childrenOf(id, slots, low, high);
    if (children === undefined) yield { id, low, high, isLost: true };
    for (const [i, { child, key }] of children?.entries() ?? [])
      yield* this.walk(child, i === 0 ? low : key, children?.[i + 1]?.key ?? high, depth + 1);
  }

  private childrenOf(id: number, slots: number, low: TreePart['low'], high: TreePart['high']) {
    // A flipped bit in the header must not cause a huge read. Four of the longest keys fit into this many slots.
    const page = attempt(() => parsePage(id, this.file.read(id, Math.min(slots, 256)), 2 ** 31));
    if (page === undefined) return undefined;
    const children = Array.from({ length: page.count }, (_, i) => ({
      child: page.childId(i),
      key: page.bytes.subarray(page.keyStart(i), page.valueStart(i)),
    }));
    const isOrdered = children.every(({ key }, i) => isWithin(key, low, children[i + 1]?.key ?? high));
    return isOrdered ? children : undefined;
  }
}

const isWithin = (key: Uint8Array, low: TreePart['low'], high: TreePart['high']): boolean =>
  (low === undefined || compareBytes(low, key) <= 0) && (high === undefined || compareBytes(key, high) < 0);
