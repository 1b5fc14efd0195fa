import { concatBytes, latin1FromBytes, latin1ToBytes, MemoryDisk, writeUint32LE } from '@quorate/base';
import { encodeMetaPages } from '../compact.ts';
import { Database } from '../database.ts';
import type { DatabaseDeps } from '../database-options.ts';
import type { Meta } from '../meta.ts';

export const pageSize = 1024;

/** A text is a value, and bytes are a bucket. */
export type RawElement = readonly [key: string, value: string | Uint8Array];

function words(...values: number[]): Uint8Array {
  const bytes = new Uint8Array(4 * values.length);
  for (const [i, value] of values.entries()) writeUint32LE(value, bytes, 4 * i);
  return bytes;
}

/** A page with the id 0 is inline, and has no padding. */
function pageOf(id: number, flags: number, count: number, parts: Uint8Array[]): Uint8Array {
  const body = concatBytes(parts);
  const slots = Math.ceil((16 + body.length) / pageSize);
  const padding = new Uint8Array(id === 0 ? 0 : slots * pageSize - 16 - body.length);
  return concatBytes([words(id, 0, flags + count * 0x1_0000, slots - 1), body, padding]);
}

/** Encodes a leaf without any check. An element that is only a key has its key as its value. */
export function leaf(id: number, ...elements: (RawElement | string)[]): Uint8Array {
  const [heads, data]: [Uint8Array[], Uint8Array[]] = [[], []];
  let position = 16 * elements.length;
  for (const element of elements) {
    const [key, value] = typeof element === 'string' ? [element, element] : element;
    heads.push(words(typeof value === 'string' ? 0 : 1, position, key.length, value.length));
    data.push(latin1ToBytes(key), typeof value === 'string' ? latin1ToBytes(value) : value);
    position += key.length + value.length - 16;
  }
  return pageOf(id, 2, elements.length, [...heads, ...data]);
}

export function branch(id: number, children: Readonly<Record<string, number>>): Uint8Array {
  const keys = Object.keys(children);
  const heads = keys.map((key, i) =>
    words(16 * (keys.length - i) + keys.slice(0, i).join('').length, key.length, children[key] as number, 0),
  );
  return pageOf(id, 1, keys.length, [...heads, latin1ToBytes(keys.join(''))]);
}

export function freelist(id: number, ...ids: number[]): Uint8Array {
  return pageOf(id, 0x10, ids.length, [words(...ids.flatMap((free) => [free, 0]))]);
}

export const bucketAt = (rootId: number): Uint8Array => words(rootId, 0, 0, 0);

export const inlineBucket = (...elements: (RawElement | string)[]): Uint8Array =>
  concatBytes([bucketAt(0), leaf(0, ...elements)]);

export const emptySlot = (): Uint8Array => new Uint8Array(pageSize);

/** Returns a copy with other bytes from a position on. */
export function patched(bytes: Uint8Array, position: number, ...values: number[]): Uint8Array {
  const copy = Uint8Array.from(bytes);
  copy.set(values, position);
  return copy;
}

/** Returns a disk whose file `/db` has these pages from slot 2 on. The first page is the root. */
export async function diskWith(pages: readonly Uint8Array[], changes: Partial<Meta> = {}): Promise<MemoryDisk> {
  const body = concatBytes(pages);
  const highWaterMark = 2 + body.length / pageSize;
  const meta = { pageSize, rootId: 2, rootSequence: 0, freelistId: undefined, highWaterMark, txid: 2, ...changes };
  const disk = new MemoryDisk();
  const file = await disk.open('/db', { write: true, create: true });
  await file.writeAndDatasync([encodeMetaPages(meta), body], 0);
  await file.close();
  await disk.syncDirectory('/');
  return disk;
}

/** Has the bucket `b`, whose second leaf takes the slots 5 to 7, the inline bucket `i`, and the free slot 9. */
export const samplePages = (): Uint8Array[] => [
  leaf(2, ['b', bucketAt(3)], ['i', inlineBucket('x', 'y')]),
  branch(3, { a: 4, m: 5, t: 8 }),
  leaf(4, 'a', 'b'),
  leaf(5, 'm', ['n', 'n'.repeat(2100)], 'o'),
  leaf(8, 't', 'u'),
  emptySlot(),
];

/** Gives `/db` a stamp and a checksum file, with a commit that moves no page. */
export async function addChecksums(deps: DatabaseDeps): Promise<void> {
  const database = await Database.open(deps, '/db', { checksums: true });
  database.saveChecksums('/db', { ageMs: 1000, bytesMax: 1e6 });
  await database.beginWrite().commit();
  await database.close();
}

/** Returns a list that gets each read of a file that is opened later, as its first slot and its number of slots. */
export function recordReads(disk: MemoryDisk): [slot: number, slots: number][] {
  const reads: [number, number][] = [];
  const open = disk.open.bind(disk);
  disk.open = async (path, options) => {
    const file = await open(path, options);
    const read = file.readSync.bind(file);
    file.readSync = (target, position) => {
      reads.push([position / pageSize, target.length / pageSize]);
      return read(target, position);
    };
    return file;
  };
  return reads;
}

/** Returns the keys of a top-level bucket in the last commit, separated by spaces. */
export function keysIn(database: Database, name = 'b'): string {
  using transaction = database.beginRead();
  const keys: string[] = [];
  transaction.bucket(latin1ToBytes(name))?.forEach((key) => void keys.push(latin1FromBytes(key)));
  return keys.join(' ');
}
