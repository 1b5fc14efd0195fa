import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { programOnPath, scratchDir, skipWithout } from '@quorate/harness';
import { openLocked } from '../index.ts';
import { NodeDisk, type NodeDiskOptions } from './node-disk.ts';

const skip = process.platform !== 'linux' || skipWithout(programOnPath('flock'));
const create = { write: true, create: true, isLockFile: true };
/** A container does not see the locks of others in the kernel's list. */
const withFlock = { procLocks: '/nowhere/locks' };
const withoutFlock = { ...withFlock, flockProgram: '/nowhere/flock' };
const container = ['--pid', '--net', '--fork', '--kill-child', '--mount-proc'];
const hasContainers = spawnSync('unshare', [...container, 'true']).status === 0;

/** Returns a path that is too long for the address of a socket. */
const lockPath = (): string => path.join(scratchDir('long'.repeat(30)), 'file');

async function startHolder(t: TestContext, file: string, options: NodeDiskOptions, isInContainer: boolean) {
  const code = `import { NodeDisk } from ${JSON.stringify(new URL('./node-disk.ts', import.meta.url))};
    const file = await new NodeDisk(${JSON.stringify(options)}).open(process.argv[1], ${JSON.stringify(create)});
    process.stdout.write(String(await file.tryLock('exclusive')));
    process.stdin.on('data', (bytes) => file.write([bytes], 0).then(() => 'written', (error) => error.code).then(console.log));`;
  const args = ['--input-type=module', '-e', code, file];
  const child = isInContainer
    ? spawn('unshare', [...container, process.execPath, ...args])
    : spawn(process.execPath, args);
  t.after(() => child.kill('SIGKILL'));
  return { child, hasLock: String(await once(child.stdout, 'data')) === 'true' };
}

for (const [name, first, second] of [
  ['neither has', withoutFlock, withoutFlock],
  ['only the first has', withFlock, withoutFlock],
  ['only the second has', withoutFlock, withFlock],
] as const) {
  test(`two containers exclude each other until a crash when ${name} flock`, { skip }, async (t) => {
    const file = lockPath();
    const holder = await startHolder(t, file, first, hasContainers);
    assert.equal(holder.hasLock, true);
    assert.equal((await startHolder(t, file, second, hasContainers)).hasLock, false);
    holder.child.kill('SIGKILL');
    await once(holder.child, 'close');
    assert.equal((await startHolder(t, file, second, hasContainers)).hasLock, true);
    assert.equal(fs.readdirSync(path.dirname(file)).length, 2, 'nothing is left of the crashed process');
  });
}

test('a suspended process keeps its lock, also when its queue of connections is full', { skip }, async (t) => {
  const target = lockPath();
  (await startHolder(t, target, withoutFlock, false)).child.kill('SIGSTOP');
  const file = await new NodeDisk(withoutFlock).open(target);
  for (let i = 0; i < 600; i++) assert.equal(await file.tryLock('shared'), false);
  await file.close();
});

test('a suspended process whose flock was taken over writes nothing more, and another one continues', {
  skip,
}, async (t) => {
  const [taken, kept] = [lockPath(), lockPath()];
  const holders = await Promise.all([taken, kept].map((file) => startHolder(t, file, withFlock, false)));
  for (const { child } of holders) child.kill('SIGSTOP');
  assert.equal((await startHolder(t, taken, withoutFlock, false)).hasLock, true);
  const results: string[] = [];
  for (const { child } of holders) {
    child.stdin.write('late');
    child.kill('SIGCONT');
    results.push(String(await once(child.stdout, 'data')).trim());
  }
  assert.deepEqual(results, ['disk/locked', 'written']);
  assert.equal(fs.readFileSync(taken, 'utf8'), '');
});

test('with flock a locked directory has only ordinary files, which every program can copy', { skip }, async (t) => {
  const target = lockPath();
  await startHolder(t, target, withFlock, false);
  assert.ok(fs.readdirSync(path.dirname(target), { withFileTypes: true }).every((entry) => entry.isFile()));
});

test('of many simultaneous contenders exactly one gets the lock', async () => {
  const target = lockPath();
  for (let round = 0; round < 10; round++) {
    const files = await Promise.all(Array.from({ length: 4 }, () => new NodeDisk(withoutFlock).open(target, create)));
    const results = await Promise.all(files.map((file) => file.tryLock('exclusive')));
    assert.equal(results.filter(Boolean).length, 1);
    for (const file of files) await file.close();
  }
});

test('isLockedElsewhere() finds a lock that the kernel does not list', { skip }, async () => {
  const target = lockPath();
  const disk = new NodeDisk(withFlock);
  const [holder, other] = [await disk.open(target, { create: true }), await disk.open(target)];
  assert.equal(await other.isLockedElsewhere(), false);
  assert.equal(await holder.tryLock('exclusive'), true);
  assert.equal(await other.isLockedElsewhere(), true);
  for (const file of [holder, other]) await file.close();
});

test('a lock stays with a renamed file, and a waiting program locks the file that has the name now', async () => {
  for (const disk of [new NodeDisk(withFlock), new NodeDisk(withoutFlock)]) {
    const target = lockPath();
    const holders = [await disk.open(target, create), await disk.open(`${target}.new`, create)];
    for (const holder of holders) assert.equal(await holder.tryLock('exclusive'), true);
    const onLocked = async () => {
      if (holders.length === 2) await disk.rename(`${target}.new`, target);
      await holders.shift()?.close();
    };
    const file = await openLocked(disk, target, { kind: 'exclusive', onLocked });
    assert.deepEqual([holders.length, await file.isAt?.(target)], [0, true]);
    await file.close();
  }
});

test('after a pause, a holder changes its files only if its marker still exists', { skip }, async (t) => {
  const [target, disk] = [lockPath(), new NodeDisk(withFlock)];
  const file = await disk.open(target, create);
  t.after(() => file.close());
  assert.equal(await file.tryLock('exclusive'), true);
  let nowMs = performance.now() + 10_000;
  t.mock.method(performance, 'now', () => nowMs);
  await file.write([Buffer.from('a')], 0);
  const folder = path.dirname(target);
  for (const name of fs.readdirSync(folder)) if (name.endsWith('.flock')) fs.rmSync(path.join(folder, name));
  nowMs += 10_000;
  for (const change of [() => file.write([Buffer.from('b')], 0), () => file.truncate(0), () => disk.remove(target)])
    await assert.rejects(change, { code: 'disk/locked' });
  assert.equal(fs.readFileSync(target, 'utf8'), 'a');
});
