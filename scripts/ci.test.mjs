// Runs .ci/run with stubs in place of all programs that it starts.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

const skip = process.platform === 'win32';

/** @param {Record<string, string>} stubs the shell code of programs by their names */
function runCi(stubs) {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-ci-'));
  try {
    const programs = {
      dirname: 'echo .',
      etcd: '',
      'chromium-headless-shell': '',
      go: '',
      node: '',
      nice: 'shift 2; exec "$@"',
      npm: 'echo "$@"',
      date: 'echo 0',
      ...stubs,
    };
    for (const [name, code] of Object.entries(programs))
      writeFileSync(join(folder, name), `#!/bin/sh\n${code}\n`, { mode: 0o755 });
    const script = fileURLToPath(new URL('../.ci/run', import.meta.url));
    return spawnSync('/bin/sh', [script], { cwd: folder, env: { PATH: folder }, encoding: 'utf8' });
  } finally {
    rmSync(folder, { recursive: true });
  }
}

test('CI runs the same checks on a slow machine', { skip }, () => {
  const slow = runCi({ date: 'if [ -e "$0.called" ]; then echo 86400; else : >"$0.called"; echo 0; fi' });
  assert.equal(slow.status, 0, slow.stderr);
  assert.match(slow.stdout, /conformance/);
  assert.equal(slow.stdout, runCi({}).stdout);
});

test("CI fails when etcd's tests cannot be built", { skip }, () => {
  assert.equal(runCi({ node: 'case $1 in *build-go.mjs) exit 7 ;; esac' }).status, 7);
});

test('CI fails when a random test fails', { skip }, () => {
  assert.equal(runCi({ node: 'case $* in *--replica*) exit 7 ;; esac' }).status, 7);
});
