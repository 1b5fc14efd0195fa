import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextBelow, SeededRandom } from '@quorate/base';
import { markBytes, recordOverheadBytes, SupersededRecords } from './superseded-records.ts';

/** Lists each record with the first revision whose compaction frees it. */
class NaiveRecords {
  private readonly records: { readonly bytes: number; freedAt: number }[] = [];
  private readonly current = new Map<number, { freedAt: number }>();

  isLive(id: number): boolean {
    return this.current.has(id);
  }

  count(id: number, main: number, isTombstone: boolean, length: number): void {
    const previous = this.current.get(id);
    if (previous !== undefined) previous.freedAt = main;
    const record = { bytes: recordOverheadBytes + length, freedAt: isTombstone ? main + 1 : Number.POSITIVE_INFINITY };
    this.records.push(record);
    if (isTombstone) this.current.delete(id);
    else this.current.set(id, record);
  }

  freedBytes(revision: number): number {
    return this.records.reduce((sum, { bytes, freedAt }) => sum + (freedAt <= revision ? bytes : 0), 0);
  }
}

function runRandomly(seed: number): void {
  const random = new SeededRandom(seed);
  const below = (bound: number) => nextBelow(random, bound);
  const [superseded, naive] = [new SupersededRecords(), new NaiveRecords()];
  const lengthMax = [100, 5_000, 50_000][seed % 3] as number;
  let compacted = 0;
  for (let main = 2; main < 400; main++) {
    for (let changes = 1 + below(3); changes > 0; changes--) {
      const id = 1 + 1_000 * below(20);
      const change = [id, main, naive.isLive(id) && below(4) === 0, below(lengthMax)] as const;
      superseded.count(...change);
      naive.count(...change);
    }
    const totalBytes = naive.freedBytes(main);
    assert.equal(superseded.totalBytes, totalBytes);
    const bytesMax = below(superseded.bytes + 1);
    const revision = superseded.revisionLeaving(bytesMax);
    assert.equal(revision === undefined, superseded.bytes === bytesMax);
    if (revision !== undefined) {
      assert.ok(revision > compacted && revision <= main);
      assert.ok(totalBytes - naive.freedBytes(revision) <= bytesMax, 'the revision frees enough');
      assert.ok(totalBytes - naive.freedBytes(revision - 1) > bytesMax - markBytes, 'no earlier mark frees enough');
    }
    if (below(40) > 0) continue;
    compacted = below(3) === 0 ? main : compacted + 1 + below(main - compacted);
    superseded.compact(compacted);
    const missing = naive.freedBytes(compacted) - superseded.compactedBytes;
    assert.ok(missing >= 0 && missing < (compacted === main ? 1 : markBytes), `${missing} bytes are missing`);
  }
}

test('the count of superseded bytes agrees with a list of all records under random changes and compactions', () => {
  const { QUORATE_SEED } = process.env;
  for (const seed of QUORATE_SEED === undefined ? [1, 2, 3, 4, 5, 6] : [Number(QUORATE_SEED)])
    assert.doesNotThrow(() => runRandomly(seed), `replay with QUORATE_SEED=${seed}`);
});
