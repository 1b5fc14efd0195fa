import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copyFile, layoutOf, unknownInstance, writeInstanceRecord } from '@quorate/storage';
import { putOf } from '../salvage/testing/story.ts';
import {
  config,
  layout,
  MemberFiles,
  names,
  newDeps,
  putUpTo,
  requestEntry,
  stateIn,
} from '../testing/member-files.ts';
import { chooseRevision, revisionGap } from './choose-revision.ts';
import { applyOwnLog, findOwnLog } from './own-log.ts';

/** The database has the keys k02 and k03, and only the log has the other keys. */
async function killedMember(...indexes: number[]) {
  const deps = newDeps();
  const member = await MemberFiles.begin(deps);
  await putUpTo(3, 3)(member);
  for (const index of indexes)
    await member.add(requestEntry(index, { put: putOf(`k0${index}`, `<k0${index}>`) }), false);
  await member.kill();
  return deps;
}

test('a copy of a database gets the writes of the log beside it, and the original stays as it is', async () => {
  const deps = await killedMember(4, 5);
  const log = (await findOwnLog(deps, layout.database)) ?? assert.fail();
  const [copy, before] = [layoutOf('/copy'), await deps.disk.readFile(layout.database)];
  await deps.disk.makeDirectory(copy.snap);
  await copyFile(deps.disk, layout.database, copy.database);
  assert.equal(await findOwnLog(deps, copy.database), undefined);
  assert.deepEqual(
    [log.hasLaterWrites, await applyOwnLog(deps, config, log, copy.database)],
    [true, { lastIndex: 5, committedRevision: 5 }],
  );
  assert.deepEqual([await deps.disk.list(copy.snap), await deps.disk.readFile(layout.database)], [['db'], before]);
  await deps.disk.removeAll(layout.snap);
  await deps.disk.rename(copy.snap, layout.snap);
  assert.deepEqual(await stateIn(deps), { keys: names(2, 5), revision: 5, index: 5, isAuthEnabled: false });
  assert.equal((await findOwnLog(await killedMember(), layout.database))?.hasLaterWrites, false);
});

test('a database whose log is damaged or lies elsewhere is rejected', async () => {
  const deps = await killedMember(4, 5);
  const [segment] = (await deps.disk.list(layout.wal)).filter((name) => name.endsWith('.wal'));
  const file = await deps.disk.open(`${layout.wal}/${segment}`, { write: true });
  await file.write([new Uint8Array(20).fill(7)], 100).finally(() => file.close());
  await assert.rejects(findOwnLog(deps, layout.database), /log cannot be applied: .*--keep=\/data\/member`/);
  await deps.disk.removeAll(layout.wal);
  const ids = { clusterId: 1n, memberId: 1n, confirmedIds: [], formerIds: [] };
  await writeInstanceRecord(deps.disk, layout, { ...ids, instance: unknownInstance, pairId: 'pair' });
  await assert.rejects(findOwnLog(deps, layout.database), /separate directory.*--keep=\/data\/member\+WAL-DIR/);
});

test('the revision of the clock grows with the time, and is above the known revisions with any clock', () => {
  const nowMs = Date.UTC(2027, 0, 1);
  const first = chooseRevision(nowMs, 5);
  assert.equal(chooseRevision(nowMs + 1000, first + 5), first + 100_000);
  assert.deepEqual([chooseRevision(0, 5), chooseRevision(nowMs - 1, first)], [revisionGap + 5, first + revisionGap]);
});
