import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@quorate/base';
import { SimulatedDisk } from './simulated-disk.ts';

function makeDisk(deps: Partial<ConstructorParameters<typeof SimulatedDisk>[0]>): SimulatedDisk {
  const usual = { random: new SeededRandom(1), nowMs: () => 0, isUp: () => true, onCrash() {}, onFault() {} };
  return new SimulatedDisk({ ...usual, after: (_, callback) => callback(), ...deps }, { syncMs: 1, otherMs: 1 });
}

test('a planned crash counts all operations from the first one on a file with the given path ending', async () => {
  const crashes: string[] = [];
  const disk = makeDisk({ onCrash: (operation, path) => void crashes.push(`${operation} ${path}`) });
  disk.plannedFaults.push({ operation: 'any', skip: 2, pathSuffix: '.wal', fault: 'crash' });
  const create = (path: string) => disk.disk.open(path, { write: true, create: true });
  for (const path of ['/a', '/b', '/c']) await create(path);
  await create('/1.wal');
  const file = await create('/d');
  assert.deepEqual(crashes, []);
  await assert.rejects(file.write([new Uint8Array(1)], 0));
  assert.deepEqual(crashes, ['write /d']);
});

test('a disk that is slow for one path ending keeps its speed for other files', async () => {
  let tookMs = 0;
  const disk = makeDisk({
    random: { nextUint32: () => 0x8000_0000 },
    after: (delayMs, callback) => {
      tookMs = delayMs;
      callback();
    },
  });
  const timeOf = async (path: string) => {
    await disk.disk.open(path, { write: true, create: true });
    return tookMs;
  };
  const usualMs = await timeOf('/a.wal');
  disk.slowdown = 50;
  disk.slowPathSuffix = '.wal';
  assert.equal(await timeOf('/db'), usualMs);
  assert.equal(await timeOf('/b.wal'), 50 * usualMs);
});
