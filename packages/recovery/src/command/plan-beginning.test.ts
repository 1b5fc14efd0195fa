import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import type { DatabaseOverview } from '../directory/database-overview.ts';
import type { Contents, NewestKeys } from '../directory/read-contents.ts';
import type { BackupMoment, Copy, Findings, OtherMember, SavedState } from './findings.ts';
import { planBeginning, sourceOf } from './plan-beginning.ts';
import { copy, findingsOf, gone, listOf, member, running, urlOf } from './testing/findings.ts';

const three = copy({ members: listOf(3) });
const nothing = { ids: undefined, instance: { origin: 'unknown' }, members: [] } satisfies Partial<Contents>;
const empty = copy({ ...nothing, database: undefined }, { kind: 'empty' });
const snapshot = copy({ ...nothing, database: double<DatabaseOverview>({ revision: 5, members: listOf(3) }) });
const ofProduction = copy({ members: [member(7), member(8)], instance: { origin: 'founded', id: 'b' } });
const moved = { advertisedUrls: ['http://new:2380'] };
const two = [gone(2), gone(3)];

type Case = readonly [own: Copy, source: Copy, others: readonly OtherMember[], told: number[], Partial<Findings>?];
const cases: Record<string, Case> = {
  'replaces the cluster of its own files': [three, three, two, [2, 3]],
  'replaces the cluster of a snapshot at the address of a member': [empty, snapshot, two, [2, 3]],
  'replaces the cluster of a running member that lists it': [empty, ofProduction, [running(2), gone(3)], [2, 3]],
  'replaces no cluster in a drill whose flags name no other member': [empty, snapshot, [], []],
  'replaces no cluster in a clone at another address': [three, three, [gone(1), ...two], [], moved],
  'replaces the cluster after a confirmed move': [three, three, two, [2, 3], { ...moved, stopsFormerMembers: true }],
  'does not replace the cluster whose data it only copies': [three, ofProduction, [...two, gone(7), gone(8)], [2, 3]],
};

for (const [name, [own, source, others, told, more]] of Object.entries(cases))
  test(`a recovery ${name}`, () => {
    const { beginning } = planBeginning({ ...findingsOf(own, others), ...more }, sourceOf(source));
    assert.deepEqual(beginning.replaced?.peerUrls ?? [], told.map(urlOf));
  });

test('a recovery keeps the earlier replacements of its files, unless it makes a clone', () => {
  const replaced = { clusters: [], peerUrls: [urlOf(9)] };
  const own = copy({ members: listOf(2), record: { confirmedIds: [], replaced } });
  const urlsAfter = (more: Partial<Findings>) =>
    planBeginning({ ...findingsOf(own, [gone(2)]), ...more }, sourceOf(own)).beginning.replaced?.peerUrls;
  assert.deepEqual(
    [urlsAfter({}), urlsAfter({ others: [] }), urlsAfter(moved)],
    [[9, 2].map(urlOf), [urlOf(9)], undefined],
  );
});

test('the plan names the former members that have never shown an instance id', () => {
  const own = copy({ members: listOf(4), record: { confirmedIds: [2n, 4n] } });
  const { lines } = planBeginning(findingsOf(own, [gone(2), gone(3), running(4)]), sourceOf(own));
  assert.match(lines.join('\n'), /^If etcd runs on m3 and m4,/m);
});

test('the gap begins before the writes that another leader may have replaced', () => {
  const newest = double<NewestKeys>({ revision: 7, committed: { revision: 6, compactRevision: 0 } });
  const fromRevisionOf = (contents: Partial<Contents>) => {
    const own = copy({ newest, committedIndex: 9, ...contents });
    return planBeginning(findingsOf(own, []), sourceOf(own)).beginning.from?.fromRevision;
  };
  const found = [{}, { committedIndex: 10 }, { members: listOf(1) }].map(fromRevisionOf);
  assert.deepEqual(found, [6, undefined, undefined]);
});

test('the plan names the members that only the restored data lists, if it lists this member too', () => {
  const linesOf = (more: Partial<Findings>) =>
    planBeginning({ ...findingsOf(empty, []), ...more }, sourceOf(snapshot)).lines.join();
  assert.match(linesOf({}), /also lists m2 and m3.*--stop-former-members/);
  assert.equal(linesOf(moved), '');
});

test('a recovery compacts the history on demand, and if the backup shows a later unrelated history', () => {
  const saved = double<SavedState>({ moment: double<BackupMoment>({ isReplaced: true }) });
  const compacts = (more: Partial<Findings>) =>
    planBeginning({ ...findingsOf(empty, []), ...more }, sourceOf(snapshot)).beginning.marksCompacted;
  assert.deepEqual([{}, { marksCompacted: true }, { saved }].map(compacts), [false, true, true]);
});
