import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { isFailure } from '../observations.ts';
import { readingOf } from '../reading.ts';
import { all, codes, examine, responder, textOf, withThird } from '../testing/examples.ts';

test('a member whose disk hangs is a warning, although it still serves reads', () => {
  const codesWith = (isUnhealthy: boolean) => codes(examine(withThird({ isUnhealthy })));
  assert.deepEqual(
    [codesWith(false), codesWith(true)],
    [[], ['warning disk-hangs 3', 'warning no-failure-tolerated 3']],
  );
});

test('a member whose disk hangs is neither a working voter nor the target of a command', () => {
  const slowMembers = [{ id: 1n, cause: 'disk', delayMs: 500, text: 'slow', advice: 'Mend it.' }] as const;
  const diagnosis = examine([responder(1n, { slowMembers }), responder(2n, { isUnhealthy: true }), responder(3n)]);
  const { view } = diagnosis;
  assert.deepEqual([view.working.map(({ id }) => id), view.endpointsWithout(1n)], [[1n, 3n], ['c3:1']]);
  assert.match(textOf(diagnosis), /move-leader 3/);
});

test('the doctor takes the word of the leader, but not of a follower, that a member does not work', () => {
  const reportedBy = (id: bigint) =>
    codes(examine([1n, 2n].map((one) => responder(one, one === id ? { notWorking: [3n] } : {}))));
  assert.deepEqual(reportedBy(1n).sort(), ['warning member-not-examined 3', 'warning no-failure-tolerated 3']);
  assert.deepEqual(reportedBy(2n), ['note member-not-examined 3']);
});

test('beside a dead member and a hanging disk, the doctor says that writes wait, and advises no removal', () => {
  const text = textOf(examine(all({ isUnhealthy: true, connected: [1n, 2n] }, [1n, 2n])));
  assert.match(text, /Writes wait/);
  assert.doesNotMatch(text, /One more failure|member remove/);
});

test('the status shows a hanging disk without the metrics, and the metrics show the peers that do not work', () => {
  const status = etcdserverpb.StatusResponse.create({ errors: ['quorate: the member is stalled: a sync hangs'] });
  const now = readingOf(status, { problem: 'no metrics' });
  assert.ok(!isFailure(now));
  const third = { ...responder(3n), now: { ...responder(3n).now, metrics: now.metrics, status: now.status } };
  assert.deepEqual(examine([third]).findings.find(({ code }) => code === 'disk-hangs')?.members, [3n]);
  const gauges = ['{To="b"} 1', '{To="c"} 0'].map((sample) => `quorate_network_peer_not_working${sample}\n`);
  const measured = readingOf({ problem: 'no status' }, { text: `etcd_server_id{server_id="a"} 1\n${gauges.join('')}` });
  assert.ok(!isFailure(measured) && !isFailure(measured.metrics));
  assert.deepEqual(measured.metrics.notWorking, [0xbn]);
});
