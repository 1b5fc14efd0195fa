import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startQuorate } from './start-quorate.ts';

test('the debug pages show the command line without the password for discovery', async (t) => {
  process.argv.push('--discovery-password=open-sesame');
  t.after(() => process.argv.pop());
  const member = await startQuorate({ inMemory: true, flags: { 'enable-pprof': true } });
  t.after(() => member.stop());
  for (const path of ['/debug/vars', '/debug/pprof/cmdline']) {
    const text = await (await fetch(new URL(path, member.clientUrls[0]))).text();
    assert.match(text, /--discovery-password=\*\*\*/, path);
    assert.doesNotMatch(text, /open-sesame/, path);
  }
});
