import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasStumbledOverReleases, readVerdict } from './verdict.ts';

const log = [
  'Finished triggering failpoint\t{"failpoint": "Kill"}',
  'Reporting complete traffic\t{"successes": 812, "failures": 9}',
  'Linearization success',
  'Watch validation success',
  'Serializable validation success',
].map((line) => `    logger.go:146: INFO\t${line}`);
const tooSlow = '    traffic.go:179: Requiring minimal 100.000000 qps before failpoint injection, got 61.5 qps';

function verdictOf(result: 'PASS' | 'FAIL' | 'SKIP', lines: readonly string[]) {
  const output = [...lines, `    --- ${result}: TestA/b (3.00s)`].join('\n');
  return readVerdict('TestA/b', output, result === 'FAIL' ? 1 : 0);
}

test('a history counts only with a fault, traffic and all three validations', () => {
  assert.deepEqual(verdictOf('PASS', log), { kind: 'validated', fault: 'Kill', requests: 812 });
  for (const [i, line] of log.entries()) assert.equal(verdictOf('PASS', log.toSpliced(i, 1)).kind, 'failed', line);
});

test('a scenario fails when it is skipped, does not exist or does not end', () => {
  assert.equal(verdictOf('SKIP', log).kind, 'failed');
  assert.equal(readVerdict('TestA/b', '--- PASS: TestA (0.00s)', 0).kind, 'failed');
  assert.equal(readVerdict('TestA/b', log.join('\n'), 'timeout').kind, 'failed');
});

test('only the two encodings of a first entry excuse logs that differ', () => {
  const mismatch = (index: number, bytes: string) =>
    `    main_test.go:113: mismatching entries on raft index ${index}, diff:\n        - \t\t"${bytes}",\n`;
  assert.equal(hasStumbledOverReleases(mismatch(1, '\\b\\x00')), true);
  assert.equal(hasStumbledOverReleases(mismatch(1, '\\b\\x01')), false);
  assert.equal(hasStumbledOverReleases(mismatch(12, '\\b\\x00')), false);
  assert.equal(hasStumbledOverReleases(`${mismatch(1, '\\b\\x00')}${tooSlow}`), false);
});

test('a low request rate hides no other failure', () => {
  assert.equal(verdictOf('FAIL', [tooSlow, ...log]).kind, 'slow');
  assert.equal(verdictOf('FAIL', [tooSlow, ...log.slice(0, -1)]).kind, 'failed');
  assert.equal(verdictOf('FAIL', [tooSlow, '    main_test.go:178: the hashes differ', ...log]).kind, 'failed');
});

test('a fault that times out is a failed setup only if the blocked member has kept up with a working cluster', () => {
  const timeout = [
    'main_test.go:142: failed triggering failpoint, err: context deadline exceeded',
    'traffic.go:149: Traffic finished before failure was injected: context canceled',
    "main_test.go:178: client didn't collect all events, max revision not set",
    'main_test.go:183: context canceled',
  ];
  const samples = (step: number) =>
    Array.from({ length: 30 }, (_, i) => `clusterRevision: ${9 + step * i}, blackholedMemberRevision: ${7 + step * i}`);
  assert.equal(verdictOf('FAIL', [...samples(10), ...timeout, ...log]).kind, 'no-fault');
  assert.equal(verdictOf('FAIL', [...samples(0), ...timeout, ...log]).kind, 'failed');
  assert.equal(verdictOf('FAIL', [...timeout, ...log]).kind, 'failed');
  assert.equal(verdictOf('FAIL', [...samples(10), ...timeout, ...log.slice(0, -1)]).kind, 'failed');
  assert.equal(verdictOf('FAIL', [...samples(10), ...timeout, 'main_test.go:9: hashes differ', ...log]).kind, 'failed');
});

test('the reason of a failure omits the logs of the members', () => {
  assert.deepEqual(verdictOf('FAIL', ['/bin/etcd (m1) (7): {}\r']), verdictOf('FAIL', []));
});
