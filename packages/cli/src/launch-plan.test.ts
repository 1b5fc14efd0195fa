import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { run, scratchDir } from '@quorate/harness';
import { containerLimitBytes } from 'quorate/parts';
import { planLaunch } from './launch-plan.ts';

const versions = { node: '26.0.0' };
const heapOf = (args: string[], env = {}) => planLaunch(args, env, versions).nodeOptions[0];
const optionsOfV8 = (args: string[], env = {}) => planLaunch(args, env, versions).nodeOptions;

test('a memory limit sizes the heap, however it is spelled', () => {
  const small = '--max-semi-space-size=4';
  assert.equal(heapOf(['--memory-limit=256MiB']), small);
  assert.equal(heapOf(['etcd', '-memory-limit', '256MiB']), small);
  assert.equal(heapOf(['--memory-limit=2GiB', '--memory-limit=256MiB']), small);
  assert.equal(heapOf([], { ETCD_MEMORY_LIMIT: '256MiB' }), small);
  const file = join(scratchDir('launch'), 'etcd.yml');
  for (const text of [
    '# memory-limit: 2GiB\r\nmemory-limit: 256MiB # small\r\n',
    'memory-limit: &limit !!str >-\n  256MiB\n',
    '{"name":"a","memory-limit":"256MiB"}',
    Buffer.from("\ufeffmemory-limit: '256 MiB'", 'utf16le'),
  ]) {
    writeFileSync(file, text);
    assert.equal(heapOf([`--config-file=${file}`]), small, String(text));
    assert.equal(heapOf([], { ETCD_CONFIG_FILE: file }), small);
  }
  assert.equal(planLaunch(['--memory-limit=2GiB'], {}, versions).variables.MALLOC_MMAP_THRESHOLD_, '32768');
});

test('a limit that the member will refuse does not stop the launcher', () => {
  for (const args of [['--memory-limit=much'], ['--memory-limit'], ['--memory-limit=1'], ['--config-file=/missing']])
    assert.match(heapOf(args) ?? '', /^--max-semi-space-size=\d+$/, args.join(' '));
});

test('a member without a memory limit can call the collector, but gets no option for a guard of its heap', {
  skip: Number.isFinite(containerLimitBytes()) && 'this container has a memory limit',
}, () => {
  const sizes =
    /^--max-semi-space-size=16,--max-old-space-size=\d+,--initial-old-space-size=112,--disable-sigusr1,--expose-gc$/;
  assert.match(String(optionsOfV8([], {})), sizes);
});

test('a member with a limit can call the collector, and the options of the user come last', () => {
  const options = optionsOfV8(['--memory-limit=1GiB'], { QUORATE_NODE_OPTIONS: ' --no-opt ' });
  assert.deepEqual(options.slice(4), ['--expose-gc', '--no-concurrent-array-buffer-sweeping', '--no-opt']);
  assert.deepEqual(planLaunch([], {}, { ...versions, bun: '1.3.0' }).nodeOptions, []);
});

test('only a member lets its heap grow before the first collection, because other commands have no guard', () => {
  const hasFloor = (args: string[]) => optionsOfV8(args).includes('--initial-old-space-size=112');
  for (const args of [[], ['etcd'], ['--name', 'gateway'], ['etcd', '-name=a']]) assert.ok(hasFloor(args), `${args}`);
  for (const command of ['grpc-proxy', 'gateway', 'dashboard', 'playground', 'recover', 'backup', '--version'])
    assert.deepEqual([hasFloor([command]), hasFloor(['etcd', command])], [false, false], command);
});

test('a lower --memory-limit leaves the end of the heap where it is, and NODE_OPTIONS moves it', () => {
  assert.equal(optionsOfV8(['--memory-limit=128MiB'])[1], optionsOfV8([])[1]);
  assert.doesNotMatch(String(optionsOfV8([], { NODE_OPTIONS: '--max_old_space_size=900' })), /max-old-space/);
});

test('SIGUSR1 is disabled, unless the operator wants the debugger', () => {
  const isDisabled = (env = {}) => optionsOfV8([], env).includes('--disable-sigusr1');
  assert.ok(isDisabled());
  for (const name of ['NODE_OPTIONS', 'QUORATE_NODE_OPTIONS']) assert.ok(!isDisabled({ [name]: '--inspect-port=0' }));
  assert.ok(isDisabled({ NODE_OPTIONS: '--inspect-publish-uid=http' }));
});

test('Node.js starts with the plan beside a size for the whole heap', async () => {
  const cases = [
    { args: [], NODE_OPTIONS: '--max-heap-size=1024' },
    { args: ['backup', 'run'], NODE_OPTIONS: '--max_heap_size=1024 --max-old-space-size=900' },
  ];
  for (const { args, ...env } of cases) {
    const words = [...optionsOfV8(args, env), '-p', 'String(v8.getHeapStatistics().heap_size_limit / 2 ** 20)'];
    const { stdout, stderr } = await run(process.execPath, words, { env });
    assert.ok(Math.abs(Number(stdout) - 1024) < 128, stdout + stderr);
  }
  assert.doesNotMatch(optionsOfV8([], { QUORATE_NODE_OPTIONS: '--max-heap-size=1024' }).join(), /--max-\w+-space/);
});
