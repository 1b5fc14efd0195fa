import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { edit } from './edit.ts';
import type { Run } from './run-mutant.ts';
import { Controls, describeOutcome, runMutant } from './run-mutant.ts';

const folder = mkdtempSync(join(tmpdir(), 'quorate-mutant-'));
after(() => rmSync(folder, { recursive: true }));

let fileCount = 0;
function write(text: string, name = `${fileCount++}.mjs`) {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

write('export function add(a, b) {\n  return a + b;\n}\nconst first = (list) => list[0];', 'product.mjs');
const testsOf = (code: string) => [
  write(`import assert from 'node:assert'; import test from 'node:test'; import { add } from './product.mjs';${code}`),
];
const searchOf = (code: string) => ({
  module: write(`import { add } from './product.mjs'; export async function search(_, onSeed) { onSeed(7); ${code} }`),
  options: {},
});
const tests = testsOf("test('adds', () => assert.equal(add(1, 2), 3));");
/** This checker hides all errors of the product, as a member does that retries a failed request. */
const search = searchOf(`try { if (add(1, 2) === 3) return { kind: 'passed' }; } catch {}
  return { kind: 'detected', checker: 'sum', text: 'is wrong' };`);
const body = (to: string) => [edit('product.mjs', 'return a + b;', to)];
const wrong = body('return a - b;');

const cases: [string, Run, RegExp][] = [
  ['a failed test detects a mutation', { tests, edits: wrong }, /^unit test: adds$/],
  ['a checker detects a mutation', { search, edits: wrong }, /^seed 7, sum: is wrong$/],
  [
    'a test that can never end detects a mutation',
    { tests: testsOf("test('waits', () => new Promise((end) => add(1, 2) === 3 && end()));"), edits: wrong },
    /^unit test: waits$/,
  ],
  [
    'a skipped test detects nothing',
    { tests: testsOf("test('skips', (t) => t.skip()); test('passes', (t) => t.test('too', () => {}));"), edits: wrong },
    /^NOT DETECTED$/,
  ],
  ['a harmless mutation survives', { tests, edits: body('return b + a;') }, /^NOT DETECTED$/],
  ['a mutation that does not parse is invalid', { search, edits: body(')))') }, /^INVALID.*SyntaxError/],
  ['a mutation that does not link is invalid', { tests, edits: [edit('product.mjs', 'export', '')] }, /^INVALID.*add/],
  ['a stale mutation is invalid', { tests, edits: [edit('product.mjs', 'a * b', '')] }, /^INVALID.*exactly once/],
  ['an edit that is never loaded is invalid', { tests, edits: [...wrong, edit('x.mjs', 'a', '')] }, /^INVALID.*x\.mjs/],
  ['an unknown variable is invalid, also if caught', { search, edits: body('return c;') }, /^INVALID.*ReferenceError/],
  ['an unknown property is invalid', { search, edits: body('return first(a.items);') }, /^INVALID.*TypeError/],
  ['an unknown method is invalid', { tests, edits: body('return a.plus(b);') }, /^INVALID.*TypeError/],
  [
    'a test file that does not start is invalid',
    { tests: testsOf('assert(add(1, 2) > 0);'), edits: wrong },
    /^INVALID/,
  ],
  ['a later file that does not load is invalid', { tests: [...tests, write(')))')], edits: wrong }, /^INVALID/],
  ['an error of the runner is inconclusive', { search: searchOf('null.a;'), edits: wrong }, /^INCONCLUSIVE.*TypeError/],
  [
    'a kill is inconclusive',
    { search, edits: body("process.kill(process.pid, 'SIGKILL');") },
    /^INCONCLUSIVE.*has ended/,
  ],
  [
    'the timeout of a test is inconclusive',
    {
      tests: testsOf("test('waits', { timeout: 1 }, () => new Promise((end) => setTimeout(end, 1e6)));"),
      edits: wrong,
    },
    /^INCONCLUSIVE.*timed out/,
  ],
  [
    'a process that gets no processor time is inconclusive',
    {
      search,
      edits: body('Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);'),
      processorMsMax: 300,
      silenceMsMax: 1000,
    },
    /^INCONCLUSIVE.*no progress in 1000 ms$/,
  ],
];

describe('the run of a mutation', { concurrency: 4 }, () => {
  test('an endless loop is a detection, and no process remains', { skip: process.platform === 'win32' }, async () => {
    // The test starts a process that holds a connection for as long as it lives.
    const server = createServer().listen(join(folder, 'socket'));
    const closed = once(server, 'connection').then(([socket]) => once(socket.resume(), 'close'));
    const client = `require('node:net').connect(${JSON.stringify(server.address())}, () => console.log())`;
    const looping = testsOf(`import { spawn } from 'node:child_process'; import { once } from 'node:events';
      await once(spawn(process.execPath, ['-e', ${JSON.stringify(client)}]).stdout, 'data');
      test('loops', () => add(1, 2));`);
    const outcome = await runMutant({ tests: looping, edits: body('for (;;);'), processorMsMax: 200 });
    await closed;
    server.close();
    assert.match(describeOutcome(outcome), /^endless loop/);
  });

  test('a test that fails without the mutation detects nothing', async () => {
    const checks = { tests: testsOf("test('fails', () => assert.fail());") };
    const outcome = await new Controls().confirm({ kind: 'detected', checker: 'unit test', text: '', runs: 0 }, checks);
    assert.match(describeOutcome(outcome), /^INCONCLUSIVE.*without the mutation: fails/);
  });

  for (const [name, run, expected] of cases)
    test(name, async () => assert.match(describeOutcome(await runMutant(run)), expected));
});
