import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import { createMessage, EntryType, emptyConfState, entriesSize, MessageType, type RawNode } from '@quorate/raft';
import { SnapshotRestore } from './snapshot-restore.ts';

const entries = [{ type: EntryType.Normal, term: 2, index: 1, data: new Uint8Array(10) }];
const append = (term: number) => createMessage({ type: MessageType.MsgApp, term, entries });
const snapshotOf = (term: number, index: number) =>
  createMessage({
    type: MessageType.MsgSnap,
    term,
    snapshot: { data: new Uint8Array(0), metadata: { term, index, confState: emptyConfState } },
  });

/** The member is in term 2, and has committed entry 10. */
function setUp() {
  const node = double<RawNode>({ basicStatus: () => ({ hardState: { term: 2, commit: 10 } }) });
  const snapshotter = { isSaving: false, isApplying: false, async saveReceived() {} };
  const restore = new SnapshotRestore(
    { node, snapshotter, isApplying: () => snapshotter.isApplying },
    entriesSize(entries),
  );
  return { restore, snapshotter };
}

test('a busy member keeps only the newest snapshot, and drops the entries after it', () => {
  for (const work of ['isSaving', 'isApplying'] as const) {
    const { restore, snapshotter } = setUp();
    const typeOf = (term: number, index: number) => restore.filter(snapshotOf(term, index))?.type;
    assert.equal(typeOf(2, 11), MessageType.MsgSnap);
    snapshotter[work] = true;
    assert.deepEqual(
      [typeOf(1, 11), typeOf(2, 10), restore.isActive],
      [MessageType.MsgSnap, MessageType.MsgSnap, false],
    );
    assert.deepEqual(
      [typeOf(2, 30), typeOf(3, 11), typeOf(3, 20), typeOf(3, 19)],
      Array(4).fill(MessageType.MsgHeartbeat),
    );
    assert.deepEqual([restore.filter(append(3)), restore.filter(append(4))], [undefined, append(4)]);
    assert.deepEqual([restore.takeQueued(), restore.isActive], [undefined, true]);
    snapshotter[work] = false;
    assert.deepEqual(
      [restore.takeQueued(), restore.takeQueued(), restore.isActive],
      [snapshotOf(3, 20), undefined, false],
    );
  }
});

test('entries pass during an installation until the backlog is over its limit', () => {
  const { restore } = setUp();
  const passes = () => [1, 2, 3].map(() => restore.filter(append(2)) !== undefined);
  restore.installationStarted();
  assert.deepEqual(passes(), [true, true, false]);
  restore.savingStarted();
  restore.installed();
  assert.deepEqual([restore.isSaving, passes()], [true, [true, true, true]]);
});
