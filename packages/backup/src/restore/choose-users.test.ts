import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { double } from '@quorate/base/testing';
import { type Period, periodsOf } from '../catalog/periods.ts';
import type { Stretch } from '../catalog/stretches.ts';
import type { Snapshot } from '../catalog/timeline.ts';
import type { Manifest } from '../format/manifest.ts';
import { baseNameOf } from '../format/names.ts';
import type { UsersSpan } from '../format/users.ts';
import { BackupSetup } from '../testing/backup-setup.ts';
import { jobs, mark, type NamedFile, segment, snapshot, timelineWith } from '../testing/named-files.ts';
import { chooseUsers } from './choose-users.ts';
import type { Moment } from './contract.ts';

const [older, newer] = [snapshot(10, { span: 'a' }), snapshot(50, { span: 'b', users: '0000000b' })];
const first: UsersSpan = { id: 'a', from: mark(5), until: mark(20), end: 'changed' };
const second: UsersSpan = { id: 'b', from: mark(30), until: mark(60) };

const changed = '10; they have changed after 20000 (revision 20)';

/** Its function describes the snapshot, the reason for a doubt and the alternatives, each snapshot by its revision. */
async function chooserOf(t: TestContext) {
  const deps = await new BackupSetup(t).deps();
  return async (revision: number, change: Partial<Manifest & Moment> = {}, ...more: NamedFile[]) => {
    const timeline = timelineWith([older, newer, segment(10, 100), ...more], { users: [first, second], ...change });
    const period = periodsOf(timeline)[0] as Period;
    const base = period.snapshots.findLast(({ high }) => high <= revision) as Snapshot;
    const { usersFrom, snapshot: name, timeMs } = change;
    const stretch = double<Stretch>({ job: jobs.first, runMs: 0, segments: period.segments });
    const plan = { period, snapshot: base, revision, time: timeMs === undefined ? undefined : { ms: timeMs, stretch } };
    const choice = await chooseUsers(deps, plan, { usersFrom, snapshot: name });
    const flags = choice.alternatives.map(({ change: { revision, usersFrom = '' } }) =>
      revision === undefined ? `users-from ${Number.parseInt(usersFrom, 10)}` : `revision ${revision}`,
    );
    return [choice.snapshot.high, ...(choice.doubt?.split(', because ').slice(1) ?? []), ...flags].join('; ');
  };
}

test('a restore takes a snapshot that provably has the users of its revision, or says how to get one', async (t) => {
  const choose = await chooserOf(t);
  assert.deepEqual([await choose(19), await choose(30), await choose(59)], ['10', '50', '50']);
  assert.equal(await choose(20), `${changed}; users-from 50; revision 19; revision 30`);
  assert.equal(await choose(60), '50; no job has read them after 60000 (revision 60); revision 59');
  assert.equal(await choose(20, { users: [] }), '10; the backup has no record of their changes; users-from 50');
  assert.equal(await choose(20, { snapshot: baseNameOf(older) }), '10');
  assert.equal(await choose(30, { usersFrom: baseNameOf(newer) }), '50');
  assert.equal(
    await choose(30, { snapshot: baseNameOf(older) }),
    `${changed}; users-from 50; revision 19; revision 30`,
  );
  assert.equal(
    await choose(10, { usersFrom: baseNameOf(newer) }),
    '50; the job has first seen them at 30000 (revision 30); users-from 10; revision 10',
  );
  await assert.rejects(choose(20, { usersFrom: 'other' }), /has no usable snapshot "other" for the users/);
  assert.equal(
    await choose(15, { users: [{ ...first, isPartial: true }, second] }),
    '10; etcd 3.4 does not report a new password or "auth enable"; users-from 50; revision 30',
  );
  assert.equal(await choose(40, { corrupt: [{ member: '1', runMs: 50_000 }] }), `${changed}; revision 30; revision 59`);
  const ofOther = (after: number, last: number, job: string = jobs.second) => segment(after, last, { job });
  assert.match(await choose(40, {}, ofOther(39, 40)), /^10; /);
  for (const file of [ofOther(40, 41), ofOther(38, 39), ofOther(39, 40, jobs.jumped)])
    assert.equal(await choose(40, {}, file), '50');
  assert.equal(await choose(40, {}, snapshot(45, { span: 'b', users: '0000000b', job: jobs.jumped })), '45');
  assert.equal(await choose(40, {}, snapshot(35, { job: jobs.second })), '50');
  assert.match(await choose(40, {}, snapshot(40, { job: jobs.second })), /^40; /);
  assert.equal(await choose(40, {}, ofOther(39, 40), snapshot(35, { users: '0000000b' })), '50');
});

test('a restore to a time needs polls before and after both its time and its revision', async (t) => {
  const choose = await chooserOf(t);
  const untouched = [{ ...first, from: undefined }];
  for (const [name, revision, change, expected] of [
    ['just before the last poll', 20, { timeMs: 19_999 }, '10'],
    ['at the last poll', 20, { timeMs: 20_000 }, 'unknown'],
    ['at the first poll', 30, { timeMs: 30_000 }, '50'],
    ['just before the first poll', 30, { timeMs: 29_999 }, 'unknown'],
    ['a revision after the polls', 21, { timeMs: 15_000 }, 'unknown'],
    ['a revision before the polls', 29, { timeMs: 40_000 }, 'unknown'],
    ['a cluster that never had users', 15, { timeMs: 1, users: untouched }, '10'],
  ] as const)
    assert.equal((await choose(revision, change)).replace(/.*;.*/, 'unknown'), expected, name);
});

test('a restore prefers its own snapshot for the users, then the next later one, then the last earlier one', async (t) => {
  const choose = await chooserOf(t);
  const users = [{ id: 'c', from: mark(5), until: mark(100) }];
  const proven = (...highs: number[]) => highs.map((high) => snapshot(high, { span: 'c' }));
  assert.equal(await choose(65, { users }, ...proven(20, 60, 70)), '60');
  assert.equal(await choose(55, { users }, ...proven(20, 60, 70)), '60');
  assert.equal(await choose(55, { users }, ...proven(20, 30)), '30');
});

test('a doubt names the polls that are nearest to the moment, and only revisions that can be restored', async (t) => {
  const choose = await chooserOf(t);
  const again = (from: number, until: number) => ({
    id: `a${from}`,
    sameAs: 'a',
    from: mark(from),
    until: mark(until),
  });
  const unread = (revision: number) => `10; no job has read them after ${revision}000 (revision ${revision})`;
  for (const [name, revision, users, expected] of [
    ['a single poll at the revision', 30, [first, again(30, 30)], `${unread(30)}; users-from 50; revision 19`],
    ['polls within earlier polls', 25, [first, again(12, 15)], `${changed}; users-from 50; revision 19`],
    [
      'polls at the last revision',
      25,
      [first, again(100, 101)],
      `${changed}; users-from 50; revision 19; revision 100`,
    ],
    ['polls after the last revision', 25, [first, again(101, 110)], `${changed}; users-from 50; revision 19`],
    ['polls before the first revision', 25, [again(2, 8)], `${unread(8)}; users-from 50`],
    [
      'later polls only',
      25,
      [again(30, 35), again(40, 45)],
      '10; the job has first seen them at 30000 (revision 30); users-from 50; revision 30',
    ],
  ] as const)
    assert.equal(await choose(revision, { users }), expected, name);
});
