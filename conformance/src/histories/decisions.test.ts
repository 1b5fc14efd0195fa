// Relates each pair of histories, and shows what each command decides. The copies are the files of real members.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { relateHistories } from '@quorate/api';
import { objectToReplacement } from '../../../packages/autopilot/src/start/prove-history.ts';
import type { MemberPeer } from '../../../packages/autopilot/src/start/survey.ts';
import { Histories } from '../../../packages/backup/src/catalog/histories.ts';
import { endOf, Succession } from '../../../packages/backup/src/catalog/succession.ts';
import type { Timeline } from '../../../packages/backup/src/catalog/timeline.ts';
import { timelineName } from '../../../packages/backup/src/format/names.ts';
import { candidatesOf } from '../../../packages/backup/src/job/choose-timeline.ts';
import { snapshot, timelineId, timelineWith } from '../../../packages/backup/src/testing/named-files.ts';
import { double } from '../../../packages/base/src/testing/index.ts';
import { chooseDeleted, joinHistories } from '../../../packages/cli/src/ctl/snapshot-histories.ts';
import { compareWithBackup } from '../../../packages/recovery/src/command/compare-backup.ts';
import { type Copy, historyOfCopy } from '../../../packages/recovery/src/command/findings.ts';
import { planBeginning, sourceOf } from '../../../packages/recovery/src/command/plan-beginning.ts';
import { findingsOf } from '../../../packages/recovery/src/command/testing/findings.ts';
import { compareFiles } from '../../../packages/recovery/src/directory/compare-contents.ts';
import { makeConfig } from '../../../packages/server/src/config/config.ts';
import { parseArguments } from '../../../packages/server/src/config/parse.ts';
import { findRecovered } from '../../../packages/server/src/membership/instance/judge-replacement.ts';
import { repairConfigOf } from '../../../packages/server/src/recovery/repair-config.ts';
import { examine, keepSnapshot, saveSnapshot } from '../../../packages/server/src/recovery/testing/examine.ts';
import { copyTree, Machine } from '../../../packages/server/src/testing/machine.ts';
import { memberDeps } from '../../../packages/server/src/testing/member-deps.ts';
import {
  instancePath,
  layoutOf,
  readInstanceRecord,
  writeInstanceRecord,
} from '../../../packages/storage/src/index.ts';

const own = layoutOf('/data');
const put = (machine: Machine, keys: string) =>
  machine.run((client) => client.put([...keys].map((key) => [key, 'value'])));

async function after(machine: Machine, change: (copy: Machine) => Promise<unknown>): Promise<Machine> {
  const copy = await machine.clone();
  await change(copy);
  return copy;
}

/** All machines draw the same random numbers, so a new history gets its instance id here. */
async function withInstance(machine: Machine, digit: string): Promise<void> {
  const record = (await readInstanceRecord(machine.disk, own)) ?? assert.fail();
  await writeInstanceRecord(machine.disk, own, { ...record, instance: { ...record.instance, id: digit.repeat(16) } });
}

async function founded(keys: string, digit: string, ...flags: readonly string[]): Promise<Machine> {
  const machine = new Machine(...flags);
  await put(machine, keys);
  await withInstance(machine, digit);
  return machine;
}

const early = await founded('ab', 'a');
const late = await after(early, (copy) => put(copy, 'c'));
const recover = (digit: string, work: (copy: Machine) => Promise<unknown>) =>
  after(early, async (copy) => {
    await work(copy);
    await put(copy, 'r');
    await withInstance(copy, digit);
  });

/** The tables have a row and a column for each of these copies, in this order. */
const machines = {
  early,
  late,
  /** Has written each key of `late` again, and has compacted the history. */
  churned: await after(late, (copy) => put(copy, 'abc').then(() => copy.run((client) => client.compact()))),
  /** A copy of the volume of `early` that has accepted another write. */
  forked: await after(early, (copy) => put(copy, 'x')),
  /** The same flags on an empty volume. */
  wiped: await founded('xyz', 'b'),
  /** Another cluster with the writes of `early`. */
  foreign: await founded('ab', 'c', '--initial-cluster-token=other'),
  /** `quorate recover` has continued with the files of `early`. */
  recovered: await recover('d', (copy) => copy.run((client) => client.addVoter()).then(() => copy.recover())),
  /** `quorate recover` has restored a snapshot file of `early`. */
  restored: await recover('e', (copy) => saveSnapshot(copy, '/saved').then(() => copy.recover(keepSnapshot('/saved')))),
  /** `late` as etcd leaves it. */
  etcd: await after(late, (copy) => copy.disk.remove(instancePath(own))),
};

const { disk } = new Machine();
const deps = { ...memberDeps(disk), onFatal() {} };
const copies: Copy[] = [];
for (const [name, machine] of Object.entries(machines)) {
  await copyTree(machine.disk, disk, '/data', `/${name}`);
  copies.push({ ...(await examine(machine)).own, layout: layoutOf(`/${name}`) });
}
const compare = (one: Copy, other: Copy) => compareFiles(deps, one.layout.database, other.layout.database);

/** Tests a decision for each pair. The first copy of a pair is that of the row. */
function testPairs(name: string, table: string, decide: (row: Copy, column: Copy) => string | Promise<string>): void {
  test(name, async () => {
    const rows: string[] = [];
    for (const row of copies) {
      const cells = [row.layout.root.slice(1)];
      for (const column of copies) cells.push(await decide(row, column));
      rows.push(cells.join(' '));
    }
    const expected = table
      .trim()
      .split('\n')
      .map((line) => line.trim().replaceAll(/ +/g, ' '));
    assert.deepEqual(rows, expected);
  });
}

testPairs(
  'two histories are the same (=), one continues the other (<, >), they have diverged (x), or nothing proves it (?)',
  `
  early     = = ? = x x < < =
  late      = = ? x x x x x =
  churned   ? ? = ? x x x x ?
  forked    = x ? = x x x x x
  wiped     x x x x = x x x x
  foreign   x x x x x = x < x
  recovered > x x x x x = x x
  restored  > x x x x > x = x
  etcd      = = ? x x x x x =
  `,
  async (row, column) => {
    const { kind } = relateHistories(historyOfCopy(row), historyOfCopy(column), (await compare(row, column))?.contents);
    return { same: '=', continued: '<', continues: '>', diverged: 'x', unknown: '?' }[kind];
  },
);

testPairs(
  'snapshot rotate deletes (D) an expired snapshot only if the new snapshot has all its writes',
  `
  early     D D D D . . . . D
  late      . D D . . . . . D
  churned   . . D . . . . . .
  forked    . . D D . . . . .
  wiped     . . . . D . . . .
  foreign   . . . . . D . . D
  recovered . . . . . . D . .
  restored  . . . . . . . D .
  etcd      . D . . . . . . D
  `,
  async (row, column) => {
    const historyOf = (copy: Copy, name: string) => ({ instance: copy.contents.instance.id, files: [name] });
    const histories = await joinHistories([historyOf(row, 'old')], historyOf(column, 'new'), () =>
      compare(row, column),
    );
    const checks = { isExpired: async () => true, isIntact: async () => true };
    const deleted = (await Promise.all(histories.map((one) => chooseDeleted(one, checks)))).flatMap(
      (one) => one.deleted,
    );
    return deleted.join() === 'old' ? 'D' : deleted.join() || '.';
  },
);

const config = repairConfigOf(makeConfig(parseArguments([])));
testPairs(
  'recover --backup keeps the member (M), restores the backup (B), or lets the operator choose (?)',
  `
  early     M B ? B ? ? ? ? B
  late      M M ? ? ? ? ? ? M
  churned   ? ? M ? ? ? ? ? ?
  forked    M ? ? M ? ? ? ? ?
  wiped     ? ? ? ? M ? ? ? ?
  foreign   ? ? ? ? ? M ? ? ?
  recovered ? ? ? ? ? ? M ? ?
  restored  ? ? ? ? ? ? ? M ?
  etcd      M M ? ? ? ? ? ? M
  `,
  async (row, column) => {
    const { clusterId = '', instance: instanceId, revision = 0 } = historyOfCopy(column);
    const moment = { timeline: '', text: '', hasChosenUsers: false, clusterId, instanceId, revision };
    const backup = { moment, copy: column, writeRevision: async () => undefined };
    return { member: 'M', backup: 'B', doubt: '?' }[(await compareWithBackup(deps, config, row, backup)).kind];
  },
);

testPairs(
  'recover compacts (C) the restored history if the replaced files have an unrelated history',
  `
  early     . . . . C C . . .
  late      . . . C C C . . .
  churned   . . . . C C . . .
  forked    . C . . C C . . C
  wiped     C C C C . C C C C
  foreign   C C C C C . C . C
  recovered . . . . C C . . .
  restored  . . . . C . . . .
  etcd      . . . C C C . . .
  `,
  async (row, column) => {
    const findings = { ...findingsOf(row, []), ownContents: (await compare(row, column))?.contents };
    return planBeginning(findings, sourceOf(column)).beginning.marksCompacted ? 'C' : '.';
  },
);

testPairs(
  'the autopilot replaces (R) files that the majority has outvoted only beside their own instance',
  `
  early     R R R R . . . . .
  late      R R R R . . . . .
  churned   R R R R . . . . .
  forked    R R R R . . . . .
  wiped     . . . . R . . . .
  foreign   . . . . . R . . .
  recovered . . . . . . R . .
  restored  . . . . . . . R .
  etcd      . . . . . . . . .
  `,
  ({ contents: { ids, instance } }, { contents }) => {
    const peer = double<MemberPeer>({ url: '', clusterId: contents.ids?.clusterId ?? 0n, instance: contents.instance });
    const damage = { kind: 'different', text: '' } as const;
    return objectToReplacement(ids && { ...ids, instance }, damage, [peer]) === undefined ? 'R' : '.';
  },
);

function timelineOfCopy(copy: Copy, number: number, earlier?: Timeline) {
  const { clusterId = '', instance, descent, revision = 0 } = historyOfCopy(copy);
  const id = timelineName(0, clusterId, number);
  const name = snapshot(revision, { timeMs: 1 }).name.replace(timelineId, id);
  const file = { name, bytes: 1, entry: { name, high: revision, runMs: 1, bytes: 1, members: [] } };
  const predecessors = earlier === undefined ? [] : [{ ...endOf(earlier), sinceRunMs: 0, pausedMs: 0 }];
  return timelineWith([file], { instance, descent, predecessors }, id);
}

testPairs(
  'the backup job compares (c) a cluster with the changes of a timeline, unless the records show another history',
  `
  early     c c c c . . . . c
  late      c c c c . . . . c
  churned   c c c c . . . . c
  forked    c c c c . . . . c
  wiped     . . . . c . . . c
  foreign   . . . . . c . . .
  recovered . . . . . . c . c
  restored  . . . . . . . c .
  etcd      c c c c c . c . c
  `,
  (row, column) => {
    const { clusterId = '', instance } = historyOfCopy(column);
    return candidatesOf(new Succession([timelineOfCopy(row, 1)]), { clusterId, instance }).length > 0 ? 'c' : '.';
  },
);

testPairs(
  'a restore takes (T) a timeline that has ended another timeline only if a restore from the backup has begun it',
  `
  early     ? ? ? ? ? ? T ? ?
  late      ? ? ? ? ? ? T ? ?
  churned   ? ? ? ? ? ? T ? ?
  forked    ? ? ? ? ? ? T ? ?
  wiped     ? ? ? ? ? ? ? ? ?
  foreign   ? ? ? ? ? ? ? ? ?
  recovered ? ? ? ? ? ? ? ? ?
  restored  ? ? ? ? ? ? ? ? ?
  etcd      ? ? ? ? ? ? T ? ?
  `,
  (row, column) => {
    const earlier = timelineOfCopy(row, 1);
    const later = timelineOfCopy(column, 2, earlier);
    return new Histories([earlier, later], []).replacedBy(later).length === 0 ? 'T' : '?';
  },
);

testPairs(
  'a member stops beside the cluster that has replaced its cluster, with (W) or without (S) writes of its own',
  `
  early     . . . . . . S . .
  late      . . . . . . W . .
  churned   . . . . . . W . .
  forked    . . . . . . W . .
  wiped     . . . . . . . . .
  foreign   . . . . . . . . .
  recovered . . . . . . . . .
  restored  . . . . . . . . .
  etcd      . . . . . . . . .
  `,
  (row, { contents }) => {
    const { ids = assert.fail(), instance, database, record } = contents;
    const cluster = { members: [], member: () => undefined, isRemoved: () => false };
    const view = {
      memberId: 2n,
      name: 'm2',
      peerUrls: ['http://localhost:2381'],
      cluster,
      hasPendingRequests: false,
      compareSamples: () => 'unknown' as const,
    };
    const sender = { ...ids, instance, descent: database?.descent, replaced: record?.replaced, peerUrl: 'http://m1' };
    const successor = findRecovered({ ...view, instance: row.contents.instance, history: historyOfCopy(row) }, sender);
    return successor === undefined ? '.' : successor.lacksWrites ? 'W' : 'S';
  },
);

test('snapshot rotate keeps the last intact snapshot of a history, and each snapshot that has not expired', async () => {
  const deletedOf = async (expired: string, damaged: string) => {
    const isExpired = async (name: string) => expired.includes(name);
    const isIntact = async (name: string) => !damaged.includes(name);
    const { deleted, kept } = await chooseDeleted({ files: [...'abcd'] }, { isExpired, isIntact });
    return `${deleted.join('')} before ${kept}`;
  };
  assert.equal(await deletedOf('abcd', ''), 'abc before d');
  assert.equal(await deletedOf('b', 'a'), 'b before d');
  assert.equal(await deletedOf('abcd', 'cd'), 'a before b');
  assert.equal(await deletedOf('abcd', 'abcd'), ' before a');
});

test('snapshot rotate never continues a history that has ended, or whose last snapshot it cannot read', async () => {
  const [old, saved] = [{ files: ['old'] }, { files: ['new'] }];
  const ended = [{ ...old, hasEnded: true }, saved];
  assert.deepEqual(await joinHistories([old], saved, async () => undefined), ended);
  assert.deepEqual(await joinHistories(ended.slice(0, 1), saved, () => assert.fail('the files are compared')), ended);
});
