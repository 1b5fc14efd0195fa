import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import {
  Child,
  commandOf,
  freePorts,
  launch,
  prepareServer,
  programOnPath,
  scratchDir,
  serverProgram,
  skipWithout,
  waitUntil,
} from '@quorate/harness';
import { startQuorate } from 'quorate';

const skip = process.platform !== 'linux' && 'this test needs Linux';
const launcher = (name: string) => fileURLToPath(new URL(`../bin/${name}`, import.meta.url));
const ignored = [
  'USR1',
  'USR2',
  'ALRM',
  'VTALRM',
  'PROF',
  'XCPU',
  'XFSZ',
  'IO',
  'PWR',
  'PIPE',
  'WINCH',
  'URG',
  'CHLD',
].map((name) => `SIG${name}` as NodeJS.Signals);

/**
 * Returns the arguments of each command that runs until it is stopped, and the text with which it reports its start.
 */
async function longCommands(endpoint: string): Promise<Record<string, [RegExp, ...string[]]>> {
  const [proxy, gateway, dashboard, playground] = (await freePorts(4)).map((port) => `127.0.0.1:${port}`);
  const urls = ['listen-client', 'advertise-client', 'listen-peer'].map((name) => `--${name}-urls=http://127.0.0.1:0`);
  const endpoints = `--endpoints=${endpoint}`;
  return {
    member: [/serving client traffic/, `--data-dir=${join(scratchDir('signals'), 'data')}`, ...urls],
    'grpc-proxy': [/started gRPC proxy/, 'grpc-proxy', 'start', endpoints, `--listen-addr=${proxy}`],
    gateway: [/ready to proxy/, 'gateway', 'start', endpoints, `--listen-addr=${gateway}`],
    dashboard: [/http:/, 'dashboard', endpoints, `--listen-addr=${dashboard}`],
    playground: [/http:/, 'playground', `--listen-addr=${playground}`],
    backup: [/snapshot/, 'backup', 'run', endpoints, `--to=${scratchDir('signals')}`],
    'ctl watch': [/PUT/, 'ctl', endpoints, 'watch', 'key', '--rev=1'],
  };
}

async function start(command: string, [ready, ...args]: readonly [RegExp, ...string[]], env = {}): Promise<Child> {
  const child = new Child(command, args, { env, cwd: scratchDir('signals') });
  await child.waitForLog(ready);
  return child;
}

/** Sends signals that the process must survive, and waits until the system has delivered them. */
async function deliver(child: Child, signals: readonly NodeJS.Signals[]): Promise<void> {
  for (const signal of signals) child.signal(signal);
  const mask = (name: string) =>
    BigInt(`0x${new RegExp(`^${name}:\\s*(\\w+)`, 'm').exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'))?.[1]}`);
  await waitUntil('the delivery', 30_000, () => child.exit !== undefined || (mask('ShdPnd') & ~mask('SigBlk')) === 0n);
}

for (const name of ['quorate', 'quorate.cjs'])
  test(`each command of ${name} survives the signals that etcd ignores, and SIGHUP without a terminal`, {
    skip,
  }, async () => {
    const server = await launch(await prepareServer('quorate'));
    await server.put('key', '');
    for (const [title, command] of Object.entries(await longCommands(server.clientUrl))) {
      const child = await start(launcher(name), command);
      await deliver(child, [...ignored, 'SIGHUP']);
      if (['member', 'grpc-proxy', 'backup'].includes(title)) await child.waitForLog(/ignoring SIGHUP/);
      const exit = await child.stop('SIGTERM');
      assert.equal(exit, ['grpc-proxy', 'backup'].includes(title) ? 0 : 'signal SIGTERM', title);
      assert.doesNotMatch(child.log, /Debugger|Warning/, title);
    }
    await server.stop();
  });

test('etcd survives the same signals, and ends at SIGHUP', {
  skip: skip || skipWithout(serverProgram('etcd37')),
}, async () => {
  const server = await launch(await prepareServer('etcd37'));
  const { member, 'grpc-proxy': proxy, gateway } = await longCommands(server.clientUrl);
  for (const command of [member, proxy, gateway]) {
    const child = await start(commandOf(serverProgram('etcd37')), command ?? assert.fail());
    await deliver(child, ignored);
    assert.equal(await child.stop('SIGHUP'), 'signal SIGHUP');
  }
  await server.stop();
});

test('SIGUSR1 opens the debugger if the operator has given it a port', { skip }, async () => {
  const { member = assert.fail() } = await longCommands('');
  for (const variable of ['NODE_OPTIONS', 'QUORATE_NODE_OPTIONS']) {
    const child = await start(launcher('quorate'), member, { [variable]: '--inspect-port=0' });
    child.signal('SIGUSR1');
    await child.waitForLog(/Debugger listening/);
    await child.stop();
  }
});

test('a debugger that a signal has opened before the first script is closed', { skip }, () => {
  const policy = JSON.stringify(new URL('signal-policy.ts', import.meta.url));
  const script = `const inspector = await import('node:inspector');
    inspector.open(0);
    (await import(${policy})).applySignalPolicy();
    const timer = setInterval(() => inspector.url() === undefined && clearInterval(timer), 10);`;
  assert.equal(spawnSync(process.execPath, ['--input-type=module'], { input: script, timeout: 30_000 }).status, 0);
});

test('a member at a terminal ends at SIGHUP, unless nohup has started it', {
  skip: skip || skipWithout(programOnPath('script')),
}, async () => {
  const { member: [, ...flags] = assert.fail() } = await longCommands('');
  for (const [prefix, signal] of [
    ['', 'SIGHUP'],
    ['nohup', 'SIGTERM'],
  ] as const) {
    const cwd = scratchDir('signals');
    const member = `${prefix} ${launcher('quorate')} ${flags.join(' ')} --log-outputs=log`;
    const shell = `${member} & until grep -qs 'serving client traffic' log; do sleep 0.1; done; kill -HUP $!
      until grep -q 'ignoring SIGHUP' log || ! kill -0 $!; do sleep 0.1; done; kill $!; wait $!`;
    const terminal = new Child('script', ['--quiet', '--return', '--command', shell, '/dev/null'], {
      cwd,
      env: { SHELL: '/bin/bash' },
    });
    assert.equal(await terminal.exited, 128 + constants.signals[signal], prefix);
  }
});

test('an embedded member leaves the signals of its host alone', async () => {
  const counts = () => Object.keys(constants.signals).map((signal) => process.listenerCount(signal));
  const before = counts();
  await using _ = await startQuorate({ dataDir: scratchDir('signals') });
  assert.deepEqual(counts(), before);
});
