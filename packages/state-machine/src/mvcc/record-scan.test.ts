import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32c, Slice } from '@quorate/base';
import type { RevisionPair } from '@quorate/storage';
import type { LongWork } from './long-work.ts';
import { RecordDigests } from './record-digests.ts';
import { RecordScan } from './record-scan.ts';
import { createStore, keyAt, numberedKeys } from './testing/test-store.ts';

/** Returns work that adds `|` to the log for each slice, and is cancelled when the log has this length. */
function workOf(log: string[], isOver: boolean, lengthMax = Number.POSITIVE_INFINITY): LongWork {
  const run: LongWork['slices']['run'] = async (step) => {
    log.push('|');
    return step(new Slice({ nowMs: () => 0 }, isOver ? 0 : 1));
  };
  return { slices: { run }, isCancelled: () => log.length >= lengthMax };
}

/** Scans the revisions 3 and 4 of four revisions. Each has three records, and two records count as 64 KiB. */
async function scan(isOver: boolean, loadedEnds?: RevisionPair[], lengthMax?: number): Promise<string> {
  const { backend } = createStore();
  for (let i = 0; i < 12; i++) backend.putRevision(2 + Math.floor(i / 3), i % 3, false, new Uint8Array(31 * 1024));
  const log: string[] = [];
  const prefetch = async ([start]: readonly RevisionPair[], isScan: boolean) => {
    log.push(`load(${start},${isScan})`);
    return loadedEnds?.shift();
  };
  Object.assign(backend, { isCold: loadedEnds !== undefined, prefetch });
  const receiver = { add: (main: number, sub: number) => log.push(`${main}_${sub}`) };
  await new RecordScan(backend, receiver).run(3, 5, workOf(log, isOver, lengthMax));
  return log.join(' ');
}

test('a scan visits each record of its revisions once, and checks its slice after each 64 KiB', async () => {
  assert.equal(await scan(false), '| 3_0 3_1 3_2 4_0 4_1 4_2');
  assert.equal(await scan(true), '| 3_0 3_1 | 3_2 4_0 | 4_1 4_2');
});

test('a cancelled scan visits no further record', async () => {
  assert.equal(await scan(true, undefined, 3), '| 3_0 3_1');
  assert.equal(await scan(true, undefined, 4), '| 3_0 3_1 |');
});

test('a scan of a cold file loads each record before it visits the record', async () => {
  const expected = 'load(3,0,true) | 3_0 3_1 load(3,2,true) | 3_2 4_0 load(4,1,true) | 4_1 4_2';
  assert.equal(
    await scan(false, [
      [3, 2],
      [4, 1],
    ]),
    expected,
  );
});

/** Moves the digests of 300 records, of which the next compaction drops those of the keys 1, 2 and 299. */
async function move(isCold: boolean, isOver: boolean, lengthMax?: number) {
  const { backend, store, write } = createStore();
  write(numberedKeys(300));
  write({ [keyAt(1)]: 'new', [keyAt(2)]: null, [keyAt(299)]: 'new' });
  write({ [keyAt(3)]: 'after the compaction' });
  const log: string[] = [];
  const prefetch = async (revisions: readonly RevisionPair[]) => void log.push(`load(${revisions.join(' ')})`);
  Object.assign(backend, {
    isCold,
    prefetch,
    checkRevision: (main: number, sub: number) => log.push(`${main}_${sub}`),
  });
  const [digests, next] = [new RecordDigests(2), new RecordDigests(3)];
  let expected = 7;
  for (let sub = 0; sub < 300; sub++) {
    const record = store.record(2, sub);
    digests.add(2, sub, sub + 1, crc32c(0, record), record.length);
    if (![1, 2, 299].includes(sub)) expected = crc32c(expected, record);
  }
  const crc = await digests.moveTo(next, store, 7, workOf(log, isOver, lengthMax));
  if (lengthMax === undefined) {
    assert.equal(crc, expected);
    assert.equal(await next.moveTo(new RecordDigests(3), store, 7, workOf([], false)), expected);
  }
  return log.join(' ');
}

test('digests continue the hash with the kept records, and check the pages of the dropped records', async () => {
  assert.equal(await move(false, false), '| 2_2 2_1 2_299');
  assert.equal(await move(false, true), '| | 2_2 | 2_1 | | 2_299');
  assert.equal(await move(true, false), '| load(2,1 2,2) | 2_2 2_1 load(2,299) | 2_299');
});

test('cancelled digests check no further page', async () => {
  assert.equal(await move(false, true, 3), '| | 2_2');
  assert.equal(await move(false, true, 4), '| | 2_2 |');
});
