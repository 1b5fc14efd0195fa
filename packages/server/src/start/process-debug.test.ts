import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startQuorate } from './start-quorate.ts';

test('the debug pages show no token, and no argument of the program that embeds the member', async (t) => {
  process.argv.push('--database=open-sesame');
  t.after(() => process.argv.pop());
  const flags = { 'enable-pprof': true, 'initial-cluster-token': 'open-sesame' };
  await using member = await startQuorate({ inMemory: true, flags });
  const read = async (path: string) => (await fetch(new URL(path, member.clientUrls[0]))).text();
  const variables = await read('/debug/vars');
  assert.doesNotMatch(variables, /open-sesame/);
  assert.deepEqual([JSON.parse(variables).cmdline, await read('/debug/pprof/cmdline')], [['quorate'], 'quorate']);
});
