import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { run, scratchDir } from '@quorate/harness';

test('a member does not start if its configuration file would replace the setting for authentication', async () => {
  const file = join(scratchDir('configuration'), 'quorate.yaml');
  // Without the check, this value ends the start with another message.
  writeFileSync(file, 'heartbeat-interval: 0');
  const args = [fileURLToPath(new URL('bundle/main.js', import.meta.url)), `--config-file=${file}`];
  const results = await Promise.all([
    run(process.execPath, [...args, '--initial-auth']),
    run(process.execPath, args, { env: { ETCD_INITIAL_ROOT_PASSWORD_FILE: 'password' } }),
  ]);
  for (const { exit, stderr } of results) {
    assert.match(stderr, /initial-\S+ must be in the configuration file/);
    assert.equal(exit, 1);
  }
});
