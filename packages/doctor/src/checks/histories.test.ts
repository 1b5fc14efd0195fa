import assert from 'node:assert/strict';
import { test } from 'node:test';
import { all, codes, directory, examine, piloted, responder, textOf } from '../testing/examples.ts';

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
