import { allocateUnsafe, copyBytes } from '@quorate/base';
import { type Entry, EntryType, entrySize, MemoryStorage, type Snapshot } from '@quorate/raft';

const blockBytes = 256 * 1024;
const blockEntriesMax = 1024;
/** Longer data stays in its own memory (decision 18). */
const packedBytesMax = 16 * 1024;
const freeBlocksMax = 32;
const unpackedBlocksMax = 64;

/** Consecutive entries. The data of each ends at its number in `ends`, where that of the next begins. */
interface Block {
  readonly firstIndex: number;
  readonly bytes: Uint8Array;
  readonly terms: number[];
  readonly ends: number[];
}

/**
 * A log in memory that can move applied entries into blocks, which it uses again after a compaction. Only a slow
 * follower reads them. As objects they would reach the old generation of the heap, and their memory would be freed long
 * after the compaction.
 *
 *     firstIndex()   blocks   |   entries of MemoryStorage   lastIndex()
 */
export class PackedStorage extends MemoryStorage {
  private blocks: Block[] = [];
  private readonly free: Uint8Array[] = [];
  /** The entries of the blocks that are long or change the configuration, in ascending order. */
  private readonly whole = new Map<number, Entry>();
  /**
   * Raft reads the same entries for each heartbeat response of a probed follower, and thousands of those arrive after a
   * partition.
   */
  private readonly unpacked = new Map<Block, readonly Entry[]>();
  /** The last compacted entry. It is valid only while there are blocks. */
  private compacted = { index: 0, term: 0 };

  /** The index up to which the entries are in blocks, or compacted. */
  get packedIndex(): number {
    return super.firstIndex() - 1;
  }

  /**
   * Moves the entries up to `index` into blocks. They must be committed, because nothing can replace them afterwards.
   */
  pack(index: number): void {
    const { packedIndex } = this;
    if (index <= packedIndex) return;
    if (this.blocks.length === 0) this.compacted = { index: packedIndex, term: super.term(packedIndex) };
    for (const entry of super.entries(packedIndex + 1, index + 1, Number.POSITIVE_INFINITY)) this.add(entry);
    super.compact(index);
  }

  private add(entry: Entry): void {
    const isWhole = entry.type !== EntryType.Normal || entry.data.length > packedBytesMax;
    const length = isWhole ? 0 : entry.data.length;
    let block = this.blocks.at(-1);
    let start = block?.ends.at(-1) ?? 0;
    if (block === undefined || start + length > blockBytes || block.ends.length === blockEntriesMax) {
      block = { firstIndex: entry.index, bytes: this.free.pop() ?? allocateUnsafe(blockBytes), terms: [], ends: [] };
      this.blocks.push(block);
      start = 0;
    }
    if (isWhole) this.whole.set(entry.index, entry);
    else block.bytes.set(entry.data, start);
    block.terms.push(entry.term);
    block.ends.push(start + length);
  }

  override firstIndex(): number {
    return (this.blocks.length === 0 ? this.packedIndex : this.compacted.index) + 1;
  }

  override term(index: number): number {
    if (index >= this.packedIndex || index < this.firstIndex() - 1) return super.term(index);
    if (index === this.compacted.index) return this.compacted.term;
    const block = this.blockOf(index);
    return block.terms[index - block.firstIndex] as number;
  }

  override entries(lo: number, hi: number, maxSize: number): readonly Entry[] {
    const { packedIndex } = this;
    if (lo > packedIndex || lo < this.firstIndex()) return super.entries(lo, hi, maxSize);
    const entries: Entry[] = [];
    let size = 0;
    const fits = (entry: Entry) => {
      size += entrySize(entry);
      return size <= maxSize || entries.length === 0;
    };
    for (let index = lo; index < hi;) {
      const block = index <= packedIndex ? this.blockOf(index) : undefined;
      const source = block === undefined ? super.entries(index, hi, maxSize) : this.unpack(block);
      for (let at = index - (block?.firstIndex ?? index); at < source.length && index < hi; at++, index++) {
        if (!fits(source[at] as Entry)) return entries;
        entries.push(source[at] as Entry);
      }
      if (block === undefined) break;
    }
    return entries;
  }

  /** Copies the data, because a message may still wait for its socket when the block is used again. */
  private unpack(block: Block): readonly Entry[] {
    const { firstIndex, terms, ends } = block;
    const known = this.unpacked.get(block);
    if (known?.length === ends.length) return known;
    const bytes = copyBytes(block.bytes, 0, ends.at(-1));
    const entries = terms.map((term, at): Entry => {
      const index = firstIndex + at;
      const data = bytes.subarray(at === 0 ? 0 : ends[at - 1], ends[at]);
      return this.whole.get(index) ?? { term, index, type: EntryType.Normal, data };
    });
    if (this.unpacked.size === unpackedBlocksMax) this.unpacked.clear();
    this.unpacked.set(block, entries);
    return entries;
  }

  private blockOf(index: number): Block {
    const { blocks } = this;
    let low = 0;
    for (let high = blocks.length - 1; low < high;) {
      const middle = (low + high + 1) >>> 1;
      if ((blocks[middle] as Block).firstIndex <= index) low = middle;
      else high = middle - 1;
    }
    return blocks[low] as Block;
  }

  override compact(index: number): void {
    const { packedIndex } = this;
    if (index > packedIndex || index < this.firstIndex()) super.compact(index);
    else this.compacted = { index, term: this.term(index) };
    this.dropBlocks(index);
  }

  override applySnapshot(snapshot: Snapshot): void {
    super.applySnapshot(snapshot);
    this.dropBlocks(Number.POSITIVE_INFINITY);
  }

  private dropBlocks(lastIndex: number): void {
    const isNeeded = ({ firstIndex, ends }: Block) => firstIndex + ends.length - 1 > lastIndex;
    for (const block of this.blocks)
      if (!isNeeded(block) && this.free.length < freeBlocksMax) this.free.push(block.bytes);
    this.blocks = this.blocks.filter(isNeeded);
    this.unpacked.clear();
    for (const index of this.whole.keys()) {
      if (index > lastIndex) break;
      this.whole.delete(index);
    }
  }
}
