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
  'etcd etcdctl chromium-headless-shell curl openssl strace perl python3 flock script pgrep busybox go helm node';

/** @param {Record<string, string | undefined>} stubs the shell code of programs by their names; undefined if missing */
function runCi(stubs) {
  const folder = scratchDir('ci');
  const programs = {
    dirname: 'echo .',
    ...Object.fromEntries(installed.split(' ').map((name) => [name, ''])),
    nice: 'shift 2; exec "$@"',
    npm: 'echo "$@"',
    ...stubs,
  };
  for (const [name, code] of Object.entries(programs))
    if (code !== undefined) writeFileSync(join(folder, name), `#!/bin/sh\n${code}\n`, { mode: 0o755 });
  const script = fileURLToPath(new URL('../.ci/run', import.meta.url));
  return spawnSync('/bin/sh', [script], {
    cwd: folder,
    env: { PATH: folder, NODE_EXTRA_CA_CERTS: 'ca.pem', POLICY_RC: join(folder, 'npm') },
    encoding: 'utf8',
  });
}

test('CI passes when every step passes, and fails when a step fails', { skip }, () => {
  const { status, stdout, stderr } = runCi({});
  assert.equal(status, 0, stderr);
  assert.match(stdout, /^test -- --long$.*^run check .*^run -s conformance /ms);
  assert.equal(runCi({ npm: 'case $* in *--long*) exit 7 ;; esac' }).status, 7);
});

test("CI fails when etcd's tests cannot be built", { skip }, () => {
  assert.equal(runCi({ node: 'case $* in *e2e.test*) exit 7 ;; esac' }).status, 7);
});

test('CI fails when a step in the background fails', { skip }, () => {
  for (const word of ['--replica', 'playground', 'mistakes'])
    assert.equal(runCi({ node: `case $* in *${word}*) exit 7 ;; esac` }).status, 7, word);
  assert.equal(runCi({ helm: undefined, micromamba: 'exit 7' }).status, 7);
});

test('only the steps that use a registry load extra authorities', { skip }, () => {
  const print = 'echo "$NODE_EXTRA_CA_CERTS: $*"';
  const { stdout } = runCi({ npm: print, node: print });
  assert.match(stdout, /^ca\.pem: test$.*^: test -- --long$.*^ca\.pem: run -s package .*^: .*--suite partition$/ms);
});

test('CI installs missing programs and builds etcd before the tests, or fails', { skip }, () => {
  const lacking = { etcd: undefined, go: undefined, 'apt-get': 'echo "$@" >&2', micromamba: 'echo "$@"' };
  const { stdout, stderr } = runCi({ ...lacking, node: 'echo "$@"' });
  assert.match(stderr, /^install .* etcd-server$/m);
  assert.match(stdout, /^create .*\n.*build-go.mjs etcd37 .*\ntest\n/);
  for (const name of ['apt-get', 'micromamba']) assert.equal(runCi({ ...lacking, [name]: 'exit 7' }).status, 7);
});
