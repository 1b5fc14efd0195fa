import assert from 'node:assert/strict';
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { scratchDir } from '@quorate/harness';
import { reusablePorts, waitUntil } from '@quorate/testing/network';

/** Calls the coordinator as node-cron 4.6 does, but at the times that the test sends. */
const scheduler = `
let coordinator;
export default {
  setRunCoordinator: (given) => (coordinator = given),
  schedule(_expression, job, { name, distributed }) {
    process.on('message', async (time) => {
      const isChosen = !distributed || (await coordinator.shouldRun(name + ':' + time, 30_000));
      if (isChosen) await job({ date: new Date(time) });
      process.send(isChosen);
    });
    process.send('ready');
  },
};`;

/** Returns the program of the page, with free ports and with imports that work in any folder. */
async function readExample(): Promise<string> {
  const page = readFileSync(new URL('../../../docs/embedding.md', import.meta.url), 'utf8');
  const [, code = ''] = /^```js\n(.*?)^```/ms.exec(page) ?? [];
  const ports = await reusablePorts(3);
  return code
    .replace(/:238\d/g, () => `:${ports.pop()}`)
    .replace("'node-cron'", "'./scheduler.mjs'")
    .replace("'quorate'", JSON.stringify(import.meta.resolve('quorate')));
}

/** Starts the run of this time in all copies. @returns the copies that have run the job */
async function fire(copies: readonly ChildProcess[], time: string): Promise<ChildProcess[]> {
  const responses = copies.map((copy) => once(copy, 'message'));
  for (const copy of copies) copy.send(time);
  const results = await Promise.all(responses);
  return copies.filter((_, i) => results[i]?.[0] === true);
}

test('the embedded cluster of the manual runs each job once, also after a copy dies', {
  timeout: 60_000,
}, async (t) => {
  const cwd = scratchDir('example');
  writeFileSync(join(cwd, 'scheduler.mjs'), scheduler);
  writeFileSync(join(cwd, 'app.mjs'), await readExample());
  const copies = ['a', 'b', 'c'].map((name) =>
    fork('app.mjs', [name], { cwd, execArgv: [], stdio: ['ignore', 'pipe', 'inherit', 'ipc'] }),
  );
  const exits = copies.map((copy) => once(copy, 'exit'));
  t.after(async () => {
    for (const copy of copies) copy.kill('SIGKILL');
    await Promise.all(exits);
  });
  let output = '';
  for (const copy of copies) copy.stdout?.on('data', (text) => (output += text));
  await Promise.all(copies.map((copy) => once(copy, 'message')));

  const [first, second] = ['2030-01-01T03:00:00.000Z', '2030-01-01T03:00:05.000Z'];
  const runners = await fire(copies, first);
  assert.equal(runners.length, 1);
  await waitUntil('the output of the job', 10_000, () => output.includes(`runs the report of ${first}`));
  runners[0]?.kill('SIGKILL');
  const survivors = copies.filter((copy) => copy !== runners[0]);
  assert.equal((await fire(survivors, first)).length, 0);
  assert.equal((await fire(survivors, second)).length, 1);
});
