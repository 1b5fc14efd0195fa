import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { CodedError } from '@quorate/base';
import { type Period, periodsOf } from '../catalog/periods.ts';
import type { Snapshot, Timeline } from '../catalog/timeline.ts';
import type { Manifest } from '../format/manifest.ts';
import { baseNameOf } from '../format/names.ts';
import { checksumOfUsers, type UsersSpan } from '../format/users.ts';
import { BackupSetup } from '../testing/backup-setup.ts';
import { mark, type NamedFile, segment, snapshot, timelineWith } from '../testing/named-files.ts';
import type { Question } from './choices.ts';
import type { Moment } from './contract.ts';
import { settleUsers } from './settle-users.ts';

interface Case extends Moment, Partial<Pick<Manifest, 'users' | 'corrupt'>> {
  readonly revision: number;
  readonly files: readonly NamedFile[];
  readonly later?: readonly Timeline[];
  /** The revision of the snapshot that the restore begins with. */
  readonly base?: number;
}

const [none, other] = [checksumOfUsers([[false, 1]]), '0000000b'];
const [older, same] = [snapshot(10, { span: 'a' }), snapshot(40, { span: 'a' })];
const newer = snapshot(50, { span: 'b', users: other });
const damaged = (file: NamedFile): NamedFile => ({ ...file, bytes: 2 });
const span = (id: string, from: number, until: number, more: Partial<UsersSpan> = {}): UsersSpan => ({
  ...{ id, from: mark(from), until: mark(until) },
  ...more,
});
const steady = { files: [older, same], users: [span('a', 5, 100)] };
const changed = { files: [older, newer], users: [span('a', 5, 20, { end: 'changed' }), span('b', 30, 100)] };
const unsaved = { files: [older], users: [span('a', 5, 20, { end: 'changed' })] };
const laterWith = (...files: NamedFile[]) => timelineWith(files);

/** Describes the result, or the problem and the choices. A snapshot appears as its revision. */
async function settle(t: TestContext, { files, later = [], base, users = [], corrupt = [], ...moment }: Case) {
  const { revision } = moment;
  const period = periodsOf(timelineWith([...files, segment(10, 100)], { users, corrupt }))[0] as Period;
  const start = period.snapshots.findLast(({ high }) => high <= (base ?? revision)) as Snapshot;
  const short = (text: string) => text.replace(/(?:[\w-]+\/snapshots\/)?0+(\d+)-[\w-]+\.db/g, '#$1');
  try {
    const deps = await new BackupSetup(t).deps();
    const { snapshot, isConfirmed } = await settleUsers(deps, { period, snapshot: start, revision }, moment, later);
    return [`#${snapshot.high} ${isConfirmed ? 'confirmed' : 'unconfirmed'}`];
  } catch (error) {
    const { code, message, data } = error as CodedError<string, Question>;
    if (code !== 'backup/choice' || data === undefined) return [`${code}: ${message.replace(/^timeline \S+ /, '')}`];
    const lines = data.choices.map(({ change, effect }) => `${change.revision ?? change.usersFrom}: ${effect}`);
    return [data.problem, ...lines].map(short);
  }
}

async function check(t: TestContext, cases: Record<string, readonly [Case, ...string[]]>): Promise<void> {
  for (const [name, [given, ...expected]] of Object.entries(cases))
    assert.deepEqual(await settle(t, given), expected, name);
}

const hasChanged = 'the users or roles have changed since this moment';
const unknown = (reason: string) => `the users and roles of this moment are unknown, because ${reason}`;
const lacks = (reason: string) => `the backup lacks the latest users and roles, because ${reason}`;
const latest = (high: number) => `latest: the latest users and roles, from the snapshot of ${high}000`;
const lastSaved = (high: number) =>
  `#${high}: the last saved users and roles, without their later changes, from the snapshot of ${high}000`;
const ofMoment =
  'moment: the users and roles of the moment, also those that were deleted later, from the snapshot of 10000';
const ofOlder = '#10: older users and roles, also those that were deleted later, from the snapshot of 10000';
const ofRevision = (revision: number) =>
  `${revision}: the keys of revision ${revision} instead, with the users and roles of that revision`;
const afterChange = 'they have changed after 20000 (revision 20)';
const lacksChange = lacks('they have changed after 20000');

test('a restore takes the users of its moment only if they are known and have not changed since', (t) =>
  check(t, {
    'unchanged users': [{ ...steady, revision: 15 }, '#10 confirmed'],
    'a change before the moment': [{ ...changed, revision: 60 }, '#50 confirmed'],
    'a change before the moment, in a later snapshot': [{ ...changed, revision: 35 }, '#50 confirmed'],
    'a change after the moment': [{ ...changed, revision: 15 }, hasChanged, latest(50), ofMoment],
    'a change that was undone': [
      { ...changed, files: [older, newer, snapshot(70)], revision: 15 },
      ...[hasChanged, latest(70), ofMoment],
    ],
    'a change that was undone, in a damaged snapshot': [
      { ...steady, files: [older, damaged(newer), snapshot(70)], revision: 15 },
      ...[hasChanged, latest(70), ofMoment],
    ],
    'other users between the first snapshot and that of the users': [
      { ...changed, files: [older, snapshot(25, { users: '0000000c' }), newer], revision: 35, base: 10 },
      '#50 confirmed',
    ],
    'other users between the snapshot of the users and the first one': [
      { ...steady, files: [older, snapshot(25, { users: other }), snapshot(40)], revision: 45 },
      '#10 confirmed',
    ],
    'a first snapshot with unknown users': [
      { ...steady, files: [older, snapshot(40, { users: '00000000' })], revision: 45 },
      '#10 confirmed',
    ],
    'a change in a later timeline': [
      {
        ...steady,
        revision: 15,
        later: [laterWith(snapshot(200)), laterWith(snapshot(300, { users: other })), laterWith()],
      },
      ...[hasChanged, latest(300), ofMoment],
    ],
    'no change in a later timeline': [{ ...steady, revision: 15, later: [laterWith(snapshot(200))] }, '#10 confirmed'],
    'a change that no snapshot has': [{ ...unsaved, revision: 15 }, lacksChange, lastSaved(10)],
    'a moment between two polls': [
      { ...changed, revision: 25 },
      ...[unknown(afterChange), latest(50), ofOlder, ofRevision(19), ofRevision(30)],
    ],
    'unknown users before an unsaved change': [
      { ...unsaved, revision: 25 },
      ...[unknown(afterChange), lastSaved(10), ofRevision(19)],
    ],
    'no polls': [{ files: [older], revision: 15 }, unknown('the backup has no record of their changes'), latest(10)],
    'no polls, and never any users': [{ files: [snapshot(10, { users: none })], revision: 15 }, '#10 confirmed'],
    'no polls, and the first users later': [
      { files: [snapshot(10, { users: none }), newer], revision: 15 },
      ...[unknown('the backup has no record of their changes'), latest(50), `${ofOlder}, which has no users`],
    ],
  }));

test('a restore takes the users of the last poll only just after that poll', (t) => {
  const recent = { files: [older], users: [span('a', 5, 95)], revision: 98 };
  const unread = (revision: number) => unknown(`no job has read them after ${revision}000 (revision ${revision})`);
  return check(t, {
    'a recent poll': [recent, '#10 unconfirmed'],
    'the revision of the poll': [{ ...recent, revision: 95 }, '#10 unconfirmed'],
    'a gap before the last polls': [
      { ...recent, files: [older, snapshot(60, { span: 'c' })], users: [span('a', 5, 20), span('c', 50, 95)] },
      '#60 unconfirmed',
    ],
    'a demand for the users of the moment': [
      { ...recent, usersFrom: 'moment' },
      unread(95),
      latest(10),
      ofRevision(94),
    ],
    'an old poll': [{ ...recent, users: [span('a', 5, 80)] }, unread(80), latest(10), ofRevision(79)],
    'a change in a later timeline': [
      { ...recent, later: [laterWith(snapshot(200, { users: other }))] },
      ...[unread(95), latest(200), ofOlder, ofRevision(94)],
    ],
    'a revision before the polls': [
      { ...recent, users: [span('a', 50, 95)], revision: 20 },
      ...[unknown('the job has first seen them at 50000 (revision 50)'), latest(10), ofRevision(50)],
    ],
    'a snapshot of other polls': [
      { ...recent, files: [older, snapshot(60)] },
      ...[unknown('the backup has no record of their changes'), latest(60)],
      ...[ofRevision(94)],
    ],
    'the polls of etcd 3.4': [{ ...recent, users: [span('a', 5, 95, { isPartial: true })] }, unread(95), latest(10)],
  });
});

test('--users-from takes the users that it names, and confirms only those of the moment', (t) => {
  const [ofLatest, future] = [{ usersFrom: 'latest' }, snapshot(200, { users: other })];
  const suspect = { corrupt: [{ member: '2', runMs: 100_000 }] };
  const fromSuspect = (high: number, users = other) => snapshot(high, { users, members: ['2'] });
  return check(t, {
    'the moment': [{ ...changed, revision: 15, usersFrom: 'moment' }, '#10 confirmed'],
    'the moment before an unsaved change': [{ ...unsaved, revision: 15, usersFrom: 'moment' }, '#10 confirmed'],
    'the moment, although --snapshot has older users': [
      { ...changed, revision: 35, usersFrom: 'moment', snapshot: baseNameOf(older) },
      '#50 confirmed',
    ],
    'only --snapshot': [
      {
        ...steady,
        revision: 45,
        base: 10,
        users: [span('c', 5, 100)],
        files: [older, snapshot(40, { span: 'c' })],
        snapshot: baseNameOf(older),
      },
      ...[unknown('the backup has no record of their changes'), latest(40), ofOlder, ofRevision(10), ofRevision(99)],
    ],
    'a snapshot with the users of the moment': [
      { ...changed, revision: 35, usersFrom: baseNameOf(newer) },
      '#50 confirmed',
    ],
    'a snapshot with other users': [{ ...changed, revision: 35, usersFrom: baseNameOf(older) }, '#10 unconfirmed'],
    'a snapshot of a later timeline': [
      { ...steady, revision: 15, usersFrom: baseNameOf(future), later: [laterWith(future)] },
      '#200 unconfirmed',
    ],
    'an unknown snapshot': [
      { ...steady, revision: 15, usersFrom: 'x' },
      `backup/moment: has no usable snapshot "x" for the users; --users-from takes "latest", "moment" or a snapshot's name`,
    ],
    'the latest, which have changed': [{ ...changed, ...ofLatest, revision: 15 }, '#50 unconfirmed'],
    'the latest, which are unchanged': [{ ...steady, ...ofLatest, revision: 15 }, '#40 confirmed'],
    'the latest after an unsaved change': [
      { ...unsaved, ...ofLatest, revision: 25 },
      ...[lacksChange, lastSaved(10), ofRevision(19)],
    ],
    'the latest in a damaged snapshot': [
      { ...steady, ...ofLatest, files: [older, damaged(newer)], revision: 15 },
      ...[lacks('#50 is damaged'), lastSaved(10)],
    ],
    'the latest, with equal users in a damaged snapshot': [
      { ...steady, ...ofLatest, files: [older, damaged(same)], revision: 15 },
      '#10 confirmed',
    ],
    'the latest, after a damaged snapshot': [
      { ...steady, ...ofLatest, files: [older, damaged(newer), snapshot(70)], revision: 15 },
      '#70 unconfirmed',
    ],
    'the latest in a suspect snapshot': [
      { ...steady, ...ofLatest, ...suspect, files: [older, fromSuspect(50)], revision: 15 },
      ...[lacks('the member that sent #50 had a CORRUPT alarm'), lastSaved(10)],
    ],
    'the latest if all snapshots are suspect': [
      { ...ofLatest, ...suspect, files: [fromSuspect(10, none), fromSuspect(50)], revision: 15 },
      '#50 unconfirmed',
    ],
  });
});
