// A program for the release 928fac0a, whose supervisor restarts it after a failed write. It must run unchanged.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { MemoryDisk, startQuorate } from 'quorate';

async function failToWrite(): Promise<void> {
  let isBroken = false;
  const disk = new MemoryDisk({
    onOperation: (operation, path) => (isBroken && operation === 'write' && path.endsWith('.wal') ? 'fail' : undefined),
  });
  const member = await startQuorate({ disk });
  // A real host has other work, which keeps its process alive.
  setInterval(() => {}, 1000);
  isBroken = true;
  await member
    .client()
    .put('key', 'value')
    .catch(() => {});
}

if (process.argv[2] === 'host') await failToWrite();
else {
  const args = [fileURLToPath(import.meta.url), 'host'];
  const { status, stderr } = spawnSync(process.execPath, args, {
    encoding: 'utf8',
    timeout: 30_000,
    killSignal: 'SIGKILL',
  });
  assert.equal(status, 1, `a failed member without onFatal must end its host\n${stderr}`);
  assert.match(stderr, /injected failure/);
}
