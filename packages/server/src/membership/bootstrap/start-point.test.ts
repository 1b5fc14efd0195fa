import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8ToBytes } from '@quorate/base';
import { double } from '@quorate/base/testing';
import {
  ConfChangeType,
  createConfChange,
  createEntry,
  EntryType,
  emptyConfState,
  encodeConfChange,
} from '@quorate/raft';
import { encodeMember, encodeV2Attributes, encodeV2Store } from '@quorate/state-machine';
import { BucketId, MetaKey } from '@quorate/storage';
import { urlOf, VersionSetup } from '../versions/testing/version-setup.ts';
import { chooseStart, isNeededForMembership, restoreMembership, restoreReceivedMembership } from './start-point.ts';
import { listed } from './testing/peers.ts';

const votersOf = (...voters: bigint[]) => ({ ...emptyConfState, voters });
const stored = { members: [listed(5n, urlOf(5n))], removedIds: [], version: undefined };
const addition = (index: number, nodeId: bigint) =>
  createEntry(
    2,
    index,
    EntryType.ConfChange,
    encodeConfChange(
      createConfChange({ type: ConfChangeType.AddNode, nodeId, context: encodeMember(listed(nodeId, urlOf(nodeId))) }),
    ),
  );

/** The database lists the members 1 and 2, and has applied entry 12. Only from etcd 3.6 on is that list current. */
function databaseOf(release: '3.5' | '3.6') {
  const setup = new VersionSetup(2n);
  if (release === '3.6') setup.backend.put(BucketId.meta, utf8ToBytes(MetaKey.storageVersion), utf8ToBytes('3.6.0'));
  setup.backend.setConsistentIndex(12, 2);
  return { ...setup, learnersMax: 1, ids: () => setup.cluster.members.map(({ id }) => id) };
}

test('a restart reads the log from the newest snapshot that has what the database lacks', () => {
  // A file has the voter 5, and a record has the voter 6 unless etcd 3.4 has written it.
  for (const [name, release, recordIndex, hasVoters, fileIndex, expected] of [
    ['no snapshot', '3.5', 0, false, undefined, 'from 0 with voters  and members '],
    ['a file as new as the record', '3.5', 10, true, 10, 'from 10 with voters 5 and members 5'],
    ['an older file', '3.5', 10, true, 9, 'from 10 with voters 6 and members undefined, warning'],
    [
      'an older file and a record without voters',
      '3.5',
      10,
      false,
      9,
      'from 9 with voters 5 and members undefined, warning',
    ],
    [
      'no file and a record without voters',
      '3.5',
      10,
      false,
      undefined,
      'from 0 with voters  and members undefined, warning',
    ],
    ['no snapshot', '3.6', 0, false, undefined, 'from 0 with voters  and members undefined'],
    ['a file as new as the record', '3.6', 10, true, 10, 'from 10 with voters 5 and members undefined'],
    ['a record without a file', '3.6', 10, true, undefined, 'from 10 with voters 6 and members undefined'],
  ] as const) {
    const { backend, logger, warnings } = databaseOf(release);
    const record = { index: recordIndex, term: 2, ...(hasVoters && { confState: votersOf(6n) }) };
    const file = fileIndex && {
      metadata: { index: fileIndex, term: 2, confState: votersOf(5n) },
      data: encodeV2Store(stored),
    };
    const { index, confState, membership } = chooseStart(double({ record, file }), backend, logger);
    const text = `from ${index} with voters ${confState.voters} and members ${membership?.members.map(({ id }) => id)}`;
    assert.equal(warnings.length > 0 ? `${text}, warning` : text, expected, `${release}: ${name}`);
  }
});

test('the members come from the snapshot and the applied entries only if the database lacks them', () => {
  const start = { index: 10, term: 2, confState: votersOf(5n), membership: undefined };
  const old = databaseOf('3.5');
  const { voters } = restoreMembership({ ...start, membership: stored }, [addition(12, 6n), addition(13, 7n)], old);
  assert.deepEqual(
    [voters, old.ids()],
    [
      [5n, 6n],
      [5n, 6n],
    ],
  );

  const request = createEntry(2, 11, EntryType.Normal, new Uint8Array(0));
  const restored = (index: number, lastIndex: number) =>
    restoreMembership({ ...start, index }, [request, addition(lastIndex, 2n)], databaseOf('3.6')).voters;
  assert.deepEqual([restored(10, 13), restored(10, 12), restored(0, 13)], [[5n], [1n, 2n], [1n, 2n]]);
});

test('a received snapshot gives the members only to a database that lacks them', () => {
  for (const [name, release, data, expected] of [
    ['a database of 3.5', '3.5', encodeV2Store(stored), [5n]],
    ['a snapshot without a v2 store', '3.5', new Uint8Array(0), [1n, 2n]],
    ['a database of 3.6', '3.6', encodeV2Store(stored), [1n, 2n]],
  ] as const) {
    const { cluster, backend, ids } = databaseOf(release);
    restoreReceivedMembership(cluster, backend, data);
    assert.deepEqual(ids(), expected, name);
  }
});

test('a start keeps the changes of the configuration, and for a replay also the attributes', () => {
  const requests = [encodeV2Attributes(1n, 5n, 'm5', []), new Uint8Array(0), Uint8Array.of(0x22, 0)];
  const entries = [addition(11, 6n), ...requests.map((data) => createEntry(2, 12, EntryType.Normal, data))];
  const needed = (membership?: typeof stored) =>
    entries.map((entry) => isNeededForMembership({ index: 10, term: 2, confState: emptyConfState, membership }, entry));
  assert.deepEqual(
    [needed(), needed(stored)],
    [
      [true, false, false, false],
      [true, true, false, false],
    ],
  );
});
