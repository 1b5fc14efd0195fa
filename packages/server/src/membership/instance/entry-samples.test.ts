import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8ToBytes } from '@quorate/base';
import { createEntry, EntryType, MemoryStorage } from '@quorate/raft';
import { compareEntries, sampleEntries } from './entry-samples.ts';

function logOf(count: number, dataOf: (index: number) => string, compactedIndex = 0) {
  const raftStorage = new MemoryStorage();
  raftStorage.append(
    Array.from({ length: count }, (_, i) => createEntry(2, i + 1, EntryType.Normal, utf8ToBytes(dataOf(i + 1)))),
  );
  if (compactedIndex > 0) raftStorage.compact(compactedIndex);
  return { raftStorage, appliedIndex: () => count };
}

test('a request that both logs have decides whether they are the same', () => {
  const samples = sampleEntries(logOf(100, String));
  assert.equal(compareEntries(logOf(200, String, 99), samples), 'same');
  assert.equal(compareEntries(logOf(40, String), samples), 'same');
  assert.equal(
    compareEntries(
      logOf(200, (index) => `other ${index}`),
      samples,
    ),
    'different',
  );
  assert.equal(compareEntries(logOf(200, String, 100), samples), 'unknown');
});

test('equal last entries do not hide a difference before them', () => {
  const forked = logOf(100, (index) => (index === 95 ? 'other' : String(index)));
  assert.equal(compareEntries(logOf(100, String), sampleEntries(forked)), 'different');
});

test('empty entries prove nothing, because every leader writes one', () => {
  const empty = logOf(5, () => '');
  assert.equal(compareEntries(empty, sampleEntries(empty)), 'unknown');
});
