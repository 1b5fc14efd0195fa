import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { startInMemory } from '../../testing/servers.ts';

const main = fileURLToPath(new URL('../../main.js', import.meta.url));

for (const command of ['lock cron', 'elect cron me', 'elect --listen cron']) {
  test(`${command} names a key that a put has left in its queue, also without a terminal`, {
    timeout: 20_000,
  }, async (t) => {
    const member = await startInMemory(t);
    await member.client().put('cron/last', 'today');
    // These commands take over the signals of their process.
    const child = spawn(process.execPath, [main, 'ctl', `--endpoints=${member.clientUrls}`, ...command.split(' ')]);
    t.after(() => child.kill('SIGKILL'));
    const [text] = await once(child.stderr, 'data');
    assert.match(String(text), /^Warning: the key "cron\/last" blocks the lock or election "cron"/);
  });
}
