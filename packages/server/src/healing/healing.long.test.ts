import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError, Deferred, type Logger, MemoryDisk, SeededRandom, silentLogger } from '@quorate/base';
import { listHealings, reservePath, restoreSnapshot } from '@quorate/recovery';
import { makeBootstrap } from '@quorate/state-machine';
import { copyFile, layoutOf, openBackend, writeFileDurably } from '@quorate/storage';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import { Member } from '../member/member.ts';
import { put, read, until } from '../testing/local-cluster.ts';
import { memberDeps } from '../testing/member-deps.ts';

const layout = layoutOf('/data');
const ownFlags = ['--data-dir=/data', '--heartbeat-interval=1', '--election-timeout=10', '--snapshot-count=20'];
const textOf = (i: number) => `<value-${i}>`.padEnd(600, 'x');

/** A single member whose keys are numbered from 0. */
class Machine {
  readonly disk = new MemoryDisk();
  readonly random = new SeededRandom(1);
  readonly lines: string[] = [];
  readonly failure = new Deferred();
  keys = 0;

  async start(...flags: readonly string[]): Promise<Member> {
    const log = (message: string, fields?: object) =>
      void this.lines.push(
        `${message} ${JSON.stringify(fields ?? {}, (_, value) => (typeof value === 'bigint' ? '' : value))}`,
      );
    const logger: Logger = { ...silentLogger, warn: log, info: log };
    const walShape = { segmentBytes: 32_768, preallocation: 'sparse' } as const;
    const onFatal = (error: unknown) => this.failure.reject(error);
    const config = makeConfig(parseArguments([...ownFlags, ...flags]));
    const member = await Member.open(
      { ...memberDeps(this.disk, this.random), logger, onFatal },
      { ...config, tuning: { walShape, checkpointAgeMs: 0 } },
    );
    await member.start();
    return member;
  }

  async write(count: number): Promise<this> {
    const member = await this.start();
    for (const end = this.keys + count; this.keys < end; this.keys++)
      await put(member, `k${this.keys}`, textOf(this.keys));
    await member.stop();
    return this;
  }

  async segments(): Promise<string[]> {
    return (await this.disk.list(layout.wal))
      .filter((name) => name.endsWith('.wal'))
      .map((name) => `${layout.wal}/${name}`);
  }

  /** Adds keys that only the log has, and kills the member. */
  async writeToLog(count: number): Promise<void> {
    const member = await this.start('--backend-batch-interval=1h', '--snapshot-count=1000');
    for (let i = 0; i < count; i++) await put(member, `late${i}`, `<late-${i}>`.padEnd(2000, 'x'));
    member.store.backend.abandon();
    await member.stop();
  }

  /** Zeroes the last segment from the end of this text on. */
  async loseLogAfter(text: string): Promise<void> {
    const path = (await this.segments()).at(-1) as string;
    const bytes = Buffer.from(await this.disk.readFile(path));
    assert.ok(bytes.includes(text));
    const position = bytes.indexOf(text) + text.length;
    this.disk.damage(path, position, new Uint8Array(bytes.length - position));
  }

  async purgeFirstSegment(): Promise<void> {
    await this.disk.remove((await this.segments())[0] as string);
  }

  /** Flips bits in each copy of a value. A member could deduce a single one. */
  async flip(place: 'database' | 'log', i: number, mask = 3): Promise<void> {
    for (const path of place === 'log' ? await this.segments() : [layout.database]) {
      const text = Buffer.from(await this.disk.readFile(path)).toString('latin1');
      for (const { index } of text.matchAll(new RegExp(`<value-${i}>`, 'g'))) this.disk.rot(path, index + 20, mask);
    }
  }

  async expectKeys({ hasNewRevision = false } = {}): Promise<void> {
    const member = await this.start();
    const values = await Promise.all(Array.from({ length: this.keys }, (_, i) => read(member, `k${i}`)));
    const revision = member.revision();
    await member.stop();
    assert.deepEqual(
      [values, revision],
      [values.map((_, i) => textOf(i)), hasNewRevision ? Math.max(revision, 1e9) : this.keys + 1],
    );
  }

  async expectHealing(how: RegExp): Promise<void> {
    await this.expectKeys();
    assert.match(this.lines.join('\n'), how);
    assert.equal((await listHealings(this.disk, layout)).length, 1);
  }

  expectFailure(message: RegExp): Promise<void> {
    return assert.rejects(async () => (await this.start()).stop(), message);
  }

  async expectRefusal(reason: RegExp): Promise<void> {
    const before = await this.disk.readFile(layout.database);
    await this.expectFailure(/quorate recover/);
    assert.match(this.lines.join('\n'), reason);
    assert.deepEqual([await listHealings(this.disk, layout), await this.disk.readFile(layout.database)], [[], before]);
  }
}

test('a member rebuilds a database with flipped bits from its complete log', async () => {
  const machine = await new Machine().write(70);
  await machine.flip('database', 1);
  await machine.expectHealing(/rebuilt it from the log/);
});

test('without a complete log, a member goes back to an older checkpoint', async () => {
  const machine = await new Machine().write(130);
  await machine.purgeFirstSegment();
  await machine.flip('database', 129);
  await machine.expectHealing(/on an older checkpoint/);
});

test('a member refuses damage that all checkpoints share, if its log is not complete', async () => {
  const machine = await new Machine().write(130);
  await machine.purgeFirstSegment();
  await machine.flip('database', 1);
  await machine.expectRefusal(/no checkpoint of the database is intact/);
});

test('a member does not rebuild from the log of a restore, but salvages what loses no write', async () => {
  const machine = new Machine();
  const deps = memberDeps(machine.disk);
  const bootstrap = makeBootstrap(deps.sha1, [{ name: 'default', peerUrls: ['http://localhost:2380'] }], 'token');
  const member = { memberId: bootstrap.members[0]?.id ?? 0n, clusterId: bootstrap.clusterId, bootstrap };
  const createDatabase = async (path: string) => (await openBackend(deps, path, deps)).close();
  await restoreSnapshot(deps, { layout, member, bumpRevision: 0, walSegmentBytes: 32_768, createDatabase });
  await machine.write(130);
  const running = await machine.start();
  await machine.flip('database', 30);
  await assert.rejects(read(running, 'k30'), { code: 'bbolt/corrupt' });
  // The log grows during the trial of the salvage.
  let hasFailed = false;
  const failed = assert.rejects(machine.failure.promise, { code: 'member/needs-repair' }).then(() => {
    hasFailed = true;
  });
  while (!hasFailed) {
    assert.doesNotMatch(machine.lines.join('\n'), /cannot repair/);
    await Promise.race([put(running, 'k0', textOf(0)).catch(() => {}), failed]);
  }
  await running.stop();
  await machine.expectKeys({ hasNewRevision: true });
  assert.match(machine.lines.join('\n'), /no checkpoint of the database is intact/);
});

test('a member replays the log on an older copy of its database, but not on the database of another history', async () => {
  const machine = await new Machine().write(60);
  await copyFile(machine.disk, layout.database, '/old');
  await machine.write(60);
  await machine.purgeFirstSegment();
  await copyFile(machine.disk, '/old', layout.database);
  await machine.expectHealing(/on an older checkpoint/);
  const other = await new Machine().write(120);
  const file = await other.disk.open(layout.database, { write: true });
  await file.write([await machine.disk.readFile('/old')], 0);
  await file.close();
  await other.expectRefusal(/not written from this log/);
});

test('a member refuses the database of another history, although its index fits the log', async () => {
  const [machine, other] = [await new Machine().write(10), new Machine()];
  await other.write(15);
  const file = await other.disk.open(layout.database, { write: true });
  await file.write([await machine.disk.readFile(layout.database)], 0);
  await file.close();
  await other.expectRefusal(/not written from this log/);
});

test('a change of the members is in the database long before the next checkpoint', { timeout: 10_000 }, async () => {
  const machine = await new Machine().write(1);
  const member = await machine.start();
  const { backend } = member.store;
  await until(() => backend.pendingBytes() === 0);
  assert.equal(backend.protection?.mark.index, backend.consistentIndex);
  await member.stop();
});

test('a member commits half a megabyte long before the next checkpoint', { timeout: 10_000 }, async () => {
  const member = await (await new Machine().write(1)).start();
  const { backend } = member.store;
  await until(() => backend.pendingBytes() === 0);
  await put(member, 'large', 'x'.repeat(600_000));
  await until(() => backend.pendingBytes() === 0);
  assert.equal(backend.protection?.mark.index, backend.consistentIndex);
  await member.stop();
});

test('damage in entries that the database has does not stop a member, and a damaged end of the log does', async () => {
  const machine = await new Machine().write(70);
  await machine.flip('log', 60);
  await machine.expectHealing(/healed the log/);
  const other = await new Machine().write(70);
  await other.flip('log', 69);
  await other.expectRefusal(/cannot heal/);
});

test('a member reports a log that ends within a write, also if it heals the log, and reports no intact log', async () => {
  for (const damage of ['none', 'end', 'end and middle']) {
    const machine = await new Machine().write(10);
    await machine.writeToLog(3);
    if (damage !== 'none') await machine.loseLogAfter('<late-1>');
    if (damage === 'end and middle') await machine.flip('log', 5);
    const member = await machine.start();
    const revision = member.revision();
    await member.stop();
    const reports = machine.lines.filter((line) => line.startsWith('the log ends within a write'));
    assert.deepEqual([damage, revision, reports.length], damage === 'none' ? [damage, 14, 0] : [damage, 12, 1]);
  }
});

test('a member without its database refuses a log that ends before the last checkpoint', async () => {
  const machine = await new Machine().write(10);
  await machine.disk.remove(layout.database);
  await machine.loseLogAfter('<value-5>');
  for (let starts = 0; starts < 2; starts++)
    await machine.expectFailure(/ahead of the write-ahead log.*quorate recover/);
});

test('a member without its database does not heal from an old copy of its log', async () => {
  const machine = await new Machine().write(25);
  const [path = ''] = await machine.segments();
  await copyFile(machine.disk, path, '/old');
  await machine.write(5);
  await copyFile(machine.disk, '/old', path);
  await machine.disk.remove(layout.database);
  await machine.expectFailure(/quorate recover/);
  assert.match(machine.lines.join('\n'), /cannot heal.*the end of the log is lost/);
});

test('a member does not start empty while the checksum file shows a lost database and log', async () => {
  const machine = await new Machine().write(10);
  for (const path of [layout.database, ...(await machine.segments())]) await machine.disk.remove(path);
  await machine.expectFailure(/the database and the write-ahead log are lost.*quorate recover/);
  machine.disk.cut(`${layout.database}.checksums`, 0);
  await machine.expectFailure(/the database and the write-ahead log are lost/);
  await machine.disk.remove(`${layout.database}.checksums`);
  const member = await machine.start();
  assert.equal(member.revision(), 1);
  await member.stop();
});

test('a member keeps the damaged files of its last three healings', async () => {
  const machine = await new Machine().write(30);
  for (let i = 0; i < 5; i++) {
    await machine.flip('database', i);
    await machine.expectKeys();
  }
  assert.equal((await listHealings(machine.disk, layout)).length, 3);
});

test('a healing that lacks room deletes the oldest damaged files, and no more than it must', async () => {
  const machine = await new Machine().write(30);
  for (let i = 0; i < 2; i++) {
    await machine.flip('database', i);
    await machine.expectKeys();
  }
  const [oldest, newer] = await listHealings(machine.disk, layout);
  let isFull = true;
  machine.disk.onOperation = (operation, path) => {
    if (operation === 'remove' && path === `${layout.database}.${oldest}.broken`) isFull = false;
    return isFull && operation === 'write' && path.includes('healed') ? 'no-space' : undefined;
  };
  await machine.flip('database', 2);
  await machine.expectKeys();
  const left = await listHealings(machine.disk, layout);
  assert.deepEqual([left.length, left[0]], [2, newer]);
});

test('a healing that lacks room gets the space of the reserve', async () => {
  const machine = await new Machine().write(30);
  await writeFileDurably(machine.disk, reservePath(layout), new Uint8Array(4096));
  let isFull = true;
  machine.disk.onOperation = (operation, path) => {
    if (operation === 'truncate' && path === reservePath(layout)) isFull = false;
    return isFull && operation === 'write' && path.includes('healed') ? 'no-space' : undefined;
  };
  await machine.flip('database', 2);
  await machine.expectHealing(/healed the database/);
});

test('a start restores a flipped bit if a healing lacks room', async () => {
  const machine = await new Machine().write(30);
  machine.disk.onOperation = (operation, path) =>
    operation === 'write' && path.includes('healed') ? 'no-space' : undefined;
  await machine.flip('database', 2, 1);
  await machine.expectKeys();
  assert.match(machine.lines.join('\n'), /trying to heal.*wrote it again/s);
});

test('a healing that lacks room keeps the damaged database if it is the only one', async () => {
  const machine = await new Machine().write(130);
  await machine.purgeFirstSegment();
  for (const ending of ['', '.checksums'])
    await machine.disk.rename(layout.database + ending, `${layout.database}.1.broken${ending}`);
  machine.disk.onOperation = (operation, path) =>
    operation === 'write' && path.includes('healed') ? 'no-space' : undefined;
  await machine.expectFailure(/no room for healing/);
  machine.disk.onOperation = undefined;
  await machine.expectKeys();
});

test('a running member fails at a damaged page instead of serving it, and heals at its next start', async () => {
  const machine = await new Machine().write(70);
  const member = await machine.start();
  await machine.flip('database', 30);
  await assert.rejects(read(member, 'k30'), { code: 'bbolt/corrupt' });
  await assert.rejects(machine.failure.promise, { code: 'member/needs-repair' });
  await member.stop();
  await machine.expectHealing(/rebuilt it from the log/);
});

test('the scrubber finds a damaged page that nobody reads', async () => {
  const machine = await new Machine().write(70);
  const member = await machine.start('--scrub-interval=20ms');
  await machine.flip('database', 30);
  await assert.rejects(machine.failure.promise, /does not match its checksum/);
  await member.stop();
});

test('the scrubber counts a block of the log that the device cannot read as damage', async () => {
  const machine = await new Machine().write(1);
  const member = await machine.start('--scrub-interval=20ms');
  const open = machine.disk.open.bind(machine.disk);
  machine.disk.open = async (path, options) => {
    const file = await open(path, options);
    if (path.endsWith('.wal')) file.readUncached = () => Promise.reject(new CodedError('io/EIO', 'input/output error'));
    return file;
  };
  await until(() => /found damage in the log.*saved snapshot to disk/s.test(machine.lines.join('\n')));
  await member.stop();
});

test('the scrubber lets a member survive damage in entries that only its memory has', async () => {
  const machine = await new Machine().write(1);
  const member = await machine.start('--scrub-interval=20ms', '--backend-batch-interval=1h', '--snapshot-count=1000');
  await put(member, 'k1', textOf(machine.keys++));
  await put(member, 'k2', textOf(machine.keys++));
  await machine.flip('log', 1);
  await until(() => /found damage in the log.*saved snapshot to disk/s.test(machine.lines.join('\n')));
  member.store.backend.abandon();
  await member.stop();
  await machine.expectHealing(/healed the log/);
});
