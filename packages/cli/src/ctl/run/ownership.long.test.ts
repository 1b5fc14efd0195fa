import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { test } from 'node:test';
import { bundleDir } from '@quorate/harness';
import { startInMemory } from '../../testing/servers.ts';

const main = join(bundleDir, 'main.js');

for (const command of ['lock cron', 'elect cron me', 'elect --listen cron']) {
  test(`${command} ignores a key that a put has left below its name`, {
    timeout: 20_000,
  }, async (t) => {
    const member = await startInMemory(t);
    await member.client().put('cron/last', 'today');
    if (command.includes('--listen')) await member.client().election('cron').campaign('me');
    // These commands take over the signals of their process.
    const child = spawn(process.execPath, [main, 'ctl', `--endpoints=${member.clientUrls}`, ...command.split(' ')]);
    t.after(() => child.kill('SIGKILL'));
    const [text] = await once(child.stdout, 'data');
    assert.match(String(text), /^cron\/[0-9a-f]+\n/);
  });
}
