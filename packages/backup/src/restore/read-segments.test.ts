import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import type { Transform } from '../coding.ts';
import type { SegmentFile } from '../format/names.ts';
import { encodeSegment, joinBlocks } from '../format/segment.ts';
import { SimulatedSetup } from '../testing/simulated-setup.ts';
import type { ReadDeps } from './contract.ts';
import { readSegments } from './read-segments.ts';

test('a restore reads at most 16 segments or 32 MiB ahead', async (t) => {
  const deps = await new SimulatedSetup(t).deps();
  for (const [bytes, expected] of [
    [1, 16],
    [2 ** 24, 2],
    [2 ** 24 - 1, 3],
    [2 ** 30, 1],
  ] as const) {
    const read = t.mock.fn(deps.store.read);
    const files = Array.from({ length: 20 }, (_, i) => ({ name: `missing-${i}`, bytes }) as SegmentFile);
    await assert.rejects(readSegments({ ...deps, store: { ...deps.store, read } }, files).next(), /missing-0/);
    await setImmediate();
    assert.equal(read.mock.callCount(), expected, `${bytes}`);
  }
});

test('a restore reports the size of the segments that it has read', async (t) => {
  const setup = new SimulatedSetup(t);
  const job = await setup.run();
  await setup.write('a=2', 'a=3');
  await setup.stop(job);
  const files = (await setup.timelines())[0]?.segments.slice(0, 2) ?? [];
  const [first = 0, second = 0] = files.map(({ bytes }) => bytes);
  const steps: unknown[] = [];
  const deps = { ...(await setup.deps()), onProgress: (...progress: unknown[]) => void steps.push(progress) };
  for await (const { file } of readSegments(deps, files)) steps.push(file);
  const total = first + second;
  assert.deepEqual(steps, [files[0], ['changes', first, total], files[1], ['changes', total, total]]);
});

/** Stores a segment whose blocks have one byte each. */
function store({ files }: SimulatedSetup, name: string, blocks: readonly number[], keys = '', bytes = 1): SegmentFile {
  const header = { name, keys, sumBefore: 0, end: { revision: 1, sum: 0, raftTerm: 1 } };
  files.set(name, encodeSegment(header, joinBlocks(blocks.map((byte) => Uint8Array.of(byte)))));
  return { name, bytes } as SegmentFile;
}

async function blocksOf(deps: ReadDeps, files: readonly SegmentFile[]): Promise<number[][]> {
  const found: number[][] = [];
  for await (const { blocks } of readSegments(deps, files))
    found.push((await Array.fromAsync(blocks)).flatMap((block) => [...block]));
  return found;
}

test('a restore gets each block of each segment in order, also beyond the limits of reading ahead', async (t) => {
  const setup = new SimulatedSetup(t);
  const contents = Array.from({ length: 20 }, (_, i) => [i, 101, 102].slice(0, i % 4));
  for (const bytes of [1, 2 ** 25]) {
    const files = contents.map((blocks, i) => store(setup, `${i}`, blocks, '', bytes));
    assert.deepEqual(await blocksOf(await setup.deps(), files), contents);
  }
});

test('a restore decrypts only the segments whose header names keys, and decompresses each block', async (t) => {
  const setup = new SimulatedSetup(t);
  const deps = await setup.deps();
  const decrypt = (name: string): Transform =>
    async function* () {
      yield joinBlocks([Uint8Array.of(name.length)]);
    };
  const decoding = {
    ...deps.decoding,
    decrypt,
    decompress: async (block: Uint8Array) => block.map((byte) => 10 * byte),
  };
  const files = [store(setup, 'plain', [1]), store(setup, 'secret', [1], 'key')];
  assert.deepEqual(await blocksOf({ ...deps, decoding }, files), [[10], [60]]);
});

test('a restore reports the first bad segment or block, and ignores the failures of what it has read ahead', async (t) => {
  const setup = new SimulatedSetup(t);
  const deps = await setup.deps();
  const [good, flipped, removed] = [
    store(setup, 'good', [1, 2]),
    store(setup, 'flipped', [1]),
    store(setup, 'removed', [1]),
  ];
  setup.files.set('flipped', (setup.files.get('flipped') as Uint8Array).with(-5, 9));
  setup.files.delete('removed');
  await assert.rejects(blocksOf(deps, [good, flipped, removed]), { code: 'backup/damaged', data: 'flipped' });
  await assert.rejects(blocksOf(deps, [good, removed, flipped]), { code: 'backup/damaged', data: 'removed' });
  const decompress = (block: Uint8Array) => Promise.reject(new Error(`block ${block}`));
  await assert.rejects(blocksOf({ ...deps, decoding: { ...deps.decoding, decompress } }, [good]), /block 1/);
  // An unhandled rejection fails the test in this turn.
  await setImmediate();
});
