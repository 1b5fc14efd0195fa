import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { startQuorate } from 'quorate';

const launcher = fileURLToPath(new URL('../../bin/quorate', import.meta.url));

test('arguments that are not UTF-8 keep their bytes', { skip: process.platform !== 'linux' }, async (t) => {
  const member = await startQuorate({ inMemory: true });
  t.after(() => member.stop());
  const script = String.raw`"$0" ctl put "$(printf 'k\377')" "$(printf '\344')" && "$0" ctl get k --prefix --hex`;
  const env = { ...process.env, ETCDCTL_ENDPOINTS: member.clientUrls[0] };
  const { stdout } = await promisify(execFile)('sh', ['-c', script, launcher], { env });
  assert.equal(stdout, 'OK\n\\x6b\\xff\n\\xe4\n');
});
