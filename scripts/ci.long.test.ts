// Runs .ci/run with stubs in place of all programs that it starts.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { scratchDir } from '@quorate/harness';
import { root } from './checkout.ts';

const skip = process.platform === 'win32' && 'Windows has no sh';

const installed = `etcd etcdctl chromium-headless-shell curl openssl strace perl python3 flock mkfs.ext4 script pgrep ip busybox
  systemd-analyze lintian go helm actionlint prometheus promtool protoc kube-apiserver kubectl micromamba cp
  mmdebstrap systemd-nspawn kubelet coredns weed cc qemu-aarch64 apt-get`;
const print = 'echo "$NODE_EXTRA_CA_CERTS:$QUORATE_NO_SKIPS: $*"';

/** @param stubs the shell code of programs by their names; undefined if missing */
function runCi(stages: string[], stubs: Record<string, string | undefined> = {}) {
  const folder = scratchDir('ci');
  cpSync(join(root, '.ci'), join(folder, '.ci'), { recursive: true });
  const PATH = join(folder, 'stubs');
  mkdirSync(PATH);
  const programs = {
    ...Object.fromEntries(installed.split(/\s+/).map((name) => [name, ''])),
    dirname: 'echo .ci',
    date: 'echo 0',
    id: 'echo 0',
    grep: 'echo a.test.ts',
    npm: `[ "$1" = install ] || ${print}`,
    node: print,
    ...stubs,
  };
  for (const [name, code] of Object.entries(programs))
    if (code !== undefined) writeFileSync(join(PATH, name), `#!/bin/sh\n${code}\n`, { mode: 0o755 });
  const env = { PATH, NODE_EXTRA_CA_CERTS: 'ca.pem', POLICY_RC: join(PATH, 'npm') };
  return spawnSync('/bin/sh', ['.ci/run', ...stages], { cwd: folder, env, encoding: 'utf8' });
}

const failing = (word: string) => ({ node: `case $* in *${word}*) exit 7 ;; esac; echo "$*"` });

test('CI begins with the README, prints the time of each stage, and leaves nightly out', { skip }, () => {
  const { status, stdout, stderr } = runCi([]);
  assert.equal(status, 0, stderr);
  assert.match(stdout, /^== readme\nca\.pem:: scripts\/first-commands\.ts\n== readme passed in 0 s\n/);
  assert.doesNotMatch(stdout, /nightly/);
});

test('each stage has a job in the workflow, and each suite runs in a stage', { skip }, () => {
  const nightly = runCi(['nightly']);
  assert.equal(nightly.status, 0, nightly.stderr);
  const output = runCi([]).stdout + nightly.stdout;
  const read = (path: string) => readFileSync(join(root, path), 'utf8');
  const matchesOf = (text: string, pattern: RegExp) =>
    [...text.matchAll(pattern)].flatMap(([, names = '']) => names.split(/, ?/));
  const jobs = matchesOf(read('.github/workflows/ci.yml'), /(?:^ {10}- |stage: \[)([\w, ]+)/gm);
  const stages = matchesOf(read('.ci/run') + read('.ci/nightly.sh'), /^stage_(\w+)/gm).sort();
  assert.deepEqual([...jobs, 'tools', 'nightly'].sort(), stages);
  assert.deepEqual(matchesOf(output, /^== (\w+) passed/gm).sort(), stages);
  const suites = matchesOf(read('conformance/src/suites.ts'), /^ {2}'?([\w-]+)'?: (?:slow|byDefault)/gm);
  assert.deepEqual([...new Set(matchesOf(nightly.stdout, /--suite (\S+)/g))].sort(), suites.sort());
});

test('the stages of a whole run share the build of the stage check', { skip }, () => {
  const [first = '', rest = ''] = runCi([]).stdout.split('== check passed');
  assert.match(first, /run -s check/);
  assert.doesNotMatch(rest, /setup\.mjs/);
});

test('a failed step ends CI, also if it runs in the background', { skip }, () => {
  const steps = { '--long': 'tests', 'e2e.test': 'tools', executable: 'packages', grpc: 'etcd' };
  for (const [word, stage] of Object.entries(steps)) {
    const { status, stdout } = runCi([stage, 'faults'], failing(word));
    assert.equal(status, 7, word);
    assert.match(stdout, new RegExp(`^== ${stage} FAILED in 0 s\n$`, 'm'));
    assert.doesNotMatch(stdout, /partition/);
  }
  assert.match(runCi(['test']).stderr, /there is no stage test/);
});

test('the stage nightly runs all its parts before it fails', { skip }, () => {
  const { status, stdout, stderr } = runCi(['nightly'], failing('-soak'));
  assert.deepEqual(
    [status, stderr],
    [1, 'ci: these parts have failed: backup autopilot_soak leader_soak production_soak\n'],
  );
  assert.match(stdout, /--filter kubeadm/);
});

test('a stage installs its programs, builds etcd and forbids skipped tests, or fails', { skip }, () => {
  const lacking = { etcd: undefined, go: undefined, 'apt-get': 'echo "$@" >&2', micromamba: 'echo "$@"' };
  const { stdout, stderr } = runCi(['tests'], lacking);
  assert.match(stderr, /^install .* etcd-server$/m);
  assert.match(
    stdout,
    /^create .*\n.*build-go.ts .*etcd37.*\nca\.pem:: scripts\/setup.mjs\n:1: scripts\/test.ts a.test.ts\n/m,
  );
  for (const name of ['apt-get', 'micromamba'])
    assert.equal(runCi(['tests'], { ...lacking, [name]: 'exit 7' }).status, 7);
  assert.match(
    runCi(['tests'], { ...lacking, id: 'echo 1000' }).stderr,
    /install these packages of Debian: etcd-server/,
  );
});
