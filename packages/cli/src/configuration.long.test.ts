import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { bundleDir, run, scratchDir } from '@quorate/harness';

test('a member does not start if its configuration file would replace the setting for authentication', async () => {
  const start = (setting: string, flags: string[], env: Record<string, string> = {}) => {
    const file = join(scratchDir('configuration'), 'quorate.yaml');
    // Without the check, the interval ends the start with another message.
    writeFileSync(file, `heartbeat-interval: 0\n${setting}`);
    const main = join(bundleDir, 'main.js');
    return run(process.execPath, [main, `--config-file=${file}`, ...flags], { env });
  };
  const results = await Promise.all([
    start('', ['--initial-auth']),
    start('initial-auth: true', [], { ETCD_INITIAL_ROOT_PASSWORD_FILE: 'password' }),
  ]);
  for (const { exit, stderr } of results) {
    assert.match(stderr, /would not restrict access, since the configuration file replaces .* set initial-\S+ in/);
    assert.equal(exit, 1);
  }
});
