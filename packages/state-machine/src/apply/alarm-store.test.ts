import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { ManualClock } from '@quorate/base/testing';
import { createMemoryBackend } from '@quorate/storage';
import { AlarmStore } from './alarm-store.ts';

const { CORRUPT, NONE, NOSPACE } = etcdserverpb.AlarmType;
const membersOf = (alarms: AlarmStore, type: number = NONE) => alarms.list(type).map(({ memberId }) => memberId);

/** Starts a store in which the members from 1 on have these alarms. */
function start(...types: number[]) {
  const backend = createMemoryBackend({ clock: new ManualClock() });
  const alarms = new AlarmStore(backend);
  for (const [i, type] of types.entries()) alarms.activate(BigInt(i + 1), type);
  return { backend, alarms };
}

test('a restarted store lists the active alarms by type, and no deactivated alarm', () => {
  const { backend, alarms } = start(NOSPACE, NOSPACE, CORRUPT);
  alarms.deactivate(2n, NOSPACE);
  const again = new AlarmStore(backend);
  assert.deepEqual(
    [NONE, NOSPACE, CORRUPT].map((type) => membersOf(again, type)),
    [[1n, 3n], [1n], [3n]],
  );
});

test('the snapshot of a leader replaces all alarms', () => {
  const { alarms } = start(NOSPACE, NOSPACE);
  alarms.restore(start(CORRUPT).backend);
  assert.deepEqual([membersOf(alarms), alarms.hasNoSpace, alarms.hasCorrupt], [[1n], false, true]);
});

test('the store does not write an active alarm again', (t) => {
  const { backend, alarms } = start(NOSPACE);
  const { mock } = t.mock.method(backend, 'put');
  assert.deepEqual([alarms.activate(1n, NOSPACE)?.memberId, mock.callCount()], [1n, 0]);
});

test('a restarted store reports an overlap only if alarms of both types are active', () => {
  const overlap = (...types: number[]) => new AlarmStore(start(...types).backend).haveOverlapped;
  assert.deepEqual([overlap(NOSPACE), overlap(CORRUPT), overlap(NOSPACE, CORRUPT)], [false, false, true]);
});
