import {
  CodedError,
  copyBytes,
  type Disk,
  type DiskFile,
  equalBytes,
  MemoryDisk,
  nextBelow,
  type OpenOptions,
  type Random,
  utf8ToBytes,
} from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { Database, type ReadableBucket } from '@quorate/bbolt';
import { etcdFiles } from '../engine/regressions.ts';
import { codeOf, type Target, verify } from '../engine/target.ts';

const path = '/db';
const pageSize = 1024;
/** No input can contain so many elements. A higher count means that the reader visits pages repeatedly. */
const elementsMax = 20_000;
const isExpected = (error: unknown): boolean => error instanceof CodedError && error.code.startsWith('bbolt/');

/** bbolt searches for the second meta page up to here when the first one is damaged. */
const probeBytesMax = 16 * 1024 * 1024;

/** A disk that rejects reads far beyond the end of the file. */
class BoundedDisk extends MemoryDisk {
  override async open(filePath: string, options?: OpenOptions): Promise<DiskFile> {
    const file = await super.open(filePath, options);
    const check = (position: number): void =>
      verify(position >= 0 && position <= Math.max(file.size() + 65_536, probeBytesMax), `reads at ${position}`);
    const read = file.read.bind(file);
    const readSync = file.readSync.bind(file);
    file.read = (target, position) => {
      check(position);
      return read(target, position);
    };
    file.readSync = (target, position) => {
      check(position);
      return readSync(target, position);
    };
    return file;
  }
}

function depsOn(disk: Disk): { disk: Disk; clock: ManualClock } {
  return { disk, clock: new ManualClock({ turns: 'automatic' }) };
}

const key = (n: number): Uint8Array => utf8ToBytes(`key ${String(n).padStart(5, '0')}`);

/** Writes a database with several kinds of buckets, also nested ones, in a few commits. */
async function randomDatabase(random: Random): Promise<Uint8Array> {
  const disk = new MemoryDisk();
  const storeFreelist = nextBelow(random, 2) === 0;
  const database = await Database.open(depsOn(disk), path, { pageSize, storeFreelist });
  for (let commits = 1 + nextBelow(random, 3); commits > 0; commits--) {
    const write = database.beginWrite();
    for (let i = 1 + nextBelow(random, 3); i > 0; i--) {
      const bucket = write.createBucketIfMissing(utf8ToBytes(`bucket ${i}`));
      for (let count = nextBelow(random, 40); count > 0; count--) {
        bucket.put(key(nextBelow(random, 60)), new Uint8Array(nextBelow(random, nextBelow(random, 8) ? 60 : 2500)));
      }
      bucket.delete(key(nextBelow(random, 60)));
      if (nextBelow(random, 2) === 0) bucket.createBucketIfMissing(utf8ToBytes('inner')).put(key(1), Uint8Array.of(7));
    }
    await write.commit();
  }
  await database.close();
  return disk.readFile(path);
}

function pageSizeOf(input: Uint8Array): number {
  const stored = input.length < 32 ? 0 : new DataView(input.buffer, input.byteOffset).getUint32(24, true);
  return stored >= 512 && stored <= 65_536 ? stored : pageSize;
}

/** Updates the FNV-1a checksum of a meta page, so that a changed field takes effect. */
function fixMeta(bytes: Uint8Array, start: number): void {
  if (start + 80 > bytes.length) return;
  let hash = 0xcbf2_9ce4_8422_2325n;
  for (let i = start + 16; i < start + 72; i++) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(bytes[i] as number)) * 0x100_0000_01b3n);
  }
  new DataView(bytes.buffer, bytes.byteOffset).setBigUint64(start + 72, hash, true);
}

/** Changes one field of a meta page, a page header or an element. */
function withChangedField(input: Uint8Array, random: Random): Uint8Array {
  const bytes = copyBytes(input);
  const size = pageSizeOf(bytes);
  const pages = Math.max(1, Math.floor(bytes.length / size));
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  const page = nextBelow(random, pages) * size;
  const values = [0, 1, 2, 3, nextBelow(random, pages + 2), nextBelow(random, pages), nextBelow(random, size * 2)];
  const value = values[nextBelow(random, values.length)] as number;
  const put = (at: number, width: 2 | 4): void => {
    if (at + width > bytes.length) return;
    if (width === 2) view.setUint16(at, value, true);
    else view.setUint32(at, value, true);
  };
  if (page < 2 * size) put(page + 16 + 4 * nextBelow(random, 14), 4);
  else if (nextBelow(random, 3) === 0)
    put(page + ([0, 8, 10, 12][nextBelow(random, 4)] as number), nextBelow(random, 2) ? 2 : 4);
  else put(page + 16 + 4 * nextBelow(random, 24), 4);
  fixMeta(bytes, 0);
  fixMeta(bytes, size);
  return bytes;
}

/** Replaces one page with a copy of another, with or without its correct ID. */
function withMovedPage(input: Uint8Array, random: Random): Uint8Array {
  const bytes = copyBytes(input);
  const size = pageSizeOf(bytes);
  const pages = Math.floor(bytes.length / size);
  if (pages < 3) return bytes;
  const [from, to] = [nextBelow(random, pages), 2 + nextBelow(random, pages - 2)];
  bytes.copyWithin(to * size, from * size, (from + 1) * size);
  if (nextBelow(random, 3) > 0) new DataView(bytes.buffer, bytes.byteOffset).setUint32(to * size, to, true);
  return bytes;
}

export const bboltTarget: Target = {
  name: 'bbolt',
  coveredPaths: ['/bbolt/src/'],
  inputBytesMax: 48 * 1024,
  testRuns: 3500,
  async seeds(random) {
    const seeds: Uint8Array[] = [];
    for (let i = 0; i < 12; i++) seeds.push(await randomDatabase(random));
    return [...seeds, ...etcdFiles('db').values()];
  },
  mutate: (input, random) =>
    nextBelow(random, 3) === 0 ? withMovedPage(input, random) : withChangedField(input, random),
  async run(input) {
    const reading = await readOnly(input);
    const writing = await readAndWrite(input);
    return `${reading}, ${writing}`;
  },
};

async function databaseOf(input: Uint8Array, options: { readOnly: boolean }): Promise<Database | string> {
  const disk = new BoundedDisk();
  const file = await disk.open(path, { write: true, create: true });
  await file.write([copyBytes(input)], 0);
  await file.close();
  try {
    return await Database.open(depsOn(disk), path, { ...options, lockTimeoutMs: 0 });
  } catch (error) {
    return codeOf(error, isExpected);
  }
}

/** Reads all buckets and returns the number of pairs. */
function countPairs(root: ReadableBucket, depth = 0): number {
  let pairs = 0;
  const inner: Uint8Array[] = [];
  let elements = 0;
  root.forEach((name, value) => {
    if (++elements > elementsMax) throw new CodedError('bbolt/too-many', 'too many elements');
    if (value === undefined) inner.push(copyBytes(name));
    else pairs++;
  });
  if (depth > 20) throw new CodedError('bbolt/too-many', 'nested too deeply');
  for (const name of inner) {
    const bucket = root.bucket(name);
    if (bucket === undefined) throw new CodedError('bbolt/unfound', 'a listed bucket is not found');
    pairs += countPairs(bucket, depth + 1);
  }
  return pairs;
}

/** Returns the number of pairs in a database without errors; undefined for any other. */
export async function pairsOfValidDatabase(input: Uint8Array): Promise<number | undefined> {
  const database = await databaseOf(input, { readOnly: true });
  if (typeof database === 'string') return undefined;
  const { errors, pairs } = await database.check();
  await database.close();
  return errors.length === 0 ? pairs : undefined;
}

async function readOnly(input: Uint8Array): Promise<string> {
  const database = await databaseOf(input, { readOnly: true });
  if (typeof database === 'string') return database;
  const report = await database.check();
  const read = database.beginRead();
  let outcome = 'valid';
  try {
    const pairs = countPairs(read.root());
    verify(report.errors.length > 0 || pairs === report.pairs, `${pairs} pairs, the check found ${report.pairs}`);
  } catch (error) {
    outcome = codeOf(error, isExpected);
    verify(report.errors.length > 0, `the check finds no error, but reading fails: ${outcome}`);
  }
  read.close();
  await database.close();
  return report.errors.length > 0 ? `check: ${outcome}` : outcome;
}

async function readAndWrite(input: Uint8Array): Promise<string> {
  const database = await databaseOf(input, { readOnly: false });
  if (typeof database === 'string') return database;
  const before = await database.check();
  let outcome = 'written';
  try {
    const read = database.beginRead();
    const pairs = countPairs(read.root());
    read.close();
    const write = database.beginWrite();
    const bucket = write.createBucketIfMissing(utf8ToBytes('fuzz'));
    const addedPairs = bucket.get(key(3)) === undefined ? 1 : 0;
    bucket.put(key(3), new Uint8Array(1500).fill(3));
    await write.commit();
    if (before.errors.length === 0) {
      const after = await database.check();
      verify(after.errors.length === 0, `errors after a commit: ${after.errors[0]}`);
      verify(after.pairs === pairs + addedPairs, `${after.pairs} pairs after a commit, ${pairs} before`);
      const again = database.beginRead();
      const value = again.bucket(utf8ToBytes('fuzz'))?.get(key(3));
      verify(value !== undefined && equalBytes(value, new Uint8Array(1500).fill(3)), 'the written value is missing');
      again.close();
    }
  } catch (error) {
    outcome = codeOf(error, isExpected);
    verify(before.errors.length > 0, `the check finds no error, but writing fails: ${outcome}`);
  }
  // The database stays open; its memory disk needs no cleanup.
  return before.errors.length > 0 ? `check: ${outcome}` : outcome;
}
