import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DecodeError } from '@quorate/api';
import { crc32c } from '@quorate/base';
import { decodeSnapshotFile } from '../snap/snapshot-codec.ts';
import {
  decodeEntry,
  decodeHardState,
  decodeWalMetadata,
  decodeWalSnapshot,
  encodeWalMetadata,
  encodeWalSnapshot,
} from './raft-codec.ts';

const bytes = (hex: string) => Uint8Array.from(Buffer.from(hex.replaceAll(' ', ''), 'hex'));
/** The fields 9 and 16, as a number and as bytes. */
const unknown = '4801 8201020808';
const confState = { voters: [7n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

test('the decoders skip unknown fields, and read missing ones as zero', () => {
  assert.deepEqual(decodeHardState(bytes(`0801 ${unknown} 1002 1803`)), { term: 1, vote: 2n, commit: 3 });
  assert.deepEqual(decodeHardState(bytes('')), { term: 0, vote: 0n, commit: 0 });
  assert.deepEqual(decodeWalMetadata(bytes(`${unknown} 1002`)), { nodeId: 0n, clusterId: 2n });
  assert.deepEqual(decodeWalSnapshot(bytes(`1a020807 ${unknown} 0805 1002`)), { index: 5, term: 2, confState });
  const entry = bytes(`1002 ${unknown} 1805`);
  assert.equal(decodeEntry(entry, 0, entry.length).index, 5);
});

test('the decoders reject a group and a repeated membership', () => {
  for (const decode of [decodeHardState, decodeWalMetadata, decodeWalSnapshot])
    assert.throws(() => decode(bytes('4b4c')), DecodeError);
  assert.throws(() => decodeWalSnapshot(bytes('1a020807 1a020808')), DecodeError);
});

test('the encoders write each scalar field, also a zero', () => {
  assert.deepEqual([...encodeWalMetadata({ nodeId: 300n, clusterId: 0n })], [...bytes('08ac02 1000')]);
  assert.deepEqual([...encodeWalSnapshot({ index: 300, term: 0, confState })], [...bytes('08ac02 1000 1a0408072800')]);
});

test('a snapshot file may have unknown fields at each level, but no repeated message', () => {
  const fileOf = (hex: string) => {
    const data = bytes(hex);
    const crc = [0, 7, 14, 21, 28].map((shift) => ((crc32c(0, data) >>> shift) & 0x7f) | (shift < 28 ? 0x80 : 0));
    return Uint8Array.of(...bytes(unknown), 8, ...crc, 0x12, data.length, ...data);
  };
  const { data, metadata } = decodeSnapshotFile(fileOf(`${unknown} 0a0109 120f ${unknown} 0a020807 1005 1802`));
  assert.deepEqual([[...data], metadata], [[9], { confState, index: 5, term: 2 }]);
  for (const hex of ['1200 1200', '1204 0a00 0a00'])
    assert.throws(() => decodeSnapshotFile(fileOf(hex)), { code: 'snap/corrupt' });
  for (const hex of ['0801', '120100']) assert.throws(() => decodeSnapshotFile(bytes(hex)), { code: 'snap/empty' });
});
