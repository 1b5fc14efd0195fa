import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { isFailure } from '../observations.ts';
import { readingOf } from '../reading.ts';
import { codes, examine, listed, responder, textOf, withThird } from '../testing/examples.ts';

function spaceIn(...samples: readonly string[]) {
  const text = ['etcd_server_id{server_id="3"} 1', ...samples, ''].join('\n');
  const reading = readingOf({ problem: 'no status' }, { text });
  assert.ok(!isFailure(reading) && !isFailure(reading.metrics));
  const { isDiskFull = false, lacksInodes = false, lowVolumes = [] } = reading.metrics;
  return { isDiskFull, lacksInodes, lowVolumes };
}

const logVolume = (availableBytes: number) => [
  `quorate_disk_available_bytes{directory="data"} 9000`,
  `quorate_disk_available_bytes{directory="log"} ${availableBytes}`,
  `quorate_disk_wanted_bytes{directory="data"} 1000`,
  `quorate_disk_wanted_bytes{directory="log"} 1000`,
];

test('a volume with less free space than its member wants is a warning', () => {
  assert.deepEqual(codes(examine(withThird(spaceIn(...logVolume(1000))))), []);
  const diagnosis = examine(withThird(spaceIn(...logVolume(999))));
  assert.deepEqual(codes(diagnosis), ['warning disk-nearly-full 3']);
  assert.match(diagnosis.findings[0]?.summary ?? '', /^The log directory/);
});

test('a full disk is not reported as one that hangs or is nearly full', () => {
  const diagnosis = examine(withThird({ ...spaceIn('quorate_disk_full 1', ...logVolume(0)), isUnhealthy: true }));
  assert.deepEqual(codes(diagnosis), ['warning disk-full 3', 'warning no-failure-tolerated 3']);
});

test('a lack of inodes is not reported as a lack of bytes', () => {
  const text = textOf(
    examine(withThird(spaceIn('quorate_disk_full 1', 'quorate_disk_lacks_inodes{directory="data"} 1'))),
  );
  assert.match(text, /no free inodes/);
  assert.doesNotMatch(text, /Enlarge the volume/);
});

test('a full disk comes before the reads that fail, and the doctor advises no restart', () => {
  const full = responder(1n, { isDiskFull: true, isUnhealthy: true, members: [listed(1n)] });
  const diagnosis = examine([{ ...full, read: { problem: 'timeout' } }]);
  assert.deepEqual(codes(diagnosis).slice(0, 2), ['critical disk-full 1', 'critical reads-fail 1']);
  assert.match(textOf(diagnosis), /restart no member/);
});

test('the status shows a full disk without the metrics', () => {
  const errors = ['quorate: the member is unhealthy: the disk is full'];
  const now = readingOf(etcdserverpb.StatusResponse.create({ errors }), { problem: 'no metrics' });
  assert.ok(!isFailure(now));
  const third = { ...responder(3n), now: { ...responder(3n).now, metrics: now.metrics, status: now.status } };
  assert.deepEqual(examine([third]).findings.find(({ code }) => code === 'disk-full')?.members, [3n]);
});

test('the doctor does not advise a new disk for the incomplete write that a full disk leaves', () => {
  const damage = { scrubbedMs: 0, findings: 0, healedMs: 0, incompleteLogMs: 1 };
  const text = textOf(examine([responder(1n, { damage, members: [listed(1n)] })]));
  assert.match(text, /full disk/);
  assert.doesNotMatch(text, /replace the disk/);
});
