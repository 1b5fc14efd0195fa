import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Descent } from '@quorate/api';
import type { Responder } from '../observations.ts';
import {
  all,
  type Changes,
  codes,
  directory,
  examine,
  listed,
  piloted,
  responder,
  textOf,
  three,
} from '../testing/examples.ts';

const [a, b] = ['a'.repeat(16), 'b'.repeat(16)];
const own = { ...piloted, instance: a, connected: [1n, 2n] };
/** These commands would discard data before the operator has chosen a history. */
const discards = /member remove \d|--keep=http|recover from/;

test('members with one instance or without any are healthy', () => {
  assert.deepEqual(codes(examine([...all({ instance: a }, [1n, 2n]), responder(3n)])), []);
});

test('a responder with another instance is not examined as a member', () => {
  const other = responder(3n, { ...piloted, instance: b, revision: 2, leader: 3n });
  const diagnosis = examine([other, ...all(own, [1n, 2n])]);
  assert.deepEqual(codes(diagnosis), ['critical history-mismatch 3', 'warning no-failure-tolerated 3']);
  assert.match(textOf(diagnosis), /instance a{16} at m1 and m2; instance b{16} at m3\. The autopilot changes nothing/);
  assert.match(
    textOf(diagnosis),
    /URLs of instance a{16}: http:\/\/p1:1, http:\/\/p2:1\n.*recover --keep=<its data directory>.*recover --keep=PEER-URL/s,
  );
  assert.doesNotMatch(textOf(diagnosis), discards);
});

test('a member that waits with another history is neither wiped nor removed', () => {
  const failed = [{ endpoint: 'http://c3:1', isGiven: false, problem: '', hangs: true }];
  for (const instance of [b, '']) {
    const otherInstances = [{ peerUrl: 'http://p3:1', instance }];
    const diagnosis = examine(all({ ...own, otherInstances }, [1n, 2n]), { failed });
    assert.deepEqual(codes(diagnosis), ['critical history-mismatch 3', 'warning no-failure-tolerated 3']);
    assert.match(textOf(diagnosis), instance === '' ? /without an instance at m3/ : /b{16} at m3/);
    assert.doesNotMatch(textOf(diagnosis), discards);
  }
});

test('a responder without an instance belongs to another history if its peers refuse it', () => {
  const otherInstances = [{ peerUrl: 'http://p3:1', instance: '' }];
  const alarms = [{ name: 'CORRUPT', memberId: 3n }];
  const diagnosis = examine([...all({ ...own, otherInstances, alarms }, [1n, 2n]), responder(3n, { revision: 2 })]);
  assert.deepEqual(codes(diagnosis).slice(0, 2), ['critical history-mismatch 3', 'critical alarm-corrupt 3']);
  assert.doesNotMatch(textOf(diagnosis), discards);
});

test('no member is named to recover from while histories differ', () => {
  const lost = { ...own, leader: 0n, connected: [] };
  const diagnoses = [
    examine([responder(1n, lost), responder(2n, { ...lost, instance: b, committedIndex: 9_000, isGiven: false })]),
    examine([responder(1n, lost)], { directories: [directory(2n, 9, 9_000, { instance: b })] }),
    examine([], { directories: [directory(1n, 2, 20, { instance: a }), directory(2n, 9, 90, { instance: b })] }),
  ];
  for (const diagnosis of diagnoses) {
    assert.ok(diagnosis.findings.some(({ code }) => code === 'history-mismatch'));
    assert.ok(diagnosis.findings.every(({ recoverFrom }) => recoverFrom === undefined));
    assert.doesNotMatch(textOf(diagnosis), discards);
  }
});

test('a directory without an instance is compared, and an old copy beside a working cluster is ignored', () => {
  const directories = [directory(1n, 2, 20, { instance: b }), directory(2n, 3, 20)];
  assert.equal(examine([], { directories }).findings[0]?.recoverFrom, 2n);
  assert.deepEqual(codes(examine(all({ instance: a }), { directories })), []);
});

const fromFile = { fromRevision: 57, revision: 1e9 };
const fromBackup = { ...fromFile, clusterId: 'c' };
const former = (isGiven: boolean) => all({ connected: [1n, 2n], isGiven }, [1n, 2n]);
const foreignPeers = [1, 2].map((i) => ({ clusterId: 'c', peerUrl: `http://p${i}:1`, isEtcd: true }));

/** Returns the only member of a new cluster, at the addresses of m3. */
function restored(descent: Descent, changes: Changes = {}) {
  const cluster = { clusterId: 0xdn, instance: b, descent, leader: 9n, members: [listed(3n, { id: 9n })] };
  return responder(9n, { ...cluster, isQuorate: true, connected: [9n], endpoint: 'http://c3:1', ...changes });
}

for (const [source, restore, sentence] of [
  ['a backup', fromBackup, /at m3 was restored from revision 57 of the history at (m1|http:\/\/p1:1) and/],
  ['a snapshot file', fromFile, /at m3 was restored from revision 57\./],
] as const) {
  const views = {
    'the former majority': [...former(true), restored([restore], { isGiven: false })],
    'the restored member': [restored([restore], { foreignPeers })],
    'both sides': [restored([restore], { foreignPeers }), ...former(false).with(0, former(true)[0] as Responder)],
  };
  for (const [side, responders] of Object.entries(views))
    test(`the doctor at ${side} reports the restore of ${source}, and discards nothing`, () => {
      const diagnosis = examine(responders);
      const text = textOf(diagnosis);
      assert.equal(diagnosis.findings[0]?.code, 'history-mismatch');
      assert.match(text, sentence);
      assert.match(text, /Unless you keep cluster c, stop and disable it by hand at (m1 and m2|\S+p1:1 and \S+p2:1)\./);
      assert.match(text, /--mark-compacted/);
      assert.equal(text.includes('only reuses the address'), restore === fromFile);
      assert.doesNotMatch(text, discards);
    });
}

test('a member of another cluster that calls a member matters only after a restore that may be from that cluster', () => {
  for (const descent of [[], [{ ...fromFile, clusterId: 'e' }]])
    assert.deepEqual(codes(examine([restored(descent, { foreignPeers })])), ['note no-failure-tolerated']);
});

test('the cluster id of the member list separates the histories if etcd denies the status', () => {
  const status = { problem: 'permission denied' };
  const denied = all({ connected: [1n, 2n], status }, [1n, 2n]).map((one) => ({ ...one, clusterId: 0xcn }));
  assert.equal(codes(examine([...denied, restored([fromFile], { isGiven: false })]))[0], 'critical history-mismatch 3');
});

test('a restore that both histories share is not named', () => {
  const descent = [fromFile];
  const text = textOf(examine([...all({ ...own, descent }, [1n, 2n]), responder(3n, { instance: b, descent })]));
  assert.match(text, /history-mismatch/);
  assert.doesNotMatch(text, /was restored/);
});

test('a member that has not yet received the database of a restored cluster has no other history', () => {
  const members = all({ isQuorate: true, instance: a, descent: [fromFile] }, [1n, 2n]);
  assert.deepEqual(codes(examine([...members, responder(3n, { isQuorate: true, descent: [] })])), []);
});

test('the directory of a restored member has another history than the directories of its source', () => {
  const directories = [directory(1n, 2, 20), directory(9n, 1, 1, { clusterId: 0xdn, descent: [fromBackup] })];
  const diagnosis = examine([], { directories });
  assert.match(textOf(diagnosis), /The history at d9 was restored from revision 57 of the history at d1/);
  assert.doesNotMatch(textOf(diagnosis), discards);
});

test('no other finding removes a member or compacts while histories differ', () => {
  const members = [...three, listed(4n, { name: '', clientUrls: [] })];
  const hidden = responder(2n, { members, connected: [1n, 2n], isRaftLearner: true });
  const responders = [
    responder(1n, { members, connected: [1n, 2n], bytes: 9e8, bytesInUse: 9e8 }),
    hidden,
    restored([fromFile]),
  ];
  const diagnosis = examine(responders, { isMoveRequested: true });
  for (const code of ['member-not-started', 'learner-listed-as-voter', 'quota-near'])
    assert.match(textOf(diagnosis), RegExp(code));
  assert.doesNotMatch(textOf(diagnosis), /free-space|compaction --physical/);
  assert.doesNotMatch(textOf(diagnosis), discards);
});
