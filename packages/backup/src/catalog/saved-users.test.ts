import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyBytes } from '@quorate/base';
import { encodeSegment } from '../format/segment.ts';
import type { UsersSpan } from '../format/users.ts';
import { BackupSetup } from '../testing/backup-setup.ts';
import { jobs, mark, type NamedFile, periodWith, segment, snapshot, timelineWith } from '../testing/named-files.ts';
import { hasUsersOfRevision, loadUsersSpans, usersGapsOf } from './saved-users.ts';

const span = (from: number | undefined, until: number, more: Partial<UsersSpan> = {}): UsersSpan => ({
  id: 'a',
  from: from === undefined ? undefined : mark(from),
  until: mark(until),
  ...more,
});
const files = [snapshot(10, { span: 'a' }), segment(10, 100)];

test('a span has the users of a revision only if a poll has followed that revision', () => {
  const revisionsOf = (one: UsersSpan) =>
    [19, 20, 29, 30, 31].filter((revision) => hasUsersOfRevision(one, periodWith(...files), revision));
  assert.deepEqual(revisionsOf(span(20, 30)), [20, 29]);
  assert.deepEqual(revisionsOf(span(undefined, 31)), [19, 20, 29, 30]);
});

test('the last revision has the users of the last poll, unless something has happened since', () => {
  const has = (more: NamedFile[], change: Partial<UsersSpan> = {}) =>
    hasUsersOfRevision(span(10, 100, change), periodWith(...files, ...more), 100);
  const idle = (untilMs: number, more = {}) => [segment(100, 100, { untilMs, ...more })];
  assert.deepEqual([has([]), has([], { end: 'changed' }), has([], { until: mark(99) })], [true, false, false]);
  assert.deepEqual([has(idle(115_000)), has(idle(115_001))], [true, false]);
  assert.ok(!has(idle(100_001, { lastNumber: 115_001 })) && !has(idle(115_001, { lastNumber: 100_001 })));
  assert.deepEqual([has(idle(101_000, { job: jobs.jumped })), has(idle(101_000, { job: jobs.second }))], [true, false]);
  assert.ok(has(idle(100_000, { job: jobs.second })));
  assert.deepEqual(
    [has([snapshot(100)]), has([snapshot(100, { runMs: 99_999 })]), has([snapshot(100, { span: 'a' })])],
    [false, true, true],
  );
  assert.ok(hasUsersOfRevision(span(10, 10), periodWith(snapshot(10, { span: 'a' })), 10));
});

test('the gaps of the users leave out the seconds between two polls, and name their cause', () => {
  const gapsWith = (...spans: UsersSpan[]) =>
    usersGapsOf(periodWith(...files), spans).map(
      (gap) =>
        `${gap.firstRevision}-${gap.lastRevision} ${gap.fromMs}-${gap.untilMs}${gap.isOpen ? '+' : ''} ${gap.reason}`,
    );
  const [none, unread] = ['the backup has no record of their changes', 'no job has read them'];
  const denied = "the cluster has rejected the job's user or password";
  const rows: readonly (readonly [UsersSpan[], string[]])[] = [
    [[], [`10-100 10000-100000+ ${none}`]],
    [[span(undefined, 100)], []],
    [[span(10, 100)], []],
    [[span(11, 100)], [`10-10 10000-11000 ${none}`]],
    [[span(10, 85)], []],
    [[span(10, 84)], [`84-100 84000-100000+ ${unread}`]],
    [[span(10, 99, { end: 'changed' })], ['99-100 99000-100000+ they have changed']],
    [[span(10, 20), span(35, 100)], []],
    [[span(10, 20), span(36, 100)], [`20-35 20000-36000 ${unread}`]],
    [[span(10, 20), span(20, 100, { from: mark(20, 50_000) })], []],
    [[span(10, 20, { end: 'denied' }), span(20, 100, { from: mark(20, 20_001) })], [`20-20 20000-20001 ${denied}`]],
    [[span(10, 20, { end: 'denied' }), span(20, 100)], []],
    [[span(10, 60), span(20, 30), span(70, 100)], []],
    [[span(1, 5), span(30, 100)], [`10-29 10000-30000 ${unread}`]],
    [[span(1, 10, { until: mark(10, 9000) }), span(30, 100)], [`10-29 9000-30000 ${unread}`]],
    [[span(1, 2, { end: 'denied' }), span(9, 100)], []],
    [[span(1, 2, { end: 'denied' }), span(10, 100)], [`10-10 10000-10000 ${denied}`]],
    [[span(10, 20), span(100, 100)], [`20-99 20000-100000 ${unread}`]],
    [[span(10, 20), span(101, 110)], [`20-100 20000-100000+ ${unread}`]],
    [[span(10, 101, { end: 'changed' })], []],
  ];
  for (const [i, [spans, gaps]] of rows.entries()) assert.deepEqual(gapsWith(...spans), gaps, `row ${i}`);
});

test('the spans come from the manifest and the last segment of each job, if a snapshot has their users', async (t) => {
  const setup = new BackupSetup(t);
  const saved = (file: NamedFile, users: UsersSpan) => {
    const header = { name: file.name, keys: '', sumBefore: 0, end: { revision: 0, sum: 0, raftTerm: 1 }, users };
    setup.files.set(file.name, encodeSegment(header, emptyBytes));
    return file;
  };
  const segments = [
    saved(segment(1, 2), span(1, 50)),
    saved(segment(2, 9), span(5, 9)),
    ...Array.from({ length: 8 }, (_, i) => segment(9, 10, { job: `4${i}000000` })),
    saved(segment(10, 11, { job: jobs.second }), span(2, 11, { id: 'b', checksum: '0000000a' })),
  ];
  const ofThird = (id: string, until: number) => span(7, 0, { id, until: mark(until, 0, { job: jobs.third }) });
  const users = [span(5, 6), span(1, 3, { id: 'unsaved' }), ofThird('c', 8), ofThird('d', 9)];
  const snapshots = ['a', 'c', 'd'].map((id, i) => snapshot(i + 1, { span: id }));
  const timeline = timelineWith([...segments, ...snapshots], { users, diverged: [{ job: jobs.third, after: 8 }] });
  const store = setup.openStore();
  assert.deepEqual(
    (await loadUsersSpans(store, timeline)).map(({ id, until }) => `${id}${until.revision}`),
    ['b11', 'a9', 'c8'],
  );
  const read = () => assert.fail('away');
  await assert.rejects(loadUsersSpans({ ...store, read }, timeline), /away/);
});
