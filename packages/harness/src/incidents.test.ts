import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { Child, incidentsDuring, type RunOptions, scratchDir } from './index.ts';

const skip = process.platform === 'win32' && 'this test needs a POSIX shell';
const waits = 'echo ready; read line';

const start = (script: string, options: RunOptions = {}) =>
  new Child('sh', ['-c', script], { isQuorate: true, ...options });

async function stopWhenReady(child: Child, timeoutMs?: number): Promise<void> {
  await child.waitForLog(/ready/);
  await child.stop('SIGTERM', timeoutMs);
}

const cases: Record<string, [work: () => Promise<unknown>, incident?: RegExp]> = {
  'an exit by itself': [() => start('echo reason >&2; exit 3').exited, /^unexpected exit \(3\).*\nreason$/],
  'an exit by itself with the status 0': [() => start('exit 0').exited, /^unexpected exit \(0\)/],
  'a signal from elsewhere': [() => start('kill -9 $$').exited, /^unexpected exit \(signal SIGKILL\)/],
  'a failure during a stop': [() => stopWhenReady(start(`trap 'exit 1' TERM; ${waits}`)), /^unexpected exit \(1\)/],
  'a stop that hangs': [() => stopWhenReady(start(`trap '' TERM; ${waits}`), 1), /^unexpected exit \(signal SIGKILL\)/],
  'an internal error before an expected exit': [
    () => start('echo InvariantError: x >&2; exit 1').expectExit(),
    /^internal error.*\nInvariantError: x$/,
  ],
  'an internal error in a log file': [
    () => start('echo TypeError: x', { logFile: join(scratchDir('log'), 'log') }).expectExit(),
    /^internal error/,
  ],
  'an internal error of a process that still runs': [
    () => start(`echo '{"msg":"request failed"}' >&2; read line`).waitForLog(/failed/),
    /^internal error/,
  ],
  'an expected exit': [() => start('exit 1').expectExit()],
  'an exit that is expected afterwards': [
    async () => {
      const child = start('exit 1');
      await child.exited;
      await child.expectExit();
    },
  ],
  'a request that fails on a full disk': [
    () => start(`echo '{"msg":"request failed","error":"ENOSPC: no space"}' >&2`).expectExit(),
  ],
  'a stop': [() => stopWhenReady(start(waits))],
  'a stop with the status 0': [() => stopWhenReady(start(`trap 'exit 0' TERM; ${waits}`))],
  'a printed value that looks like an error': [() => start('echo TypeError').expectExit()],
  'the exit of another program': [() => start('exit 1', { isQuorate: undefined }).exited],
};

for (const [name, [work, incident]] of Object.entries(cases))
  test(`${name} is ${incident === undefined ? 'no' : 'an'} incident`, { skip }, async () => {
    const found = await incidentsDuring(work);
    assert.equal(found.length, incident === undefined ? 0 : 1, found.join('\n'));
    if (incident !== undefined) assert.match(found[0] as string, incident);
  });
