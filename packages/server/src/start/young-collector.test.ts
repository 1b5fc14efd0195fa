import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { ManualClock } from '@quorate/base/testing';
import { YoungCollector } from './young-collector.ts';

const mebibyte = 1024 * 1024;

/** Allocates at this rate for ten seconds in a young generation whose two halves may grow to 16 MiB each. */
function allocate(mebibytesPerSecond: number): { readonly collections: number; readonly residentMiB: number } {
  const clock = new ManualClock();
  const size = { usedBytes: 0, residentBytes: 0 };
  let collections = 0;
  const collect = (): void => {
    collections++;
    size.usedBytes = 0;
  };
  const collector = new YoungCollector(clock, { size: () => size, collect });
  for (let step = 0; step < 1000; step++) {
    size.usedBytes += (mebibytesPerSecond * mebibyte) / 100;
    size.residentBytes = Math.max(size.residentBytes, 2 * size.usedBytes);
    if (size.usedBytes >= 16 * mebibyte) size.usedBytes = 0;
    clock.advance(10);
  }
  collector.close();
  return { collections, residentMiB: size.residentBytes / mebibyte };
}

test('a light load leaves the young generation small, with about one collection a second', () => {
  const { collections, residentMiB } = allocate(6);
  assert.ok(collections <= 12 && residentMiB <= 14, `${collections} collections, ${residentMiB} MiB`);
});

test('neither a heavy load nor an idle member gets early collections', () => {
  assert.deepEqual([allocate(100).collections, allocate(0.1).collections], [0, 0]);
});

test('V8 reports the size of its young generation, and a collection empties it', async () => {
  const program = `
    const { youngGenerationOfV8 } = await import(${JSON.stringify(new URL('./young-collector.ts', import.meta.url).href)});
    const young = youngGenerationOfV8();
    while (young.size().usedBytes < ${2 * mebibyte}) globalThis.garbage = new Array(100).fill(0);
    young.collect();
    const { usedBytes, residentBytes } = young.size();
    console.log(usedBytes < ${mebibyte} && residentBytes >= ${2 * mebibyte});`;
  const options = ['--expose-gc', '--min-semi-space-size=8', '--input-type=module'];
  const { stdout } = await promisify(execFile)(process.execPath, [...options, '-e', program]);
  assert.match(stdout, /true/);
});
