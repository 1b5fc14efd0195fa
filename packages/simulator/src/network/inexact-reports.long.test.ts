import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { drawScenario } from '../faults/draw-scenario.ts';
import { makeSimulationDeps } from '../node/simulation-deps.ts';
import { runScenario } from '../run.ts';
import { InexactReports } from './inexact-reports.ts';

test('a silent peer stays active until its streams time out', () => {
  const clock = new ManualClock();
  const reports = new InexactReports(clock, new SeededRandom(1));
  assert.equal(reports.activeSince(2n, undefined), undefined);
  assert.equal(reports.activeSince(2n, 7), 7);
  clock.advance(4_999);
  assert.equal(reports.activeSince(2n, undefined), 7);
  clock.advance(1);
  assert.equal(reports.activeSince(2n, undefined), undefined);
});

test('inexact reports change a run, without a violation', async () => {
  const run = (inexact: boolean) => runScenario(drawScenario(3, { inexact, operations: 40 }), makeSimulationDeps());
  const [exact, inexact] = [await run(false), await run(true)];
  assert.deepEqual(inexact.violations, []);
  assert.notEqual(inexact.traceHash, exact.traceHash);
});
