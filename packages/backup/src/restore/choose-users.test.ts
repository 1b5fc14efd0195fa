import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Period, periodsOf } from '../catalog/periods.ts';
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

test('a restore takes a snapshot that provably has the users of its revision, or says how to get one', async (t) => {
  const deps = await new BackupSetup(t).deps();
  /** Describes the snapshot, the reason for a doubt and the alternatives, each snapshot by its revision. */
  const choose = async (revision: number, change: Partial<Manifest & Moment> = {}, ...more: NamedFile[]) => {
    const timeline = timelineWith([older, newer, segment(10, 100), ...more], { users: [first, second], ...change });
    const period = periodsOf(timeline)[0] as Period;
    const base = period.snapshots.findLast(({ high }) => high <= revision) as Snapshot;
    const { usersFrom, snapshot: name } = change;
    const choice = await chooseUsers(deps, { period, snapshot: base, revision }, { usersFrom, snapshot: name });
    const flags = choice.alternatives.map(({ change: { revision, usersFrom = '' } }) =>
      revision === undefined ? `users-from ${Number.parseInt(usersFrom, 10)}` : `revision ${revision}`,
    );
    return [choice.snapshot.high, ...(choice.doubt?.split(', because ').slice(1) ?? []), ...flags].join('; ');
  };
  const changed = '10; they have changed after 20000 (revision 20)';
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
  assert.match(await choose(40, {}, snapshot(40, { job: jobs.second })), /^40; /);
  assert.equal(await choose(40, {}, ofOther(39, 40), snapshot(35, { users: '0000000b' })), '50');
});
