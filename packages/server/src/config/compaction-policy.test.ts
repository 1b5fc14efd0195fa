import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseCompactionPolicy } from './compaction-policy.ts';

test('a periodic retention may have days and weeks, and a number of revisions may not', () => {
  for (const text of ['7d', '1w', '6d24h', '168h', '168'])
    assert.deepEqual(parseCompactionPolicy('periodic', text), { mode: 'periodic', retentionMs: 604_800_000 }, text);
  for (const [mode, text] of [
    ['revision', '7d'],
    ['periodic', '-7d'],
    ['periodic', '1M'],
  ] as const)
    assert.ok('problem' in (parseCompactionPolicy(mode, text) ?? {}), text);
});
