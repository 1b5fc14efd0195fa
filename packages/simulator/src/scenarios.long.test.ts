import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { makeSimulationDeps } from './node/simulation-deps.ts';
import { runScenario } from './run.ts';
import { readScenarioFile } from './scenario-file.ts';

const folder = new URL('../scenarios/', import.meta.url);

// These scenarios once failed. `npm run sim:mutations -- --scenarios` checks that each still detects its bug.
for (const name of readdirSync(folder)) {
  test(`scenario ${name} runs without violation`, { timeout: 60_000 }, async () => {
    const { why, scenario } = readScenarioFile(readFileSync(new URL(name, folder), 'utf8'));
    assert.notEqual(why, '', 'the file has a reason');
    const { violations } = await runScenario(scenario, makeSimulationDeps());
    assert.deepEqual(violations, []);
  });
}
