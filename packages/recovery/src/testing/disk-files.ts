import assert from 'node:assert/strict';
import { CodedError, type DiskFile, type DiskOperation, latin1ToBytes, MemoryDisk, SeededRandom } from '@quorate/base';
import { touchDirectory, writeFileDurably } from '@quorate/storage';

/** Returns the content of all files below a directory, by their paths. */
export async function filesIn(disk: MemoryDisk, directory = ''): Promise<Map<string, Uint8Array>> {
  const [files, own] = [new Map<string, Uint8Array>(), disk.inspect(directory)];
  for (const path of (await disk.list(directory)).map((name) => `${directory}/${name}`)) {
    if (own.has(path)) files.set(path, (await disk.readFile(path)).slice());
    else for (const [below, bytes] of await filesIn(disk, path)) files.set(below, bytes);
  }
  return files;
}

export const pathsIn = async (disk: MemoryDisk, directory = ''): Promise<string[]> =>
  [...(await filesIn(disk, directory)).keys()].sort();

/** Writes files durably. A file without a given content has its own path as its text. */
export async function withFiles(
  files: Iterable<string | readonly [string, Uint8Array]>,
  disk = new MemoryDisk(),
): Promise<MemoryDisk> {
  for (const file of files) {
    const [path, bytes] = typeof file === 'string' ? [file, latin1ToBytes(file)] : file;
    const directory = path.slice(0, path.lastIndexOf('/'));
    if (!(await disk.exists(directory))) await touchDirectory(disk, directory);
    await writeFileDurably(disk, path, bytes);
  }
  return disk;
}

export const cutPower = (disk: MemoryDisk): void => disk.crash(new SeededRandom(1), 'synced');

/** Cuts the power at each of these operations of `work` in turn, and at last after its end. */
export async function atEachCrash(
  files: Parameters<typeof withFiles>[0],
  operations: readonly DiskOperation[],
  work: (disk: MemoryDisk) => Promise<unknown>,
  check: (disk: MemoryDisk, hasEnded: boolean) => Promise<void>,
): Promise<void> {
  for (let step = 0, hasEnded = false; !hasEnded; step++) {
    const disk = await withFiles(files);
    let count = 0;
    disk.onOperation = (operation) => (operations.includes(operation) && count++ === step ? 'crash' : undefined);
    await work(disk).catch((error: unknown) => assert.ok(disk.isStopped, error as Error));
    hasEnded = !disk.isStopped;
    disk.onOperation = undefined;
    cutPower(disk);
    await check(disk, hasEnded);
  }
}

/** Makes each read fail that touches the block of this position. The damage stays with the file when it is renamed. */
export function failBlock(disk: MemoryDisk, firstPath: string, position: number): void {
  const [open, readFile, rename] = [disk.open.bind(disk), disk.readFile.bind(disk), disk.rename.bind(disk)];
  const [start, error] = [position - (position % 4096), new CodedError('io/EIO', 'the device cannot read a block')];
  let failing = firstPath;
  disk.readFile = (path) => (path === failing ? Promise.reject(error) : readFile(path));
  disk.rename = async (from, to) => {
    await rename(from, to);
    if (from === failing) failing = to;
  };
  disk.open = async (path, options) => {
    const file = await open(path, options);
    if (path !== failing) return file;
    const readSync = file.readSync.bind(file);
    const checked: DiskFile['readSync'] = (target, at) => {
      if (at < start + 4096 && at + target.length > start) throw error;
      return readSync(target, at);
    };
    return Object.assign(file, {
      readSync: checked,
      read: async (...given: [Uint8Array, number]) => checked(...given),
    });
  };
}
