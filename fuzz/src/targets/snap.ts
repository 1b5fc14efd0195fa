import { cursor, DecodeError, raftpb, readTag, skipField, snappb, WireType } from '@quorate/api';
import {
  CodedError,
  copyBytes,
  emptyBytes,
  equalBytes,
  MemoryDisk,
  nextBelow,
  noMetrics,
  type Random,
  SeededRandom,
  silentLogger,
} from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { decodeSnapshotFile, encodeSnapshotFile, type Snapshot, SnapshotStore } from '@quorate/storage';
import { etcdFiles } from '../engine/regressions.ts';
import { codeOf, type Target, verify } from '../engine/target.ts';
import { rejectUnusualFields } from './reject-unusual-fields.ts';
import { simpleCrc32c } from './simple-crc32c.ts';

const folder = '/snap';
const olderSnapshot: Snapshot = {
  data: Uint8Array.of(1),
  metadata: {
    confState: { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false },
    index: 5,
    term: 1,
  },
};

function randomSnapshot(random: Random): Snapshot {
  const ids = (): bigint[] => Array.from({ length: nextBelow(random, 4) }, () => BigInt(random.nextUint32()) << 20n);
  return {
    data: Uint8Array.from({ length: nextBelow(random, 300) }, () => random.nextUint32()),
    metadata: {
      confState: {
        voters: ids(),
        learners: ids(),
        votersOutgoing: ids(),
        learnersNext: ids(),
        autoLeave: nextBelow(random, 2) === 0,
      },
      index: 1 + random.nextUint32(),
      term: nextBelow(random, 1000),
    },
  };
}

/** Returns the bytes of the last message in this field. */
function fieldIn(bytes: Uint8Array, fieldNumber: number): Uint8Array {
  let found: Uint8Array = emptyBytes;
  for (let position = 0; position < bytes.length;) {
    const tag = readTag(bytes, position, bytes.length);
    position = skipField(bytes, cursor.position, bytes.length, tag);
    // skipField leaves the cursor after the length.
    if (tag === ((fieldNumber << 3) | WireType.bytes)) found = bytes.subarray(cursor.position, position);
  }
  return found;
}

/** Decodes a snapshot file with the generated codecs and a separate checksum; returns undefined for an invalid file. */
function decodeReference(input: Uint8Array): raftpb.Snapshot | undefined {
  try {
    rejectUnusualFields(input);
    const { crc, data } = snappb.Snapshot.decode(input);
    if (data.length === 0 || crc === 0 || simpleCrc32c(0, data) !== crc) return undefined;
    rejectUnusualFields(data, 2);
    const snapshot = raftpb.Snapshot.decode(data);
    const metadata = fieldIn(data, 2);
    rejectUnusualFields(metadata, 1);
    rejectUnusualFields(fieldIn(metadata, 1));
    return snapshot;
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}

/** Corrects the checksum, so that the reader gets past it. */
function withChecksum(input: Uint8Array): Uint8Array {
  try {
    const { data } = snappb.Snapshot.decode(input);
    return copyBytes(snappb.Snapshot.encode(snappb.Snapshot.create({ crc: simpleCrc32c(0, data), data })));
  } catch {
    return input;
  }
}

export const snapTarget: Target = {
  name: 'snap',
  coveredPaths: ['/storage/src/snap/', '/storage/src/wal/'],
  inputBytesMax: 8192,
  testRuns: 5000,
  async seeds(random) {
    const ours = Array.from({ length: 12 }, () => encodeSnapshotFile(randomSnapshot(random)));
    return [...ours, ...etcdFiles('snap').values()];
  },
  mutate(input, random) {
    if (nextBelow(random, 2) === 0 || input.length === 0) return withChecksum(input);
    const changed = copyBytes(input);
    changed[nextBelow(random, changed.length)] = random.nextUint32();
    return withChecksum(changed);
  },
  async run(input) {
    let outcome = 'ok';
    let found: Snapshot | undefined;
    try {
      found = decodeSnapshotFile(input);
    } catch (error) {
      outcome = codeOf(error, (thrown) => thrown instanceof CodedError && /^snap\//.test(thrown.code));
    }
    const expected = decodeReference(input);
    if (found !== undefined) {
      verify(expected !== undefined, 'accepted, the reference rejects it');
      compareSnapshots(found, expected);
      const again = decodeSnapshotFile(encodeSnapshotFile(found));
      verify(equalBytes(again.data, found.data), 'the snapshot changes when it is written and read');
    } else if (expected !== undefined) {
      verify(false, `rejected (${outcome}), the reference accepts it`);
    }
    await checkStore(input, found);
    return outcome;
  },
};

function compareSnapshots(found: Snapshot, expected: raftpb.Snapshot): void {
  const { metadata } = expected;
  verify(equalBytes(found.data, expected.data), 'other data than the reference');
  verify(found.metadata.index === (metadata?.index ?? 0), 'another index than the reference');
  verify(found.metadata.term === (metadata?.term ?? 0), 'another term than the reference');
  for (const list of ['voters', 'learners', 'votersOutgoing', 'learnersNext'] as const) {
    const theirs = metadata?.confState?.[list] ?? [];
    verify(found.metadata.confState[list].join() === theirs.join(), `other ${list} than the reference`);
  }
}

/** Checks that the store renames an unreadable snapshot and loads the one before it. */
async function checkStore(input: Uint8Array, found: Snapshot | undefined): Promise<void> {
  const disk = new MemoryDisk();
  await disk.makeDirectory(folder);
  const deps = {
    disk,
    clock: new ManualClock({ turns: 'automatic' }),
    logger: silentLogger,
    metrics: noMetrics,
    random: new SeededRandom(1),
  };
  const store = new SnapshotStore(deps, folder);
  await store.save(olderSnapshot);
  const name = `${'f'.repeat(16)}-${'f'.repeat(16)}.snap`;
  const file = await disk.open(`${folder}/${name}`, { write: true, create: true });
  await file.write([input], 0);
  await file.close();
  const loaded = await store.loadNewest();
  verify(loaded?.metadata.index === (found ?? olderSnapshot).metadata.index, 'the store loads another snapshot');
  verify((await disk.exists(`${folder}/${name}.broken`)) === (found === undefined), 'the damaged file is not renamed');
}
