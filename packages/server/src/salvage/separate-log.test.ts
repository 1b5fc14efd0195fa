import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copyTree, Machine } from '../testing/machine.ts';

async function withKey(...flags: readonly string[]): Promise<Machine> {
  const machine = new Machine('--continue-after-damage', ...flags);
  await machine.run((client) => client.put([['key', 'value']]));
  return machine;
}

test('a start salvages the database after the loss of a log on the same volume', async () => {
  const machine = await withKey();
  await machine.disk.removeAll('/data/member/wal');
  assert.deepEqual((await machine.read()).values, { key: 'value' });
});

test('a start changes nothing while the volume of the log is not mounted', async () => {
  const volume = '/log';
  const machine = await withKey('--wal-dir=/log');
  const { values, revision } = await machine.read();
  await copyTree(machine.disk, machine.disk, volume, '/unmounted');
  await machine.disk.removeAll(volume);
  await machine.disk.makeDirectory(volume);
  await assert.rejects(machine.read());
  await machine.disk.removeAll(volume);
  await copyTree(machine.disk, machine.disk, '/unmounted', volume);
  const after = await machine.read();
  assert.deepEqual([after.values, after.revision], [values, revision]);
});
