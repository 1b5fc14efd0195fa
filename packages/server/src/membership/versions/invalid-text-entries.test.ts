import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import type { AppliedEntries, RaftStatus } from '@quorate/replica/core';
import { InvalidTextEntries, type InvalidTextEntriesDeps } from './invalid-text-entries.ts';

test('only the deletion of a stored user forces a snapshot, which follows one in progress even at a stop', async () => {
  const users = new Set(['j\udcfcrgen']);
  const calls: string[] = [];
  const auth = { isEnabled: true, records: { user: (name: string) => (users.has(name) ? {} : undefined) } };
  const part = new InvalidTextEntries({
    auth: double<InvalidTextEntriesDeps['auth']>(auth),
    snapshotter: {
      isSaving: true,
      force: () => calls.push('force'),
      whenSaved: async () => {},
      entriesApplied: () => calls.push('start'),
    },
  });
  const apply = () => {
    part.invalidTextApplied(['j\udcfcrgen']);
    part.entriesApplied({} as AppliedEntries, {} as RaftStatus);
  };
  apply();
  assert.equal(calls.length, 0);
  users.clear();
  apply();
  await part.stop();
  assert.deepEqual(calls, ['force', 'start']);
});
