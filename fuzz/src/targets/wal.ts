import { walpb } from '@quorate/api';
import {
  CodedError,
  concatBytes,
  copyBytes,
  equalBytes,
  latin1FromBytes,
  latin1ToBytes,
  MemoryDisk,
  nextBelow,
  noMetrics,
  type Random,
  silentLogger,
  utf8ToBytes,
} from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import {
  type Entry,
  encodeWalMetadata,
  readWal,
  segmentName,
  Wal,
  type WalContent,
  type WalDeps,
  zeroSnapshot,
} from '@quorate/storage';
import { joinParts, splitParts } from '../engine/parts.ts';
import { etcdFiles } from '../engine/regressions.ts';
import { codeOf, type Target, verify } from '../engine/target.ts';
import { simpleCrc32c } from './simple-crc32c.ts';
import {
  frameAt,
  type LogFile,
  mayHideRecords,
  type ReferenceContent,
  readReference,
  segmentPattern,
} from './wal-reference.ts';

const directory = '/wal';
const segmentBytes = 2048;
const filesMax = 8;
const metadata = encodeWalMetadata({ nodeId: 0xc437_c30f_b21f_c940n, clusterId: 7n });

/** Splits an input into the files of a directory: name, bytes, name, bytes ... */
export function filesOf(input: Uint8Array): LogFile[] {
  const parts = splitParts(input);
  const files = new Map<string, Uint8Array>();
  for (let i = 0; i + 1 < parts.length && files.size < filesMax; i += 2) {
    const name = latin1FromBytes(parts[i] as Uint8Array);
    // These names are not possible in a directory.
    if (name === '' || name === '.' || name === '..' || /[/\0]/.test(name)) continue;
    files.set(name, parts[i + 1] as Uint8Array);
  }
  return [...files].map(([name, bytes]) => ({ name, bytes }));
}

function inputOf(files: readonly LogFile[]): Uint8Array {
  return joinParts(files.flatMap(({ name, bytes }) => [latin1ToBytes(name), bytes]));
}

function depsOn(disk: MemoryDisk): WalDeps {
  return { disk, clock: new ManualClock({ turns: 'automatic' }), logger: silentLogger, metrics: noMetrics };
}

async function diskWith(files: readonly LogFile[]): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  await disk.makeDirectory(directory);
  for (const { name, bytes } of files) {
    const file = await disk.open(`${directory}/${name}`, { write: true, create: true });
    await file.write([copyBytes(bytes)], 0);
    await file.close();
  }
  return disk;
}

const isWalError = (error: unknown): boolean => error instanceof CodedError && error.code.startsWith('wal/');

/** Writes a log like a member: increasing terms, replaced entries, snapshots and several segments. */
async function randomLog(random: Random, crash: boolean): Promise<Uint8Array> {
  const disk = new MemoryDisk();
  const deps = depsOn(disk);
  await disk.syncDirectory('/');
  const wal = await Wal.create(deps, { directory, segmentBytes, preallocation: 'sparse' }, metadata);
  let term = 1;
  const count = 3 + nextBelow(random, 20);
  for (let i = 0; i < count; i++) {
    if (nextBelow(random, 6) === 0) term++;
    let index = wal.lastIndex + 1 - (nextBelow(random, 8) === 0 ? Math.min(2, wal.lastIndex) : 0);
    const entries = Array.from({ length: nextBelow(random, 4) }, (): Entry => {
      const data = utf8ToBytes(`entry ${index} of term ${term} ${'x'.repeat(nextBelow(random, 200))}`);
      return { term, index: index++, type: nextBelow(random, 9) === 0 ? 1 : 0, data };
    });
    wal.append({ term, vote: 3n, commit: Math.max(0, wal.lastIndex - 1) }, entries);
    if (nextBelow(random, 9) === 0 && wal.lastIndex > 1) await wal.saveSnapshot({ index: wal.lastIndex - 1, term });
    // The last writes may be incomplete at the crash.
    if (!crash || i < count - 2) await wal.sync();
    else void wal.sync().catch(() => undefined);
  }
  if (crash) {
    disk.stop();
    disk.crash(random, 'torn');
  } else await wal.close();
  const names = (await disk.list(directory)).filter((name) => name.endsWith('.wal'));
  const files = await Promise.all(
    names.map(async (name) => ({ name, bytes: await disk.readFile(`${directory}/${name}`) })),
  );
  return inputOf(files);
}

/** Removes, duplicates, moves and changes records, and corrects all checksums. */
function withChangedRecords(input: Uint8Array, random: Random): Uint8Array {
  let crc = 0;
  const files = filesOf(input).map(({ name, bytes }): LogFile => {
    if (!segmentPattern.test(name)) return { name, bytes };
    const records = recordsOf(bytes);
    if (nextBelow(random, 2) === 0) changeRecords(records, random);
    const frames = records.map((record) => {
      // The first record contains the initial checksum of the segment.
      if (record.type !== 4) crc = simpleCrc32c(crc, record.data);
      else if (crc === 0) crc = record.crc;
      return frameRecord(walpb.Record.encode(walpb.Record.create({ type: record.type, crc, data: record.data })));
    });
    const rest = new Uint8Array(nextBelow(random, 3) * 128);
    // After the zero that ends a log there may be remains of a torn write: here frames of eight bytes at every possible
    // position.
    if (nextBelow(random, 2) === 0) for (let at = 8; at < rest.length; at += 8) rest[at] = 8;
    return { name, bytes: concatBytes([...frames, rest]) };
  });
  return inputOf(files);
}

function recordsOf(bytes: Uint8Array): walpb.Record[] {
  const records: walpb.Record[] = [];
  try {
    for (let frame = frameAt(bytes, 0); frame !== undefined; frame = frameAt(bytes, frame.next)) {
      records.push(walpb.Record.decode(bytes, frame.start, frame.end));
    }
  } catch {
    // The records before the damage are sufficient.
  }
  return records;
}

function changeRecords(records: walpb.Record[], random: Random): void {
  const at = nextBelow(random, records.length || 1);
  const record = records[at];
  if (record === undefined) return;
  switch (nextBelow(random, 5)) {
    case 0:
      records.splice(at, 1);
      break;
    case 1:
      records.splice(nextBelow(random, records.length), 0, record);
      break;
    case 2:
      records[at] = { ...record, type: nextBelow(random, 7) };
      break;
    default: {
      const data = copyBytes(record.data);
      if (data.length > 0) data[nextBelow(random, Math.min(data.length, 12))] = random.nextUint32();
      records[at] = { ...record, data: nextBelow(random, 4) === 0 ? data.subarray(0, data.length >>> 1) : data };
    }
  }
}

function frameRecord(record: Uint8Array): Uint8Array {
  const pad = -record.length & 7;
  const bytes = new Uint8Array(8 + record.length + pad);
  new DataView(bytes.buffer).setUint32(0, record.length, true);
  bytes[7] = pad === 0 ? 0 : 0x80 | pad;
  bytes.set(record, 8);
  return bytes;
}

/** Renames, removes, truncates and tears files. */
function withChangedFiles(input: Uint8Array, random: Random): Uint8Array {
  const files = filesOf(input);
  const at = nextBelow(random, files.length || 1);
  const file = files[at];
  if (file === undefined) return input;
  const { name, bytes } = file;
  switch (nextBelow(random, 5)) {
    case 0:
      files.splice(at, 1);
      break;
    case 1:
      files[at] = { name: segmentName(nextBelow(random, 4), nextBelow(random, 3) * nextBelow(random, 20)), bytes };
      break;
    case 2:
      files[at] = { name, bytes: bytes.subarray(0, nextBelow(random, bytes.length + 1)) };
      break;
    case 3:
      files[at] = { name: nextBelow(random, 2) === 0 ? `${name}.tmp` : name.toUpperCase(), bytes };
      break;
    default: {
      const torn = copyBytes(bytes);
      const sector = nextBelow(random, Math.ceil(torn.length / 512) || 1) * 512;
      torn.fill(0, sector, Math.min(torn.length, sector + 512 * (1 + nextBelow(random, 3))));
      files[at] = { name, bytes: torn };
    }
  }
  return inputOf(files);
}

export const walTarget: Target = {
  name: 'wal',
  coveredPaths: ['/storage/src/wal/'],
  inputBytesMax: 24 * 1024,
  testRuns: 5000,
  async seeds(random) {
    const seeds: Uint8Array[] = [];
    for (let i = 0; i < 12; i++) seeds.push(await randomLog(random, i % 3 === 2));
    for (const bytes of etcdFiles('wal').values()) seeds.push(inputOf([{ name: segmentName(0, 0), bytes }]));
    return seeds;
  },
  mutate: (input, random) =>
    nextBelow(random, 2) === 0 ? withChangedRecords(input, random) : withChangedFiles(input, random),
  async run(input) {
    const files = filesOf(input);
    const expected = readReference(files);
    const deps = depsOn(await diskWith(files));
    let outcome = expected.error ?? 'ok';
    try {
      const found = await readWal(deps, directory, zeroSnapshot);
      verify(
        expected.error === undefined || expected.error === 'wal/unexpected-eof',
        `accepted, the reference: ${expected.error}`,
      );
      verify(expected.hasSnapshot, 'accepted without a snapshot record');
      compareContent(found, expected);
    } catch (error) {
      outcome = codeOf(error, isWalError);
      const isSame = outcome === expected.error || (outcome === 'wal/snapshot-not-found' && !expected.hasSnapshot);
      verify(isSame, `rejected as ${outcome}, the reference: ${expected.error}`);
    }
    await checkOpening(deps, files, expected);
    return outcome;
  },
};

function compareContent(found: WalContent, expected: ReferenceContent): void {
  verify(found.entries.length === expected.entries.length, 'another number of entries than the reference');
  for (const [i, { term, index, type, data }] of found.entries.entries()) {
    const theirs = expected.entries[i] as ReferenceContent['entries'][number];
    const isSame = term === theirs.term && index === theirs.index && type === theirs.type;
    verify(isSame && equalBytes(data, theirs.data), `another entry ${i} than the reference`);
  }
  const { term, vote, commit } = found.hardState;
  const { hardState } = expected;
  verify(term === hardState.term && vote === hardState.vote && commit === hardState.commit, 'another hard state');
  const theirs = expected.metadata ?? new Uint8Array(0);
  verify(equalBytes(found.metadata ?? new Uint8Array(0), theirs), 'other metadata than the reference');
}

/** Opens the log for writing, which repairs a torn write. It must have the same content and accept another entry. */
async function checkOpening(deps: WalDeps, files: readonly LogFile[], expected: ReferenceContent): Promise<void> {
  let opened: Awaited<ReturnType<typeof Wal.open>>;
  try {
    opened = await Wal.open(deps, { directory, segmentBytes, preallocation: 'sparse' });
  } catch (error) {
    const code = codeOf(error, isWalError);
    verify(
      expected.error !== undefined || (code === 'wal/corrupt' && mayHideRecords(files)),
      `cannot be opened: ${code}`,
    );
    return;
  }
  const { wal, content } = opened;
  const isReadable = expected.error === undefined || expected.error === 'wal/unexpected-eof';
  verify(isReadable, `opened, the reference: ${expected.error}`);
  compareContent(content, expected);
  const last = expected.entries.at(-1)?.index ?? 0;
  const canAppend = wal.lastIndex === last && last < 2 ** 50;
  const entry: Entry = { term: 9, index: last + 1, type: 0, data: Uint8Array.of(1, 2, 3) };
  if (canAppend) {
    wal.append({ term: 9, vote: 1n, commit: 0 }, [entry]);
    await wal.sync();
  }
  await wal.close();
  if (!canAppend || !expected.hasSnapshot) return;
  const after = await readWal(deps, directory, zeroSnapshot);
  const more = { ...expected, entries: [...expected.entries, { ...entry, unknown: undefined }] };
  compareContent(after, { ...more, hardState: { term: 9, vote: 1n, commit: 0 } });
}
