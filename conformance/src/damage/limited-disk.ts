import { CodedError, type DiskFile, MemoryDisk, type OpenOptions } from '@quorate/base';

const blockBytes = 4096;

/** A disk in memory whose free space can be limited. As in a sparse file, only written blocks take space. */
export class LimitedDisk extends MemoryDisk {
  /** Counts the writes that have found no space. */
  refusals = 0;
  private blocksMax = Infinity;
  private readonly blocks = new Map<string, Set<number>>();

  get isLimited(): boolean {
    return this.blocksMax < Infinity;
  }

  leaveFree(bytes: number): void {
    this.blocksMax = this.usedBlocks() + Math.floor(bytes / blockBytes);
  }

  async space(): Promise<{ readonly totalBytes: number; readonly availableBytes: number } | undefined> {
    if (!this.isLimited) return undefined;
    return {
      totalBytes: blockBytes * this.blocksMax,
      availableBytes: blockBytes * (this.blocksMax - this.usedBlocks()),
    };
  }

  override async open(path: string, options?: OpenOptions): Promise<DiskFile> {
    const file = await super.open(path, options);
    const own = this.blocks.get(path) ?? new Set();
    this.blocks.set(path, own);
    const [write, truncate] = [file.write.bind(file), file.truncate.bind(file)];
    file.write = async (chunks, position) => {
      const end = chunks.reduce((sum, { length }) => sum + length, position);
      const added: number[] = [];
      for (let block = Math.floor(position / blockBytes); block * blockBytes < end; block++)
        if (!own.has(block)) added.push(block);
      if (this.usedBlocks() + added.length > this.blocksMax) {
        this.refusals++;
        throw new CodedError('disk/no-space', `write ${path}: no space left on device`);
      }
      for (const block of added) own.add(block);
      await write(chunks, position);
    };
    file.truncate = async (size) => {
      await truncate(size);
      for (const block of own) if (block * blockBytes >= size) own.delete(block);
    };
    return file;
  }

  override async rename(from: string, to: string): Promise<void> {
    await super.rename(from, to);
    for (const [path, own] of this.take(from)) this.blocks.set(to + path.slice(from.length), own);
  }

  override async remove(path: string): Promise<void> {
    await super.remove(path);
    this.take(path);
  }

  override async removeAll(path: string): Promise<void> {
    await super.removeAll(path);
    this.take(path);
  }

  /** Removes and returns the blocks of a file, or of the files in a directory. */
  private take(root: string): [string, Set<number>][] {
    const found = [...this.blocks].filter(([path]) => path === root || path.startsWith(`${root}/`));
    for (const [path] of found) this.blocks.delete(path);
    return found;
  }

  private usedBlocks(): number {
    return [...this.blocks.values()].reduce((sum, { size }) => sum + size, 0);
  }
}
