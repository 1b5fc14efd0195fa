import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk, nextBelow, noMetrics, SeededRandom, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import type { Entry, WalDeps } from './types.ts';
import { Wal } from './wal.ts';

const options = { directory: '/wal', segmentBytes: 100_000 };
const summary = ({ index, term, data }: Entry) => `${index}/${term}/${data.length}/${data[0]}`;

test('a read window skips only entries that are committed and applied, and returns the others unchanged', async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new SeededRandom(seed);
    const deps: WalDeps = { disk: new MemoryDisk(), clock: new NodeClock(), logger: silentLogger, metrics: noMetrics };
    const wal = await Wal.create(deps, options, new Uint8Array(9));
    const log: Entry[] = [];
    let commit = 0;
    for (let term = 1; term <= 200; term++) {
      // Each leader replaces some entries that are not committed.
      log.length -= nextBelow(random, log.length - commit + 1);
      const data = new Uint8Array(1000).fill(term);
      const entries = [1, 2, 3, 4].map((offset): Entry => ({ term, index: log.length + offset, type: 0, data }));
      log.push(...entries);
      commit += nextBelow(random, log.length - commit + 1);
      wal.append({ term, vote: 1n, commit }, entries);
    }
    await wal.close();
    const appliedIndex = log.length - nextBelow(random, 50);
    const keeps = ({ index }: Entry) => index % 10 === 0;
    const bytesMax = 1 + nextBelow(random, 20_000);
    const opened = await Wal.open(deps, { ...options, readWindow: { bytesMax, appliedIndex, keeps } });
    await opened.wal.close();
    const { entries, skipped } = opened.content;
    const index = skipped?.last.index ?? 0;
    assert.ok(entries.length < 80 && index <= Math.min(commit, appliedIndex), `seed ${seed}: skipped ${index}`);
    assert.equal(skipped?.last.term, log[index - 1]?.term, `seed ${seed}`);
    assert.deepEqual(entries.map(summary), log.slice(index).map(summary), `seed ${seed}`);
    assert.deepEqual(skipped?.kept.map(summary), log.slice(0, index).filter(keeps).map(summary), `seed ${seed}`);
  }
});
