import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { locksOf } from '@quorate/file-lock';
import {
  Child,
  prepareServer,
  programOnPath,
  scratchDir,
  serverProgram,
  skipWithout,
  spawnServer,
} from '@quorate/harness';
import { hasCode, lacksSpace, utf8FromBytes, utf8ToBytes } from '../index.ts';
import { NodeRandom } from './index.ts';
import { NodeDisk } from './node-disk.ts';

const root = scratchDir('disk');
const create = { write: true, create: true } as const;
const longRun = Number(process.env.QUORATE_ROUNDS ?? 0) > 0;
const noFlock = process.platform !== 'linux' || skipWithout(programOnPath('flock'));

test('with unsafeNoSync the disk never syncs', async () => {
  for (const unsafeNoSync of [false, true]) {
    const disk = new NodeDisk({ unsafeNoSync });
    const file = await disk.open(path.join(root, `sync-${unsafeNoSync}`), create);
    await file.writeAndDatasync([utf8ToBytes('kept')], 0);
    assert.equal(utf8FromBytes(await disk.readFile(file.path)), 'kept');
    await file.close();
    // Syncing a closed file fails, so a failure shows that the disk has tried it.
    const hasSynced = await file.datasync().then(
      () => false,
      () => true,
    );
    assert.equal(hasSynced, !unsafeNoSync);
  }
});

test('the disk writes, reads, truncates, renames, lists and removes files', async () => {
  const disk = new NodeDisk();
  await disk.makeDirectory(`${root}/a/b`);
  assert.equal(fs.statSync(`${root}/a/b`).mode & 0o777, 0o700);
  const file = await disk.open(`${root}/a/b/f`, create);
  assert.equal(fs.statSync(`${root}/a/b/f`).mode & 0o777, 0o600);
  await file.write([utf8ToBytes('one'), utf8ToBytes('two')], 0);
  await file.writeAndDatasync([utf8ToBytes('three'), utf8ToBytes('four')], 6);
  const large = new Uint8Array(200_000).fill(7);
  await file.writeAndDatasync([large], 100_000);
  assert.equal(file.size(), 300_000);
  const target = new Uint8Array(15);
  assert.equal(file.readSync(target, 0), 15);
  assert.equal(utf8FromBytes(target), 'onetwothreefour');
  assert.equal(await file.read(target, 299_990), 10);
  await file.truncate(6);
  await file.sync();
  assert.equal(utf8FromBytes(await disk.readFile(`${root}/a/b/f`)), 'onetwo');
  await file.close();
  await disk.rename(`${root}/a/b/f`, `${root}/a/b/g`);
  await disk.syncDirectory(`${root}/a/b`);
  assert.deepEqual(await disk.list(`${root}/a/b`), ['g']);
  assert.equal(await disk.exists(`${root}/a/b/f`), false);
  await disk.remove(`${root}/a/b/g`);
  await disk.removeAll(`${root}/a`);
  await disk.removeAll(`${root}/a`);
  assert.equal(await disk.exists(`${root}/a/b`), false);
});

test('more chunks than one writev call accepts are written completely', async () => {
  const disk = new NodeDisk();
  const file = await disk.open(`${root}/many`, create);
  const chunks = Array.from({ length: 5000 }, (_, i) => Uint8Array.of(i & 255, i >> 8));
  await file.writeAndDatasync(chunks, 0);
  await file.write(chunks, 10_000);
  await file.close();
  const bytes = await disk.readFile(`${root}/many`);
  assert.equal(bytes.length, 20_000);
  for (let i = 0; i < 10_000; i++) assert.equal((bytes[2 * i] ?? 0) + 256 * (bytes[2 * i + 1] ?? 0), i % 5000);
});

test('errors have the codes of the interface', async () => {
  const disk = new NodeDisk();
  await assert.rejects(disk.open(`${root}/no`), (error) => hasCode(error, 'disk/not-found'));
  await assert.rejects(disk.list(`${root}/no`), (error) => hasCode(error, 'disk/not-found'));
  await assert.rejects(disk.readFile(root), (error) => hasCode(error, 'io/EISDIR'));
  const file = await disk.open(`${root}/e`, create);
  await assert.rejects(disk.open(`${root}/e`, { ...create, exclusive: true }), (error) =>
    hasCode(error, 'disk/exists'),
  );
  await file.close();
  const reader = await disk.open(`${root}/e`);
  await assert.rejects(reader.writeAndDatasync([utf8ToBytes('x')], 0), (error) => hasCode(error, 'io/EBADF'));
  await assert.rejects(reader.write([utf8ToBytes('x')], 0), (error) => hasCode(error, 'io/EBADF'));
  await reader.close();
  if (fs.existsSync('/dev/full')) {
    const full = await disk.open('/dev/full', { write: true });
    await assert.rejects(full.write([utf8ToBytes('x')], 0), (error) => hasCode(error, 'disk/no-space'));
    await full.close();
  }
});

test('a write without space may be repeated, unless a second descriptor shows that the system has dropped data', async (t) => {
  const file = await new NodeDisk().open(`${root}/full`, { ...create, syncsWrites: true, survivesNoSpace: true });
  const descriptors = new Set<unknown>();
  const noSpace = (...args: unknown[]) => {
    descriptors.add(args[0]);
    (args.at(-1) as (error: Error) => void)(Object.assign(new Error('quota exceeded'), { code: 'EDQUOT' }));
  };
  const isFailedSync = (error: unknown) => hasCode(error, 'disk/no-space') && !lacksSpace(error);
  const write = () => file.writeAndDatasync([utf8ToBytes('x')], 0);
  t.mock.method(fs, 'write', noSpace);
  await assert.rejects(write(), lacksSpace);
  // Linux reports a failed write-back only once to each descriptor.
  t.mock.method(fs, 'fdatasync', noSpace, { times: 1 });
  await assert.rejects(write(), isFailedSync);
  await assert.rejects(write(), isFailedSync);
  await assert.rejects(file.datasync(), isFailedSync);
  assert.equal(descriptors.size, 2);
  await file.close();
});

test('locksOf() returns the locks of one file from /proc/locks', () => {
  const text = `1: POSIX  ADVISORY  WRITE 708 fe:00:13457 0 EOF
2: FLOCK  ADVISORY  READ 709 fe:00:13457 0 EOF
2: -> FLOCK  ADVISORY  WRITE 710 fe:00:13457 0 EOF
3: OFDLCK ADVISORY  WRITE -1 fe:00:99 0 EOF
`;
  assert.deepEqual(locksOf(text, 0xfe00n, 13457n), [
    { kind: 'POSIX', exclusive: true, pid: 708 },
    { kind: 'FLOCK', exclusive: false, pid: 709 },
  ]);
  assert.deepEqual(locksOf(text, 0xfe00n, 99n), [{ kind: 'OFDLCK', exclusive: true, pid: -1 }]);
  assert.deepEqual(locksOf(text, 0xfe01n, 99n), []);
});

for (const [name, options] of [
  ['by flock', {}],
  ['by socket', { flockProgram: '/nowhere/flock', procLocks: '/nowhere/locks' }],
] as const) {
  test(`locks exclude each other ${name}`, { skip: name === 'by flock' && noFlock }, async () => {
    const disk = new NodeDisk(options);
    const target = `${root}/locked-${name.replaceAll(' ', '-')}`;
    const first = await disk.open(target, create);
    const second = await disk.open(target, create);
    assert.equal(await first.tryLock('exclusive'), true);
    assert.equal(await first.tryLock('exclusive'), true);
    assert.equal(await second.tryLock('exclusive'), false);
    assert.equal(await second.tryLock('shared'), false);
    assert.deepEqual([await first.isLockedElsewhere(), await second.isLockedElsewhere()], [false, true]);
    await first.close();
    assert.equal(await second.isLockedElsewhere(), false);
    assert.equal(await second.tryLock('shared'), true);
    const third = await disk.open(target);
    assert.equal(await third.tryLock('shared'), true);
    await second.close();
    await third.close();
    assert.deepEqual(
      fs.readdirSync(root).filter((file) => file.endsWith('.lock')),
      [],
    );
  });
}

test('tryLock() respects an open-file-description lock of another program', {
  skip: !fs.existsSync('/proc/locks') || skipWithout(programOnPath('perl')),
}, async () => {
  const target = `${root}/ofd`;
  fs.writeFileSync(target, 'a record');
  // F_OFD_SETLK (37) with a struct flock of x86-64 and arm64: l_type F_WRLCK, whole file.
  const code = `use Fcntl; open(F,"+<","$ARGV[0]") or die; $l=pack("s s x4 q q l x4",1,0,0,0,0);
fcntl(F,37,$l) or die "fcntl $!"; $|=1; print "held\\n"; <STDIN>;`;
  const locker = new Child('perl', ['-e', code, target]);
  await locker.waitForLog(/held/);
  const file = await new NodeDisk().open(target, { write: true });
  assert.equal(await file.tryLock('exclusive'), false);
  assert.equal(await file.tryLock('shared'), false);
  locker.process.stdin.end();
  await locker.exited;
  assert.equal(await file.tryLock('exclusive'), true);
  await file.close();
});

test('a running etcd keeps its files locked, and waits for a database that is locked here', {
  skip: noFlock || skipWithout(serverProgram('etcd34')),
}, async () => {
  const options = await prepareServer('etcd34', { extraArgs: ['--logger=zap'] });
  const dir = options.dataDir;
  const disk = new NodeDisk();
  const first = spawnServer(options).child;
  await first.waitForLog(/serving client traffic/);
  for (const name of ['snap/db', 'wal/0000000000000000-0000000000000000.wal']) {
    const file = await disk.open(`${dir}/member/${name}`, { write: true });
    assert.equal(await file.tryLock('exclusive'), false, name);
    await file.close();
  }
  await first.stop('SIGKILL');
  const ours = await disk.open(`${dir}/member/snap/db`, { write: true });
  assert.equal(await ours.tryLock('exclusive'), true);
  assert.equal(spawnSync('flock', ['-n', '-x', ours.path, 'true']).status, 1);
  const second = spawnServer(options).child;
  // etcd logs that it is waiting only after 10 s.
  await second.waitForLog(longRun ? /db file is flocked by another process/ : /starting an etcd server/);
  assert.equal(second.log.includes('serving client traffic'), false);
  await ours.close();
  await second.waitForLog(/serving client traffic/);
  await second.stop('SIGKILL');
});

test('the random source returns 32-bit numbers', () => {
  const random = new NodeRandom();
  const drawn = new Set(Array.from({ length: 3000 }, () => random.nextUint32()));
  assert.ok(drawn.size > 2990);
  for (const value of drawn) assert.ok(Number.isInteger(value) && value >= 0 && value < 2 ** 32);
});
