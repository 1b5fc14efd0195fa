import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { freePorts, scratchDir, waitUntil } from '@quorate/harness';
import { insideOf } from './member-inside.ts';
import { startQuorate } from './start-quorate.ts';

const timing = { 'election-timeout': 100, 'heartbeat-interval': 10 };
const runProgram = (code: string) =>
  spawn(process.execPath, [
    '--expose-gc',
    '--input-type=module',
    '--eval',
    `import { startQuorate } from ${JSON.stringify(import.meta.resolve('./start-quorate.ts'))};\n${code}`,
  ]);

for (const worker of [false, true]) {
  test(`a start waits for the directory and the port of its predecessor, with worker: ${worker}`, async () => {
    const urls = (await freePorts(1)).map((port) => `http://127.0.0.1:${port}`);
    const cases = { 'datadir/locked': {}, EADDRINUSE: { clientUrls: urls }, 'peer/listen': { peerUrls: urls } };
    for (const [code, more] of Object.entries(cases)) {
      const options = { dataDir: scratchDir('reload'), ...more };
      const old = await startQuorate(options);
      const next = startQuorate({ ...options, worker, predecessorWaitMs: 60_000 });
      await assert.rejects(startQuorate({ ...options, worker, predecessorWaitMs: 600 }), { code });
      const { revision } = await old.client().put('a', '');
      await old.stop();
      await using member = await next;
      assert.equal((await member.client().get('a'))?.modRevision, revision);
    }
  });
}

test('a program continues if nobody reads the problems of its member', async () => {
  const child = runProgram(`
    import { insideOf } from ${JSON.stringify(import.meta.resolve('./member-inside.ts'))};
    const member = await startQuorate({ inMemory: true, flags: { 'quota-backend-bytes': 1e6 } });
    await new Promise((resolve) => process.stdin.once('data', resolve));
    for (const message of ['one', 'two', 'three']) {
      insideOf(member).logger.error(message);
      await member.client().put('a', '');
    }
    await member.stop();`);
  await once(child.stderr.destroy(), 'close');
  child.stdin.end('go');
  assert.deepEqual(await once(child, 'exit'), [0, null]);
});

test('a member forgets a closed client', async () => {
  const child = runProgram(`
    const member = await startQuorate({ inMemory: true });
    const closed = new WeakRef(member.client());
    await closed.deref().close();
    await member.client().put('a', '');
    gc();
    process.exit(closed.deref() === undefined ? 0 : 1);`);
  assert.deepEqual(await once(child, 'exit'), [0, null]);
});

test('a logger like Pino gets the fields first, and advised commands name this member', async () => {
  const [lines, dataDir] = [[] as [{ advice?: string }, string][], scratchDir('advice')];
  const warn = (...line: (typeof lines)[0]) => void lines.push(line);
  const logger = { ...silentLogger, warn, [Symbol.for('pino.serializers')]: {} };
  const flags = { ...timing, 'quota-backend-bytes': 1e6, 'auto-compaction-retention': 0 };
  // @ts-expect-error The type of this logger takes only the fields first.
  await using running = await startQuorate({ dataDir, logger, flags });
  await assert.rejects(running.client().put('a', 'x'.repeat(1_100_000)), { name: 'NoSpaceError' });
  const adviceFor = (text: string) => lines.find(([, message]) => message.includes(text))?.[0].advice ?? '';
  await waitUntil('the alarm', 60_000, () => adviceFor('NOSPACE') !== '');
  assert.ok(adviceFor('NOSPACE').includes(`quorate ctl --endpoints=${running.clientUrls[0]} free-space\``));
  insideOf(running).logger.warn('damage', { advice: 'Run `quorate recover` with its usual flags.' });
  assert.equal(adviceFor('damage'), `Run \`npx --no -- quorate recover --name=default --data-dir=${dataDir}\`.`);
});
