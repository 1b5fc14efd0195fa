import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readOutcome } from './outcome.ts';

function resultsOf(name: string, output: string, exit: number | string): Record<string, string> {
  return Object.fromEntries(readOutcome(name, output, exit).results);
}

test('the results of a test with subtests are those of its subtests', () => {
  const output = `=== RUN   TestPut
    logger.go:146: starting server
--- FAIL: TestPut (3.10s)
    --- PASS: TestPut/NoTLS (1.00s)
    --- FAIL: TestPut/TLS (2.00s)
    --- SKIP: TestPut/proxy (0.10s)
FAIL`;
  const expected = { 'TestPut/NoTLS': 'passed', 'TestPut/TLS': 'failed', 'TestPut/proxy': 'skipped' };
  assert.deepEqual(resultsOf('TestPut', output, 1), expected);
  assert.doesNotMatch(readOutcome('TestPut', output, 1).output, /starting server/);
});

test('the report of a failed subtest is not pushed out by a later subtest that passes', () => {
  const output = `=== RUN   TestPut/TLS
    put_test.go:12: the cause
=== RUN   TestPut/NoTLS
${'    put_test.go:9: progress\n'.repeat(100)}--- FAIL: TestPut (3.10s)
    --- FAIL: TestPut/TLS (2.00s)
    --- PASS: TestPut/NoTLS (1.00s)`;
  assert.match(readOutcome('TestPut', output, 1).output, /^ +put_test.go:12: the cause\n--- FAIL: TestPut /);
});

test('a test that fails outside its subtests has failed', () => {
  const output = '--- FAIL: TestPut (3.10s)\n    --- PASS: TestPut/NoTLS (1.00s)\nFAIL';
  assert.deepEqual(resultsOf('TestPut', output, 1), { 'TestPut/NoTLS': 'passed', TestPut: 'failed' });
});

test('a test whose process exits without a result has failed', () => {
  assert.deepEqual(resultsOf('TestPut', 'panic: test timed out', 2), { 'TestPut/exit': 'failed' });
  assert.deepEqual(resultsOf('TestPut', '--- PASS: TestPut (0.1s)\nPASS', 1), { 'TestPut/exit': 'failed' });
  assert.deepEqual(resultsOf('TestPut', '--- PASS: TestPut (0.1s)\nPASS', 0), { TestPut: 'passed' });
});

test('a leaked goroutine after passed tests is not a failure', () => {
  const output = '--- PASS: TestPut (0.1s)\nPASS\nUnexpected goroutines running after all test(s).\n1 instances of:';
  assert.deepEqual(resultsOf('TestPut', output, 1), { TestPut: 'passed' });
});
