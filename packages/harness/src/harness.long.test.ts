import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { PeerNetwork } from '@quorate/testing/network';
import * as harness from './index.ts';

const { cutLink, freePorts, launch, launchCluster, prepareServer, programOnPath, run, skipWithout, slowDisk } = harness;
const skip = process.platform !== 'linux' && 'this test needs Linux';

async function durationMs(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}

/** Runs a test file with one test, which has the harness as `harness`. */
function runTest(body: string, env: NodeJS.ProcessEnv = {}): Promise<harness.RunResult> {
  const file = join(harness.scratchDir('harness'), 'inner.test.mjs');
  const imports = `import { test } from 'node:test'; import * as harness from '${new URL('index.ts', import.meta.url)}';`;
  writeFileSync(file, `${imports} test('inner', async () => { ${body} });`);
  return run(process.execPath, [file], { env: { ...env, NODE_TEST_CONTEXT: undefined } });
}

test('a slow disk delays each write, until its end', {
  skip: skip || skipWithout(programOnPath('strace')),
}, async () => {
  const server = await launch(await prepareServer('quorate'));
  const putMs = () => durationMs(() => server.put('k', 'v'));
  const end = await slowDisk(server, 300);
  assert.ok((await putMs()) >= 300);
  await end();
  await harness.waitUntil('a fast write', 10_000, async () => (await putMs()) < 300);
});

test('a slow link delays a write, and a cut link blocks a write until the network heals', { skip }, async (t) => {
  const network = new PeerNetwork();
  t.after(() => network.close());
  const [server = assert.fail()] = await launchCluster(['quorate', 'quorate'], network);
  network.delayAll(100);
  assert.ok((await durationMs(() => server.put('k', 'slow'))) >= 195);
  network.heal();
  cutLink(network, 'member-1', 'member-2');
  const put = server.put('k', 'cut');
  assert.equal(await Promise.race([put, harness.sleep(200, 'blocked')]), 'blocked');
  network.heal();
  await put;
});

for (const [end, code] of [
  ['fails', 'throw new Error()'],
  ['gets SIGTERM', 'process.kill(process.pid); await child.exited'],
]) {
  test(`a test that ${end} leaves no process and no directory`, { skip }, async () => {
    const { stderr, exit } = await runTest(`const child = new harness.Child('sleep', ['600']);
      console.error(String(child.pid), harness.scratchDir('inner')); ${code}`);
    const [, pid, directory = ''] = /^(\d+) (.+)/.exec(stderr) ?? assert.fail(stderr);
    assert.ok(exit !== 0 && exit !== 'timeout' && !existsSync(directory), `exit ${exit}`);
    // The command line of a process that has ended is empty or missing.
    await harness.waitUntil('its end', 10_000, async () => (await run('cat', [`/proc/${pid}/cmdline`])).stdout === '');
  });
}

test('a missing program is a reason to skip, but a failure with QUORATE_NO_SKIPS', async () => {
  const body = `console.error(harness.skipWithout(harness.programOnPath('no-such-program')))`;
  const local = await runTest(body, { CI: 'true', QUORATE_NO_SKIPS: undefined });
  const ci = await runTest(body, { QUORATE_NO_SKIPS: '1' });
  assert.deepEqual([local.exit, local.stderr, ci.exit], [0, 'no-such-program is not on the PATH\n', 1]);
});

test('free ports differ, are below those that the system assigns, and stay reserved', async () => {
  const ports = [...(await freePorts(100)), ...(await freePorts(100))];
  assert.equal(new Set(ports.filter((port) => port < 32_768)).size, 200);
  for (const port of ports) await once(createServer().listen(port, '127.0.0.1').unref(), 'listening');
  const holder = createServer()
    .listen(Number(ports[0]) - 1, '127.0.0.1')
    .unref();
  await assert.rejects(once(holder, 'listening'), { code: 'EADDRINUSE' });
});

test('the scratch directories of a part of a run are removed after that part, unless they are kept', async () => {
  const directories = [harness.scratchDir('earlier')];
  for (const keepFiles of [true, false])
    await harness.withScratchDirs(keepFiles, async () => directories.push(harness.scratchDir('part')));
  assert.deepEqual(directories.map(existsSync), [true, true, false]);
});
