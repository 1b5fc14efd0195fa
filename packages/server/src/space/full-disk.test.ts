import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred, type DiskOperation, SeededRandom } from '@quorate/base';
import { put, read } from '../testing/local-cluster.ts';
import { Machine } from '../testing/machine.ts';

const long = 'v'.repeat(10_000);

test('a member keeps all writes if every change of its files first finds no space', async () => {
  const machine = new Machine('--snapshot-count=3');
  const changes: readonly DiskOperation[] = ['write', 'truncate', 'rename'];
  const failing = new Set<string>();
  machine.disk.onOperation = (operation, path) => {
    const change = `${operation} ${path}`;
    if (!changes.includes(operation) || failing.delete(change)) return undefined;
    failing.add(change);
    return 'no-more-blocks';
  };
  const pairs = Array.from({ length: 12 }, (_, i) => [`key${i}`, `${i}${long}`] as const);
  await machine.run((client) => client.put(pairs));
  machine.disk.crash(new SeededRandom(1), 'torn');
  assert.deepEqual((await machine.read()).values, Object.fromEntries(pairs));
  assert.ok((await machine.disk.list('/data/member/wal')).length > 2, 'the log has several segments');
});

test('a single member serves reads on a full disk, stops without a failure, and starts without room for a copy', async () => {
  const machine = new Machine();
  const member = await machine.open();
  await member.start();
  await put(member, 'key', 'acknowledged');
  const isFull = new Deferred();
  machine.disk.onOperation = (operation, path) => {
    if (operation !== 'write') return undefined;
    if (path.endsWith('.wal')) isFull.resolve();
    return 'no-more-blocks';
  };
  const refused = assert.rejects(put(member, 'key', long));
  await isFull.promise;
  assert.equal(await read(member, 'key'), 'acknowledged');
  await member.stop();
  await refused;
  machine.disk.onOperation = (operation, path) =>
    operation === 'write' && path.endsWith('.broken') ? 'no-space' : undefined;
  assert.deepEqual((await machine.read()).values, { key: 'acknowledged' });
  assert.ok(machine.warnings.some((text) => text.includes('no room for a copy of the segment')));
  assert.equal((await machine.disk.readFile(`${await machine.logPath()}.broken`)).length, 0);
});
