// Runs .ci/run with stubs in place of all programs that it starts.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { scratchDir } from '@quorate/harness';

const skip = process.platform === 'win32';

const installed =
  'etcd etcdctl chromium-headless-shell curl openssl strace perl python3 flock script pgrep busybox go node';

/** @param {Record<string, string | undefined>} stubs the shell code of programs by their names; undefined if missing */
function runCi(stubs) {
  const folder = scratchDir('ci');
  const programs = {
    dirname: 'echo .',
    ...Object.fromEntries(installed.split(' ').map((name) => [name, ''])),
    nice: 'shift 2; exec "$@"',
    npm: 'echo "$@"',
    date: 'echo 0',
    ...stubs,
  };
  for (const [name, code] of Object.entries(programs))
    if (code !== undefined) writeFileSync(join(folder, name), `#!/bin/sh\n${code}\n`, { mode: 0o755 });
  const script = fileURLToPath(new URL('../.ci/run', import.meta.url));
  return spawnSync('/bin/sh', [script], {
    cwd: folder,
    env: { PATH: folder, POLICY_RC: join(folder, 'date') },
    encoding: 'utf8',
  });
}

test('CI runs the same checks on a slow machine', { skip }, () => {
  const slow = runCi({ date: 'if [ -e "$0.called" ]; then echo 86400; else : >"$0.called"; echo 0; fi' });
  assert.equal(slow.status, 0, slow.stderr);
  assert.match(slow.stdout, /conformance/);
  assert.equal(slow.stdout, runCi({}).stdout);
});

test("CI fails when etcd's tests cannot be built", { skip }, () => {
  assert.equal(runCi({ node: 'case $* in *e2e.test*) exit 7 ;; esac' }).status, 7);
});

test('CI fails when a random test fails', { skip }, () => {
  assert.equal(runCi({ node: 'case $* in *--replica*) exit 7 ;; esac' }).status, 7);
});

test('CI installs missing programs and builds etcd before the tests, or fails', { skip }, () => {
  const lacking = { etcd: undefined, go: undefined, 'apt-get': 'echo "$@" >&2', micromamba: 'echo "$@"' };
  const { stdout, stderr } = runCi({ ...lacking, node: 'echo "$@"' });
  assert.match(stderr, /^install .* etcd-server$/m);
  assert.match(stdout, /^create .*\n.*build-go.mjs etcd37 .*\ntest\n/);
  for (const name of ['apt-get', 'micromamba']) assert.equal(runCi({ ...lacking, [name]: 'exit 7' }).status, 7);
});
