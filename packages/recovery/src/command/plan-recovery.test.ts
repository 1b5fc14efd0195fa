import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberInfo } from '@quorate/api';
import { CodedError } from '@quorate/base';
import { layoutOf } from '@quorate/storage';
import type { DatabaseOverview } from '../directory/database-overview.ts';
import { describeFindings } from './describe-findings.ts';
import type { OtherMember, RunningMember } from './findings.ts';
import { copy, damaged, findingsOf, gone, listOf, member, plan, running, urlOf } from './testing/findings.ts';

test('a member continues alone only if no log that responds is newer, by the rule of elections', () => {
  const beside = (other: Partial<RunningMember>) => plan(copy(), [running(2, other), gone(3)]).text;
  for (const [name, other] of [
    ['a longer log', { last: { index: 11, term: 2 } }],
    ['a shorter log with a higher term', { last: { index: 9, term: 3 } }],
    ['a higher revision', { revision: 6 }],
  ] as const)
    assert.match(beside(other), /^refused: m2 has newer data/, name);
  for (const [name, other] of [
    ['the same last entry', { last: { index: 10, term: 2 } }],
    ['a longer log with a lower term', { last: { index: 12, term: 1 } }],
    ['the same revision', { revision: 5 }],
  ] as const)
    assert.match(beside(other), /^plan: continue with the data in \/data.*only m3 has/s, name);
});

test('a member that tells neither its log nor its revision stops the plan, and etcd is named among the losses', () => {
  assert.match(plan(copy(), [running(2, { revision: undefined }), gone(3)]).text, /^refused: m2 does not tell/);
  assert.match(plan(copy(), [running(2), gone(3)]).text, /^plan: .*only m2 has are lost/s);
});

test('a member rejoins if the leader knows of entries that its log lacks', () => {
  const beside = (acknowledgedIndex: number) => plan(copy(), [running(2, { hasMajority: true, acknowledgedIndex })]);
  assert.match(beside(10).text, /^needless/);
  assert.match(beside(11).text, /^plan: .*in place of member 1/);
});

test('the choice of a cluster counts against files whose history it cannot prove', () => {
  const choice = { kind: 'cluster', text: '', url: urlOf(2) } as const;
  const beside = (more: Partial<RunningMember>) =>
    plan(copy(), [running(2, { hasMajority: true, ...more })], { choice });
  assert.match(beside({ instance: copy().contents.instance }).text, /^needless/);
  assert.match(beside({}).text, /^plan: set the files.*does not get keys that only this directory has/s);
  const mixed = [running(2, { hasMajority: true }), running(3, { instance: copy().contents.instance })];
  assert.match(plan(copy(), mixed, { choice }).text, /^needless/, 'one member proves the history for all');
});

test('the choice of the own directory counts against members that cannot prove their history', () => {
  const own = copy({ members: listOf(3) });
  const choice = { kind: 'directory', text: '/data', copy: own } as const;
  const beside = (more: Partial<RunningMember>) => plan(own, [running(2, { members: listOf(3), ...more })], { choice });
  assert.match(beside({ instance: own.contents.instance }).text, /^needless/);
  assert.match(beside({}).text, /^plan: continue with the data in \/data/);
  assert.match(beside({ hasMajority: true }).text, /^refused: .*stop all members first/);
});

test('the directory of another member continues with its log', () => {
  const other = { ...copy({ ids: { clusterId: 7n, memberId: 2n } }), layout: layoutOf('/other') };
  const verdict = plan(damaged, [gone(2)], { choice: { kind: 'directory', text: '/other', copy: other } });
  assert.match(verdict.text, /^plan: continue with the data in \/other.*m2 moves from http:\/\/m2:2380 to/s);
});

test('a majority counts if it is confirmed or responds, but not with members that have no data', () => {
  assert.match(plan(copy(), [running(2, { hasMajority: true })]).text, /^needless/);
  assert.match(plan(copy(), [running(2), running(3)]).text, /^needless/);
  assert.match(plan(copy(), [running(2), running(3, { members: [] })]).text, /^plan: continue/);
  assert.match(plan(damaged, [running(2), running(3)]).text, /^refused: This member cannot start/);
  assert.match(plan(damaged, [running(2), running(3), running(4)]).text, /^plan: .*in place of member 1/);
});

test('--replace never makes a cluster of its own', () => {
  assert.match(plan(copy(), [gone(2)], { replaces: true }).text, /^refused/);
  assert.match(plan(copy(), [running(2, { hasMajority: true })], { replaces: true }).text, /in place of member 1/);
});

test('a learner stays a learner, and a voter joins as a voter only where the others keep their majority', () => {
  const replacementIn = (...members: MemberInfo[]) => {
    const verdict = plan(damaged, [running(2, { hasMajority: true, members })]);
    return verdict.kind === 'plan' ? [verdict.replacement?.isLearner, verdict.replacement?.promotes] : verdict.kind;
  };
  const learner = member(9, { isLearner: true });
  assert.deepEqual(replacementIn(member(1), member(2), member(3)), [true, true]);
  assert.deepEqual(replacementIn(member(1, { isLearner: true }), member(2)), [true, false]);
  assert.deepEqual(replacementIn(member(1), member(2), member(3), learner), [false, false]);
  assert.equal(replacementIn(member(2), learner), 'refused');
});

test('a learner waits while a voter that joins has the only seat for a learner', () => {
  const own = copy({ members: [member(1, { isLearner: true }), member(2)] });
  const members = [member(2), member(3), member(4, { isLearner: true })];
  const verdict = plan(own, [running(2, { hasMajority: true, members })]);
  assert.match(verdict.text, /^refused: The cluster has no room for another learner/);
  assert.equal(verdict.kind === 'refused' && verdict.mayPass, true);
});

test('the report calls neither a cluster of etcd 3.4 a minority, nor the members of one cluster two histories', () => {
  const report = (...others: RunningMember[]) => describeFindings(findingsOf(copy(), others), 0).join('\n');
  assert.match(report(running(2), running(3)), /without a majority/);
  assert.doesNotMatch(report(running(2), running(3), running(4)), /without a majority/);
  const joined = running(3, { instance: { origin: 'forced', id: 'b' }, objection: 'another instance' });
  assert.doesNotMatch(report(running(2, { instance: { origin: 'forced', id: 'b' } }), joined), /another instance/);
  assert.match(report(running(2, { instance: { origin: 'forced', id: 'c' } }), joined), /another instance/);
});

test('files give way to another history only by choice, and the plan says if that history has no keys', () => {
  const others = [running(2, { hasMajority: true, revision: 1, objection: 'another instance' })];
  assert.match(
    plan(copy(), others).text,
    /^refused: There may be two histories.*joins that cluster, which has no keys/s,
  );
  const choice = { kind: 'cluster', text: urlOf(2), url: urlOf(2) } as const;
  assert.match(plan(copy(), others, { choice }).text, /^plan: set the files.*That cluster has no keys/s);
});

test('an old copy does not take the place of a member whose cluster lives', () => {
  const choice = { kind: 'directory', text: '/old', copy: { ...copy(), layout: layoutOf('/old') } } as const;
  assert.match(plan(copy(), [running(2, { hasMajority: true })], { choice }).text, /^refused: The cluster of that/);
});

test('the flags of another member, or a running member, stop the command', () => {
  assert.match(plan(copy({ ids: { clusterId: 7n, memberId: 2n } }), [gone(2)]).text, /has the data of m2/);
  assert.match(plan(copy(), [running(1)]).text, /^refused: This member still runs/);
});

test('every member whose log was not compared is named among the losses', () => {
  const waiting: OtherMember = { kind: 'waiting', url: urlOf(2), problem: '' };
  const cutOff: OtherMember = { kind: 'unreachable', url: urlOf(4), problem: '' };
  const { text } = plan(copy(), [waiting, running(3, { members: [] }), cutOff]);
  assert.match(text, /only m2, m3 and m4 have are lost.*m4 may only be cut off/s);
});

test('a member that waits with damaged files may have newer data, so the operator must decide', () => {
  const waiting: OtherMember = { kind: 'waiting', url: urlOf(2), problem: '', hasDamagedFiles: true };
  assert.match(plan(copy(), [waiting, gone(3), gone(4)]).text, /m2 has damaged files.*--combine=DIRECTORY.*--keep=/s);
});

test('a log that lacks acknowledged entries completes no majority', () => {
  const damage = { kind: 'different', text: 'stale' } as const;
  const own = copy({ mayLackEntries: true, members: listOf(3) }, { kind: 'damaged', damage, hasLog: true });
  const choice = { kind: 'directory', text: '/data', copy: own } as const;
  assert.match(plan(own, [running(2, { members: listOf(3) }), gone(3)], { choice }).text, /only one.*may lack writes/s);
});

test("a copy of another member's directory neither starts nor removes that member", () => {
  const own = copy({ ids: { clusterId: 7n, memberId: 2n } });
  const others = [running(2, { hasMajority: true, members: listOf(3).slice(1) })];
  assert.match(plan(own, others).text, /^refused: .*has the data of m2/);
  const verdict = plan(own, others, { choice: { kind: 'cluster', text: '', url: urlOf(2) } });
  assert.deepEqual(verdict.kind === 'plan' && [verdict.replacement?.removedId], [undefined]);
});

test('a restore raises the revision above all that are known', () => {
  const own = copy({ database: { revision: 1_000_000_900 } as DatabaseOverview });
  assert.match(plan(own, [], { choice: { kind: 'snapshot', text: '', copy: copy() } }).text, /jumps to 2000000900/);
  const choice = { kind: 'snapshot', text: '', copy: copy(), lacksChecksum: true } as const;
  assert.match(plan(copy(), [], { choice, earlierRevision: 1_000_000_007 }).text, /no checksum.*jumps to 2000000007/s);
});

test('an interrupted recovery is not finished beside a cluster that has come back', () => {
  const work = { kind: 'continue', rebuilds: false, forces: true } as const;
  const progress = { work, keep: '/old', losses: ['Key b is lost.'], timeMs: 1, isSetAside: true };
  const own = copy({}, { kind: 'incomplete', program: 'recover', error: new CodedError('', ''), progress });
  assert.match(plan(own, [gone(2)]).text, /^plan: finish the interrupted recovery with --keep=\/old.*Key b is lost/s);
  assert.match(plan(own, [running(2, { hasMajority: true })]).text, /^refused: .*has a majority now/);
});

test('a plan needs the space of the files that it copies, heals or receives', () => {
  const spaceOf = (...args: Parameters<typeof plan>) => {
    const verdict = plan(...args);
    return verdict.kind === 'plan' ? Object.values(verdict.space ?? {}) : assert.fail(verdict.text);
  };
  const other = { ...copy(), layout: layoutOf('/other') };
  const healable = { kind: 'unusable', text: '', space: { databaseBytes: 3, logBytes: 0 } } as const;
  assert.deepEqual(spaceOf(copy(), [gone(2)]), []);
  assert.deepEqual(spaceOf({ ...copy(), healable }, [gone(2)]), [3, 0]);
  assert.deepEqual(spaceOf(damaged, [running(2, { hasMajority: true })]), [50, 0]);
  assert.deepEqual(spaceOf(damaged, [], { choice: { kind: 'directory', text: '', copy: other } }), [50, 7]);
  assert.deepEqual(spaceOf(damaged, [], { choice: { kind: 'snapshot', text: '', copy: other } }), [50, 0]);
});
