import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Damage } from '@quorate/base';
import type { DatabaseOverview } from '../directory/database-overview.ts';
import {
  areMajority,
  type Copy,
  damageOf,
  isDescribed,
  isSameCluster,
  nameAt,
  nameOfMember,
  newestOf,
  repairFindingsOf,
} from './findings.ts';
import { copy, findingsOf, listOf, member, plan, running, urlOf } from './testing/findings.ts';

const damage = (kind: Damage['kind'], text: string) => ({ kind, text }) as Damage;
const marked = (mark: Damage, hasLog = true) => ({ kind: 'damaged', damage: mark, hasLog }) as Copy['state'];

test('a mark of an earlier start outweighs the damage of the files, unless it only calls them unusable', () => {
  const found = { damage: damage('unusable', 'found') };
  assert.equal(damageOf(copy(found, marked(damage('different', 'mark'))))?.text, 'mark');
  assert.equal(damageOf(copy(found, marked(damage('unusable', 'mark'))))?.text, 'found');
  assert.equal(damageOf(copy({}, marked(damage('unusable', 'mark'))))?.text, 'mark');
});

test('the findings for a repair tell whether the files have a log and other members', () => {
  const usual = { databaseBytes: 50, healing: { reason: 'no healing helps' } };
  const mark = damage('unusable', 'mark');
  assert.deepEqual(repairFindingsOf(copy({ members: listOf(2) })), {
    ...usual,
    damage: { kind: 'different' },
    hasLog: true,
    hasOtherMembers: true,
  });
  assert.deepEqual(repairFindingsOf(copy({ members: listOf(1) }, marked(mark, false))), {
    ...usual,
    damage: mark,
    hasLog: false,
    hasOtherMembers: false,
  });
});

test('the newest list is that of a member with a majority, or else that with the highest revision', () => {
  const group = [running(2, { revision: undefined }), running(3, { revision: 9 }), running(4)];
  assert.equal(newestOf(group)?.url, urlOf(3));
  assert.equal(newestOf([...group, running(5, { hasMajority: true })])?.url, urlOf(5));
});

test('a name comes from the running members, the own files or the flags, in this order', () => {
  const own = copy({ members: [member(2, { name: 'old' }), member(3), member(4, { name: '' })] });
  const names = new Map([2, 3, 4].map((id) => [urlOf(id), 'flag']));
  const findings = { ...findingsOf(own, [running(2, { members: listOf(2) })]), names };
  assert.deepEqual(
    [2, 3, 4, 5].map((id) => nameAt(findings, urlOf(id))),
    ['m2', 'm3', 'flag', urlOf(5)],
  );
  assert.deepEqual([member(2), member(26, { name: '' })].map(nameOfMember), ['m2', '1a']);
});

test('members are of one cluster if neither their cluster ids nor their instance ids differ', () => {
  const of = (id: string) => running(2, { instance: { origin: 'founded', id } });
  const others = [of('a'), running(3), of('b'), { ...of('a'), clusterId: 8n }];
  assert.deepEqual(
    others.map((other) => isSameCluster(of('a'), other)),
    [true, true, false, false],
  );
});

test('learners neither help nor hinder a majority', () => {
  const members = [...listOf(3), member(4, { isLearner: true })];
  assert.deepEqual(
    [
      [1, 2],
      [1, 4],
    ].map((ids) => areMajority(members, ids.map(urlOf))),
    [true, false],
  );
});

test('the flags describe a member that has either their name or their address', () => {
  const members = [member(1, { name: 'other' }), member(2, { name: 'm1' }), member(2)];
  assert.deepEqual(
    members.map((one) => isDescribed(findingsOf(copy(), []), one)),
    [true, true, false],
  );
});

test('the restore of a snapshot refuses an empty file, and names only the losses that apply', () => {
  const textOf = (database: Partial<DatabaseOverview> | undefined, lacksChecksum = false) => {
    const file = copy({ database: database as DatabaseOverview });
    return plan(copy(), [], { choice: { kind: 'snapshot', text: 'file', copy: file, lacksChecksum } }).text;
  };
  assert.match(textOf(undefined), /^refused: .* is no usable database: it is empty$/);
  assert.match(textOf({ revision: 3 }, true), /The file has no checksum.*\nWrites after revision 3 are lost/);
  assert.doesNotMatch(textOf({ revision: 3, hasChecksums: false }), /checksum|--wal-dir|second cluster/);
});
