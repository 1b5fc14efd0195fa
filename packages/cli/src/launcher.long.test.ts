import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { scratchDir } from '@quorate/harness';

const launcher = (name: string) => fileURLToPath(new URL(`../bin/${name}.cjs`, import.meta.url));
const options = { skip: process.platform === 'win32' && 'this test does not run on Windows', timeout: 60_000 };

/** Starts a member in a process group of its own, and returns the output of all its processes when they have ended. */
async function runUntil(
  t: TestContext,
  preload: string,
  signal: NodeJS.Signals,
  target: 'process' | 'group',
): Promise<string> {
  const cwd = scratchDir('launcher');
  writeFileSync(join(cwd, 'options.cjs'), `${preload} console.error(process.execArgv.join(" "));`);
  const flags = ['listen-client', 'advertise-client', 'listen-peer'].map((name) => `--${name}-urls=http://127.0.0.1:0`);
  const env = { ...process.env, NODE_OPTIONS: '--require ./options.cjs' };
  const child = spawn(process.execPath, [launcher('quorate'), ...flags], { cwd, env, detached: true });
  t.after(() => {
    child.kill('SIGKILL');
  });
  let output = '';
  await new Promise<void>((resolve) => {
    child.stderr.on('data', (chunk) => {
      output += chunk;
      if (output.includes('notified init daemon')) resolve();
    });
  });
  process.kill(Number(child.pid) * (target === 'group' ? -1 : 1), signal);
  assert.deepEqual(await once(child, 'close'), [null, signal]);
  return output;
}

// Without `execve`, the command starts the member as a child process, as it does on Windows.
for (const [form, preload] of [
  ['in one process', ''],
  ['in two processes', 'process.execve = undefined;'],
] as const) {
  test(`the installed server ${form} has its options of V8, and stops orderly at a signal`, options, async (t) => {
    const output = await runUntil(t, preload, 'SIGTERM', 'process');
    assert.match(output, /--max-semi-space-size=\d+.*closed etcd server/s);
    assert.equal(output.includes('supervised.cjs'), preload !== '');
    assert.match(await runUntil(t, preload, 'SIGINT', 'group'), /closed etcd server/);
  });

  test(`no process of the installed server ${form} survives SIGKILL`, options, async (t) => {
    assert.doesNotMatch(await runUntil(t, preload, 'SIGKILL', 'process'), /closing etcd server|Warning/);
  });
}

test('both launchers give each command the same options of V8', options, () => {
  const preload = join(scratchDir('launcher'), 'options.cjs');
  // The script for Node.js runs without options before it starts Node.js again.
  const code =
    'console.log(String(process.execArgv.filter((word) => word.includes("semi-space")).length)); process.exit();';
  writeFileSync(preload, `if (/(main\\.js|ctl\\.cjs)$/.test(process.argv[1])) { ${code} }`);
  const env = { ...process.env, NODE_OPTIONS: `--require ${JSON.stringify(preload)}` };
  const script = fileURLToPath(new URL('../bin/quorate', import.meta.url));
  for (const [words, hasOptions] of [
    ['recover', true],
    ['etcd', true],
    ['utl', false],
    ['cert', false],
    ['etcd version', false],
  ] as const) {
    for (const command of [script, launcher('quorate')]) {
      const { stdout } = spawnSync(command, [...words.split(' '), '--no-such-flag'], { env, encoding: 'utf8' });
      assert.equal(stdout === '1\n', hasOptions, `${command} ${words}`);
    }
  }
});

test('each installed command runs its own tool and has its exit code', () => {
  const run = (name: string, word: string) => spawnSync(process.execPath, [launcher(name), word], { encoding: 'utf8' });
  for (const name of ['etcdctl', 'etcdutl']) assert.match(run(name, 'version').stdout, new RegExp(`^${name} version`));
  assert.equal(run('quorate', '--no-such-flag').status, 2);
});

test('both launchers name the cause on a Node.js that is too old', options, () => {
  const preload = join(scratchDir('launcher'), 'old.cjs');
  writeFileSync(preload, "Object.defineProperty(process.versions, 'node', { value: '26.3.0' });");
  // The shell script runs launch.cjs.
  for (const name of ['quorate', 'launch']) {
    const { status, stderr } = spawnSync(process.execPath, ['--require', preload, launcher(name), '--version']);
    assert.deepEqual([status, String(stderr)], [1, 'quorate: Node.js 26.4 or newer is required, and this is 26.3.0\n']);
  }
});
