import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codes, examine, withThird } from '../testing/examples.ts';

test('a key index that approaches its share of the memory limit is a warning, and then critical', () => {
  const codesAt = (indexBytes: number, indexLimitBytes = 100e6) =>
    codes(examine(withThird({ indexBytes, indexLimitBytes, memoryLimitBytes: 256e6 })));
  assert.deepEqual([codesAt(49e6), codesAt(5e9, 0)], [[], []]);
  assert.deepEqual([codesAt(50e6), codesAt(96e6)], [['warning memory-near 3'], ['critical memory-near 3']]);
});

test('the first step is a compaction, unless the autopilot compacts', () => {
  const firstStep = (compacts: boolean) => {
    const { findings } = examine(
      withThird({ indexBytes: 96, indexLimitBytes: 100, compactRevision: 1, autopilot: { compacts } }),
    );
    return JSON.stringify(findings.find(({ code }) => code === 'memory-near')?.steps[0]);
  };
  assert.match(firstStep(false), /compaction --physical \d+/);
  assert.match(firstStep(true), /higher memory limit/);
});

test('after a container has got more memory, the advice is a restart', () => {
  const stepsAt = (nextMemoryLimitBytes: number) => {
    const metrics = { indexBytes: 96, indexLimitBytes: 100, memoryLimitBytes: 200, nextMemoryLimitBytes };
    return JSON.stringify(examine(withThird(metrics)).findings.find(({ code }) => code === 'memory-near')?.steps);
  };
  for (const bytes of [400, 0]) assert.match(stepsAt(bytes), /uses the raised memory limit/);
  for (const bytes of [200, 100]) assert.match(stepsAt(bytes), /with a higher memory limit/);
});
