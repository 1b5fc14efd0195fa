import { readUint64BE, readUint64LE } from '@quorate/base';
import { type CommitMark, type DamagedCommit, DamagedTree, type Slice, type TreePart } from '@quorate/bbolt';
import { BucketId, bucketNames, MetaKey, type PlainBucketId } from '@quorate/storage';
import { pairsOf, plainBucketIds, valueIn } from './plain-buckets.ts';
import { after, allPositions, follows, later, mainOf, type Position, positionOfKey, type Span } from './positions.ts';
import { isNextRecord, type Leaf, type RecordLeaves } from './record-leaves.ts';

/** Leaves that have all records of a commit within a span. */
export interface Run extends Span {
  readonly source: RecordLeaves;
  readonly ids: readonly number[];
}

/** What is left of one commit of a database. */
export interface Checkpoint {
  readonly tree: DamagedTree;
  readonly source: RecordLeaves;
  /** The last entry that the commit contains. It is undefined in a database that a backup has built. */
  readonly index: number | undefined;
  readonly term: number;
  readonly mark: CommitMark | undefined;
  /** It is undefined if the last records are lost. */
  readonly revision: number | undefined;
  /** Up to this revision, the commit has only the records that were current then. */
  readonly finished: number;
  /** After this revision, the commit has all records. */
  readonly scheduled: number;
  readonly runs: readonly Run[];
  readonly damagedBuckets: ReadonlySet<PlainBucketId>;
  /** Checksums confirm all pages that were used. */
  readonly isVerified: boolean;
  /** The file has had no later commit. */
  readonly isNewest: boolean;
}

/** Returns the commits of a file whose roots are readable, the newest first. */
export async function readCheckpoints(source: RecordLeaves, slice: Slice): Promise<Checkpoint[]> {
  const found: Checkpoint[] = [];
  for (const commit of source.file.commits) {
    const checkpoint = await readCommit(source, commit, slice);
    if (checkpoint !== undefined) found.push(checkpoint);
  }
  const orphan = found[0]?.isNewest === true ? undefined : await readNewestOrphan(source, slice);
  if ((orphan?.index ?? 0) > (found[0]?.index ?? 0)) found.unshift(orphan as Checkpoint);
  source.compacted = Math.max(0, ...found.map(({ scheduled }) => scheduled));
  return found;
}

function numberOf(tree: DamagedTree, name: string): number {
  const value = valueIn(tree, BucketId.meta, name);
  return value === undefined ? 0 : readUint64BE(value, 0);
}

async function readCommit(
  source: RecordLeaves,
  root: DamagedCommit | number,
  slice: Slice,
): Promise<Checkpoint | undefined> {
  const { file } = source;
  const [tree, commit] = [new DamagedTree(file, root), typeof root === 'number' ? undefined : root];
  const index = numberOf(tree, MetaKey.consistentIndex);
  if (index === 0) return undefined;
  const damagedBuckets = new Set<PlainBucketId>();
  for (const id of plainBucketIds) for (const pair of pairsOf(tree, id)) if (pair === undefined) damagedBuckets.add(id);
  if (valueIn(tree, BucketId.auth, 'authRevision') === undefined) damagedBuckets.add(BucketId.auth);
  const finished = numberOf(tree, MetaKey.finishedCompactRevision);
  const scheduled = Math.max(finished, numberOf(tree, MetaKey.scheduledCompactRevision));
  const isChecked = commit?.checksums !== undefined;
  const builder = new RunBuilder(source, scheduled, isChecked);
  for (const part of tree.parts('key')) {
    builder.add(part);
    if (slice.spent()) await slice.rest();
  }
  const { runs, revision } = builder.finish(tree.detachedLeaves());
  const isVerified = isChecked || tree.matchesStamp();
  if (isVerified) for (const { ids } of runs) for (const id of ids) source.markVerified(id);
  const [term, mark, isNewest] = [numberOf(tree, MetaKey.term), commit?.meta.stamp?.mark, commit === file.commits[0]];
  return { tree, source, index, term, mark, revision, finished, scheduled, runs, damagedBuckets, isVerified, isNewest };
}

/** Later commits may have reused the pages to which a root without a meta page points. */
async function readNewestOrphan(source: RecordLeaves, slice: Slice): Promise<Checkpoint | undefined> {
  const { file, roots } = source;
  const indexes: number[] = [];
  for (const id of [...roots]) {
    const tree = new DamagedTree(file, id);
    indexes.push(numberOf(tree, MetaKey.consistentIndex));
    // A small bucket is stored within its root. A restore lowers the index, so any root may have the last records.
    const [part] = tree.parts('key');
    if (part !== undefined && part.id >= file.slots && !part.isLost) source.add(part.id);
    if (slice.spent()) await slice.rest();
  }
  const root = roots[indexes.indexOf(indexes.reduce((a, b) => Math.max(a, b), 0))];
  const found = root === undefined ? undefined : await readCommit(source, root, slice);
  if (found === undefined) return undefined;
  let end = 0n;
  for (const { to, isWhole } of source.all()) if (isWhole) end = later(end, to);
  const isTree = found.runs.length > 1 || (found.runs[0]?.ids.length ?? 0) > 1 || file.branches.size === 0;
  const isLast = isTree && !file.hasChecksums && after(found.revision ?? 0) >= end;
  if (isLast) return { ...found, isNewest: true };
  const hasPages = (id: PlainBucketId) => readUint64LE(found.tree.buckets.get(bucketNames[id]) ?? new Uint8Array(8), 0);
  const damagedBuckets = new Set([...found.damagedBuckets, ...plainBucketIds.filter(hasPages)]);
  return { ...found, runs: [], revision: undefined, damagedBuckets, isNewest: false };
}

/** Joins the leaves of bucket `key`. Without checksums, it believes only the records, and not the keys of branches. */
class RunBuilder {
  private readonly source: RecordLeaves;
  private readonly scheduled: number;
  private readonly isChecked: boolean;
  private readonly runs: { from: Position; to: Position; source: RecordLeaves; ids: number[] }[] = [];
  private readonly holes: Span[] = [];
  /** The last part is intact, so the next leaf can continue its run. */
  private isOpen = true;
  private last: Position = allPositions.from - 1n;

  constructor(source: RecordLeaves, scheduled: number, isChecked: boolean) {
    this.source = source;
    this.scheduled = scheduled;
    this.isChecked = isChecked;
    this.runs.push({ from: allPositions.from, to: allPositions.from, source, ids: [] });
  }

  add({ id, low, high, isLost }: TreePart): void {
    const { source, runs, isChecked } = this;
    if (id >= source.file.slots && !isLost) source.add(id);
    const leaf = isLost ? undefined : source.leaf(id);
    const bounds = {
      from: (low && positionOfKey(low)) ?? allPositions.from,
      to: (high && positionOfKey(high)) ?? allPositions.to,
    };
    if (leaf === undefined && !isLost && low === undefined && high === undefined) {
      const { elements, isWhole } = source.file.leaf(id);
      if (isWhole && elements.length === 0) return;
    }
    if (leaf === undefined || !this.fits(leaf, bounds)) {
      this.holes.push(bounds);
      this.isOpen = false;
      return;
    }
    const { from, to } = isChecked ? bounds : leaf;
    const continues =
      isChecked || follows(this.last, leaf.from) || leaf.from <= after(this.scheduled) || this.beginsAfterGap(leaf);
    if (!this.isOpen || !continues) runs.push({ from, to, source, ids: [] });
    const run = runs.at(-1) as (typeof runs)[number];
    run.ids.push(id);
    [run.to, this.last, this.isOpen] = [to, leaf.to - 1n, true];
  }

  /** @param detached intact leaves of the commit whose branches are lost */
  finish(detached: readonly number[]): Pick<Checkpoint, 'runs' | 'revision'> {
    const { source, runs } = this;
    if (this.isStale()) return { runs: [], revision: undefined };
    const leaves = detached.flatMap((id) => source.leaf(id) ?? []).sort((a, b) => Number(a.from - b.from));
    for (const hole of leaves.length === 0 ? [] : this.holes) {
      const within = leaves.filter(({ from }) => hole.from <= from && from < hole.to);
      if (within.length === 0) continue;
      runs.push({ ...hole, source, ids: within.map(({ id }) => id) });
      if (hole.to === allPositions.to) [this.last, this.isOpen] = [(within.at(-1) as Leaf).to - 1n, true];
    }
    runs.sort((a, b) => Number(a.from - b.from || a.to - b.to));
    const revision = this.isOpen ? Math.max(mainOf(this.last), this.scheduled) : undefined;
    if (revision !== undefined) (runs.at(-1) as (typeof runs)[number]).to = after(revision);
    return { runs: runs.filter(({ from, to }) => from < to), revision };
  }

  /**
   * An old page in the place of a branch gives a tree that ends before the compaction, although records follow that.
   */
  private isStale(): boolean {
    if (this.isChecked || !this.isOpen || mainOf(this.last) >= this.scheduled) return false;
    for (const { to, isWhole } of this.source.all()) if (isWhole && to > after(this.scheduled)) return true;
    return false;
  }

  private beginsAfterGap({ id }: Leaf): boolean {
    const [first] = this.source.records(id);
    return first !== undefined && isNextRecord(this.last, first);
  }

  private fits(leaf: Leaf, bounds: Span): boolean {
    const isInPlace = bounds.from <= leaf.from && leaf.to <= bounds.to && leaf.from > this.last;
    return leaf.isWhole && (this.isChecked || (isInPlace && leaf.denseFrom <= this.scheduled + 1));
  }
}
