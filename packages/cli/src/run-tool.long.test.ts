import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { programOnPath, skipWithout } from '@quorate/harness';
import { startInMemory } from './testing/servers.ts';

const launcher = fileURLToPath(new URL('../bin/quorate', import.meta.url));
const skip = process.platform !== 'linux' && 'this test needs Linux';

/** Runs a shell script with a new member, and with the command in `$QUORATE`. @returns what it prints */
async function runScript(t: TestContext, script: string): Promise<string> {
  const member = await startInMemory(t);
  const env = { ...process.env, ETCDCTL_ENDPOINTS: member.clientUrls[0], QUORATE: launcher, SHELL: '/bin/sh' };
  return (await promisify(execFile)('sh', ['-c', script], { env })).stdout;
}

test('arguments that are not UTF-8 keep their bytes', { skip }, async (t) => {
  const script = String.raw`"$QUORATE" ctl put "$(printf 'k\377')" "$(printf '\344')" && "$QUORATE" ctl get k --prefix --hex`;
  assert.equal(await runScript(t, script), 'OK\n\\x6b\\xff\n\\xe4\n');
});

test('the bundle reads durations with either sign for micro', { skip }, async (t) => {
  const script = '"$QUORATE" ctl put a b --command-timeout=9000000\u00b5s --dial-timeout=9000000\u03bcs';
  assert.equal(await runScript(t, script), 'OK\n');
});

test('a terminal without a shell, as in a container, shows escape sequences as text', {
  skip: skip || skipWithout(programOnPath('script')),
}, async (t) => {
  const script = `"$QUORATE" ctl put k '\x1b[2J' && script -qec 'exec "$QUORATE" ctl get k' /dev/null`;
  assert.equal(await runScript(t, script), 'OK\nk\r\n\\x1b[2J\r\n');
});
