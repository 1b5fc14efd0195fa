import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DecodeError } from '@quorate/api';
import { CodedError, hasCode, messageOf, silentLogger } from '@quorate/base';
import { inspectDirectory, RepairHistory } from '@quorate/recovery';
import { LogStatusFile } from '@quorate/replica/core';
import { writeFileDurably } from '@quorate/storage';
import { encodeMessage } from '../protocol.ts';
import { damage, layout, StartFixture, urlOf } from '../testing/start-fixture.ts';
import { restartCode } from './place-search.ts';

test('the only founder finds its grown cluster again after a crash at any step of its repair', async () => {
  for (let step = 0, hasCrashed = true; hasCrashed; step++) {
    const fixture = await StartFixture.create();
    await fixture.fail();
    fixture.operationsLeft = step;
    hasCrashed = (await fixture.start()) !== 'successor';
    fixture.crash();
    assert.equal(await fixture.start(), 'successor', `step ${step}`);
  }
});

test('a founder with an earlier repair forms no cluster, even if all its peers are empty', async () => {
  const fixture = await StartFixture.create();
  await fixture.fail();
  assert.equal(await fixture.start(), 'successor');
  fixture.crash();
  fixture.arePeersEmpty = true;
  assert.equal(await fixture.start(), 'waits');
});

test('a member that crashes after its request to the leader never opens its old files again', async () => {
  const fixture = await StartFixture.create();
  fixture.contacts = [urlOf(2)];
  fixture.onAdmitted = () => {
    fixture.operationsLeft = 0;
  };
  assert.notEqual(await fixture.start(damage), 'successor');
  fixture.crash();
  // The damage does not show a second time, and no member contacts one that is removed.
  fixture.contacts = [];
  assert.equal(await fixture.start(), 'successor');
});

test('a wiped founder that crashes after its request to the leader founds no second cluster', async () => {
  const fixture = await StartFixture.create();
  await fixture.disk.removeAll(layout.member);
  await fixture.disk.syncDirectory(layout.root);
  fixture.contacts = [urlOf(2)];
  assert.equal(await fixture.start(), 'successor');
  fixture.crash();
  fixture.contacts = [];
  assert.equal(await fixture.start(), 'successor');
});

test('files with other keys stay usable unless the majority has their instance', async () => {
  for (const instance of [`founded/${'b'.repeat(16)}`, 'restored@5', undefined]) {
    const fixture = await StartFixture.create();
    fixture.instance = instance;
    assert.ok(hasCode(await fixture.fail(), 'member/no-repair'), instance);
    assert.equal(await fixture.start(), 'old files');
  }
});

test('a member with writes that its instance lacks waits, also when that no longer shows', async () => {
  const ahead = new CodedError('member/inconsistent', 'the others have fewer revisions', { damage: { kind: 'ahead' } });
  for (const error of [ahead, damage]) {
    const fixture = await StartFixture.create();
    fixture.hasForked = error === damage;
    await fixture.fail(error);
    fixture.crash();
    assert.equal(await fixture.start(), 'waits');
  }
});

test('a damaged member that keeps its id moves its files only while a majority of the voters works', async () => {
  for (const lacksWorkingVoters of [true, false]) {
    const fixture = await StartFixture.create();
    Object.assign(fixture, { forbids: true, lacksWorkingVoters });
    await fixture.fail();
    assert.equal(await fixture.start(), lacksWorkingVoters ? 'waits' : 'other id');
  }
});

test('a damaged member asks for no replacement while the directory of its log is read-only', async () => {
  const fixture = await StartFixture.create();
  await fixture.fail();
  fixture.disk.onOperation = (operation, path) =>
    ['make-directory', 'rename'].includes(operation) && path.startsWith(layout.wal) ? 'fail' : undefined;
  let isRemoved = false;
  fixture.onAdmitted = () => {
    isRemoved = true;
  };
  assert.deepEqual([await fixture.start(), isRemoved], ['waits', false]);
});

const inspect = ({ disk, clock }: StartFixture) => inspectDirectory({ disk, clock, logger: silentLogger }, layout);
const repairsOf = (fixture: StartFixture) => new RepairHistory(fixture, layout);
const unreachable = () => Promise.reject(new Error('no response'));

async function wiped(): Promise<StartFixture> {
  const fixture = await StartFixture.create();
  await fixture.disk.removeAll(layout.member);
  return fixture;
}

test('a founder forms its cluster after others had an election timeout to connect, and then says that it starts', async () => {
  const fixture = await wiped();
  const status = async () =>
    JSON.parse((await fixture.waiting?.autopilot(encodeMessage({ kind: 'status' }))) ?? '').kind;
  await fixture.clock.advanceAsync(5_000);
  assert.deepEqual([await fixture.start(undefined, 999), await status()], ['waits', 'empty']);
  assert.deepEqual([await fixture.resume(1), await status()], ['form', 'starting']);
  fixture.options = { hasPeerPort: false };
  assert.equal(await fixture.start(undefined, 0), 'form');
});

test('a founder forms no cluster if a member contacts it during its last survey', async () => {
  const fixture = await wiped();
  fixture.options = { hasPeerPort: false };
  fixture.peerClient = {
    autopilot: async () => {
      fixture.waiting?.contacted([urlOf(2)]);
      return unreachable();
    },
  };
  assert.equal(await fixture.start(), 'waits');
});

test('a wait has a warning, and ends when the start is cancelled or another program writes the directory', async () => {
  for (const isCancelled of [true, false]) {
    const fixture = await wiped();
    fixture.options = { isFounder: false };
    await fixture.clock.advanceAsync(20_000);
    assert.deepEqual([await fixture.start(undefined, 999), fixture.warnings.length], ['waits', 0]);
    await fixture.resume(10_001);
    assert.deepEqual(
      fixture.warnings.map(({ advice }) => advice),
      [undefined, 'Check the other members.'],
    );
    fixture.isWanted = !isCancelled;
    if (!isCancelled) {
      await fixture.disk.makeDirectory(layout.wal);
      await writeFileDurably(fixture.disk, `${layout.wal}/0000000000000001-0000000000000005.wal`, new Uint8Array(1));
    }
    assert.equal(await fixture.resume(), isCancelled ? 'the start is cancelled' : 'the directory has data now');
  }
});

test('flags that cannot found a cluster end the start, unless a cluster lists the member or it has a past', async () => {
  const options = { flagsError: new Error('bad flags') };
  const [alone, listed, former] = [await wiped(), await wiped(), await wiped()];
  for (const fixture of [alone, listed, former]) fixture.options = options;
  assert.deepEqual([await alone.start(undefined, 999), await alone.resume(1)], ['waits', 'bad flags']);
  listed.contacts = [urlOf(2)];
  assert.equal(await listed.start(), 'successor');
  await former.disk.makeDirectory(layout.member);
  await repairsOf(former).update({ timesMs: [0] });
  assert.equal(await former.start(), 'waits');
});

test('a damaged member that knows no other member fails with its own error, and keeps its files', async () => {
  const fixture = await StartFixture.create();
  assert.equal(await fixture.start(damage), damage.message);
  assert.equal((await inspect(fixture)).kind, 'complete');
  await repairsOf(fixture).update({ damage: { kind: 'unusable', text: 'torn' } });
  assert.equal(await fixture.start(), 'no other member is known that could repair this one: torn');
});

test('a third repair within ten minutes waits until the first is ten minutes old', async () => {
  const fixture = await StartFixture.create();
  await fixture.fail();
  await repairsOf(fixture).update({ timesMs: [1_000, 2_000] });
  await fixture.clock.advanceAsync(598_000);
  assert.equal(await fixture.start(undefined, 2_999), 'waits');
  assert.match(String(fixture.warnings[0]?.reason), /too many repairs.* the next one is in 2s/);
  assert.equal(await fixture.resume(1), 'successor');
  assert.equal((await repairsOf(fixture).load()).timesMs.at(-1), 601_000);
});

test('a member tells whether a repair would begin at once, and changes nothing', async () => {
  for (const hasMajority of [true, false]) {
    const fixture = await StartFixture.create();
    fixture.options = { peerUrls: [urlOf(2)] };
    if (!hasMajority) fixture.peerClient = { isDowngradeEnabled: unreachable };
    const start = fixture.makeStart();
    assert.equal(await start.canReplace(), false);
    await start.checkFiles(await inspect(fixture));
    assert.equal(await start.canReplace(), hasMajority);
    fixture.arePeersEmpty = true;
    assert.deepEqual(
      [await start.canReplace(), (await inspect(fixture)).kind, fixture.members[0]?.id],
      [false, 'complete', 1n],
    );
  }
});

test('a forced start is refused beside a majority, and otherwise opens even files with a mark and never replaces them', async () => {
  const fixture = await StartFixture.create();
  await fixture.fail();
  fixture.options = { forceNewCluster: true, peerUrls: [urlOf(2)] };
  assert.match(await fixture.start(), /^the cluster has a majority/);
  assert.equal((await inspect(fixture)).kind, 'damaged');
  fixture.peerClient = { isDowngradeEnabled: unreachable };
  assert.deepEqual([await fixture.start(), (await inspect(fixture)).kind], ['old files', 'complete']);
  fixture.peerClient = {};
  fixture.arePeersEmpty = true;
  assert.equal(await fixture.start(damage), damage.message);
});

test('an interrupted first start loses its log and begins again, and an error without damage ends the start', async () => {
  const fixture = await StartFixture.create();
  fixture.contacts = [urlOf(2)];
  assert.equal(await fixture.start(new Error('a bug')), 'a bug');
  assert.equal(await fixture.start(new CodedError('member/unfinished-bootstrap', 'interrupted')), 'successor');
  assert.deepEqual((await repairsOf(fixture).load()).timesMs, []);
});

test('a failed member restarts for a repair only after damage or a lost directory, and marks only the damage', async () => {
  const bug = new Error('a bug');
  for (const [error, state] of [
    [damage, 'damaged'],
    [new DecodeError('truncated', 0), 'damaged'],
    [new CodedError('member/directory-lost', 'gone'), 'complete'],
    [bug, 'complete'],
  ] as const) {
    const fixture = await StartFixture.create();
    const explained = await fixture.fail(error);
    assert.ok(error === bug ? explained === bug : hasCode(explained, restartCode), messageOf(explained));
    assert.equal((await inspect(fixture)).kind, state);
  }
  const silent = await StartFixture.create();
  silent.peerClient = { autopilot: unreachable };
  assert.ok(hasCode(await silent.fail(), restartCode));
});

test('a removed member stays away, unless a repair has replaced its id or its log is unverified', async () => {
  const removed = new CodedError('member/removed', 'removed');
  for (const [name, listedId, kind, isRepaired] of [
    ['a member that is not listed', undefined, 'complete', false],
    ['a member that is listed with its id', 1n, 'complete', false],
    ['a member that is listed with a new id', 5n, 'complete', true],
    ['an unverified log', undefined, 'unverified', true],
  ] as const) {
    const fixture = await StartFixture.create();
    await new LogStatusFile(fixture.disk, layout).save({ kind });
    fixture.members = fixture.members.flatMap((one) =>
      one.id !== 1n ? one : listedId ? { ...one, id: listedId } : [],
    );
    assert.ok(hasCode(await fixture.fail(removed), isRepaired ? restartCode : 'member/removed'), name);
    if (!isRepaired)
      assert.match(String(fixture.warnings[0]?.evidence), /^The leader at http:..m2:2380 has revision 5/, name);
  }
});

test('a removed member stays out if a member with another name has its URL now', async () => {
  const fixture = await StartFixture.create();
  await new LogStatusFile(fixture.disk, layout).save({ kind: 'complete' });
  fixture.members = fixture.members.map((one) => (one.id === 1n ? { ...one, id: 5n, name: 'other' } : one));
  assert.ok(hasCode(await fixture.fail(new CodedError('member/removed', 'removed')), 'member/removed'));
});

test('a wiped member that waits remembers a cluster which only its contacts have shown', async () => {
  const fixture = await wiped();
  fixture.contacts = [urlOf(2)];
  const follower = { kind: 'member', id: 2n, leader: 0n, appliedIndex: 9, revision: 5 } as const;
  fixture.peerClient = { autopilot: async (url) => (url === urlOf(1) ? unreachable() : encodeMessage(follower)) };
  assert.equal(await fixture.start(undefined, 0), 'waits');
  assert.deepEqual((await repairsOf(fixture).load()).peerUrls, [1, 2, 3].map(urlOf));
});

test('a member that reaches itself does not take that response for a second process', async () => {
  for (const isItself of [true, false]) {
    const fixture = await wiped();
    const other = encodeMessage({ kind: 'empty', id: 5n });
    fixture.peerClient = { autopilot: async (_, text) => (isItself ? fixture.waiting?.autopilot(text) : other) };
    assert.equal(await fixture.start(), isItself ? 'form' : 'waits');
  }
});

test('a damaged member that the cluster has removed stays out if the autopilot removes dead voters', async () => {
  const fixture = await StartFixture.create();
  fixture.options = { deadAfterMs: 60_000, peerUrls: [urlOf(2)] };
  fixture.members.shift();
  assert.equal(await fixture.start(damage), 'waits');
  assert.match(String(fixture.warnings.at(-1)?.reason), /as a dead voter/);
});

test('a damaged member that has requested its own removal joins also if the autopilot removes dead voters', async () => {
  const fixture = await StartFixture.create();
  fixture.options = { deadAfterMs: 60_000, peerUrls: [urlOf(2)] };
  fixture.onAdmitted = () => {
    fixture.operationsLeft = 0;
  };
  await fixture.start(damage);
  fixture.crash();
  // The leader has removed the old id, and has not added the learner.
  fixture.members.shift();
  fixture.onAdmitted = () => {};
  assert.equal(await fixture.start(), 'successor');
});
