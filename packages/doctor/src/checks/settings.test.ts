import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isFailure, metricsOf } from '../observations.ts';
import { readingOf } from '../reading.ts';
import {
  all,
  type Changes,
  codes,
  examine,
  listed,
  piloted,
  responder,
  textOf,
  three,
  withThird,
} from '../testing/examples.ts';

const valuesOf = (setting: string, ...values: string[]): Changes => ({
  ...piloted,
  settingValues: values.map((value, i) => ({ setting, memberId: BigInt(i + 1), value })),
});

test('the doctor names a difference and its effect from the metrics of one member', () => {
  const text = `etcd_server_id{server_id="1"} 1
quorate_build_info{version="0.1.0"} 1
${['128', '128', '64'].map((value, i) => `quorate_setting_value{member="${i + 1}",setting="max-txn-ops",value="${value}"} 1`).join('\n')}\n`;
  const reading = readingOf({ problem: 'none' }, { text });
  const { settingValues = [], release } = (!isFailure(reading) && metricsOf(reading)) || {};
  assert.equal(release, '0.1.0');
  const diagnosis = examine([responder(1n, { settingValues }), responder(2n), responder(3n)]);
  assert.deepEqual(codes(diagnosis), ['warning setting-differs 3']);
  assert.match(textOf(diagnosis), /--max-txn-ops: 128 at m1 and m2; 64 at m3\. A long transaction/);
});

test('the doctor compares the quota of Quorate with that of etcd', () => {
  const diagnosis = examine(withThird({ isQuorate: true, quotaBytes: 1e8 }));
  assert.ok(codes(diagnosis).includes('warning setting-differs 3'));
});

const smallQuota = valuesOf('quota-backend-bytes', '1000000000', '1000000000', '1000000');
const prefixes = { largest: [], keys: 10, bytes: 1e6, isPartial: false };

test('the doctor advises a larger quota, and no deletion, if only one voter is full', () => {
  const full = { ...smallQuota, alarms: [{ name: 'NOSPACE', memberId: 3n }] };
  const diagnosis = examine([...all(full, [1n, 2n]), responder(3n, { ...full, quotaBytes: 1e6 })], { prefixes });
  assert.deepEqual(codes(diagnosis), ['critical alarm-nospace 3', 'warning setting-differs 3']);
  assert.match(textOf(diagnosis), /Restart m3 with --quota-backend-bytes=1000000000\./);
  assert.doesNotMatch(textOf(diagnosis), /delete|free-space/i);
});

test('the doctor does not advise the promotion of a learner with a smaller quota', () => {
  const common = { ...smallQuota, members: [...three.slice(0, 2), listed(3n, { isLearner: true })] };
  const learner = responder(3n, { ...common, isLearner: true, quotaBytes: 1e6 });
  const text = textOf(examine([...all(common, [1n, 2n]), learner], { prefixes }));
  assert.match(text, /Restart it with the --quota-backend-bytes of the voters/);
  assert.doesNotMatch(text, /member promote|quota-near/);
});

test('the doctor advises more memory, and no deletion, if only one member lacks it', () => {
  const values = valuesOf('memory-limit', 'none', 'none', '200000000');
  const text = textOf(examine(withThird({ ...values, indexBytes: 99, indexLimitBytes: 100, memoryLimitBytes: 2e8 })));
  assert.match(text, /Restart m3 with the higher memory limit of the other members/);
  assert.doesNotMatch(text, /del --prefix/);
});

test('the doctor shows the program and the release of each member', () => {
  const quorate = (release: string) => ({ isQuorate: true, release });
  assert.match(
    textOf(examine(withThird(quorate('0.1.0')))),
    /^m1 and m2 run etcd 3\.7\.0; m3 runs Quorate 0\.1\.0\.$/m,
  );
  const upgrading = examine([...all(quorate('0.1.0'), [1n, 2n]), responder(3n, quorate('0.2.0'))]);
  assert.deepEqual(codes(upgrading), ['note version-skew 3']);
});

for (const [name, responders] of Object.entries({
  'Quorate responds': [...all({ version: '3.8.0' }, [1n, 2n]), responder(3n, { isQuorate: true })],
  'the older member is down': all({ version: '3.8.0', clusterVersion: '3.7' }, [1n, 2n]),
}))
  test(`the doctor advises no downgrade of a cluster of version 3.7 with etcd 3.8 if ${name}`, () => {
    const text = textOf(examine(responders, { isMoveRequested: true }));
    assert.match(text, /Restart m1 and m2 with Quorate or etcd 3\.7/);
    assert.doesNotMatch(text, /downgrade enable|Complete the upgrade/);
  });
