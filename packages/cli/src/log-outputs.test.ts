import assert from 'node:assert/strict';
import { readFileSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { launch, prepareServer, scratchDir } from '@quorate/harness';

const main = fileURLToPath(new URL('./main.js', import.meta.url));
const skip = process.platform !== 'linux' && 'needs /dev/full';

test('a member serves with a full log disk, a closed stderr and a moved log file', { skip }, async () => {
  const path = join(scratchDir('log'), 'member.log');
  symlinkSync('/dev/full', path);
  const rotation = ['--enable-log-rotation', '--log-rotation-config-json={"maxsize":1}'];
  const extraArgs = [`--log-outputs=${path},stderr`, ...rotation, '--heartbeat-interval=10', '--election-timeout=100'];
  const member = await launch(
    await prepareServer('quorate', { command: process.execPath, commandArgs: [main], extraArgs }),
  );
  member.child.process.stderr.destroy();
  const page = await (await fetch(`${member.clientUrl}/metrics`)).text();
  assert.match(page, /^quorate_log_dropped_lines_total\{log="main"\} [1-9]/m);

  // The new file is full, so the next line rotates it.
  writeFileSync(`${path}.new`, '\n'.repeat(1024 * 1024));
  renameSync(`${path}.new`, path);
  await member.post('kv/compaction', { revision: 1, physical: true });
  renameSync(path, `${path}.old`);
  await member.put('k', 'v');
  assert.equal(await member.stop(), 'signal SIGTERM');
  assert.match(readFileSync(`${path}.old`, 'utf8'), /^\{.*"log lines are missing","lines":\d+,"error":"ENOSPC/);
  assert.match(readFileSync(path, 'utf8'), /received signal.*closed etcd server/s);
});
