import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeSimulationDeps } from '../node/simulation-deps.ts';
import { runScenario } from '../run.ts';
import type { Fault, Scenario } from '../scenario.ts';
import { drawScenario } from './draw-scenario.ts';

/** A run of three members with only these faults, and the same flags for all members. */
function onlyFaults(seed: number, faults: readonly Fault[], flags: readonly string[]): Scenario {
  const three = (_: unknown, i: number) => i < 3;
  const { leaseSoak, restore, ...drawn } = drawScenario(seed, { operations: 150 });
  return {
    ...drawn,
    members: 3,
    hasUsers: false,
    waitsForLeader: true,
    faults,
    thinkMs: 20,
    clients: 4,
    network: { latencyMs: 0.5, jitterMs: 0.5, loss: 0, duplication: 0, reorders: false },
    disks: Array.from({ length: 3 }, () => ({ syncMs: 1, otherMs: 0.05 })),
    clockRates: [1, 1, 1],
    walSegmentBytes: [...drawn.walSegmentBytes, 65_536, 65_536].filter(three),
    compactEveryEntries: [...drawn.compactEveryEntries, 1_000, 1_000].filter(three),
    flags: Array.from({ length: 3 }, () => flags),
  };
}

async function traceOf(scenario: Scenario): Promise<string[]> {
  const lines: string[] = [];
  const { violations } = await runScenario(
    scenario,
    makeSimulationDeps((line) => lines.push(line)),
  );
  assert.deepEqual(violations, [], `seed ${scenario.seed}`);
  return lines;
}

const count = (lines: readonly string[], what: RegExp) => lines.filter((line) => what.test(line)).length;

test('another seed corrupts other bytes', async () => {
  const places = new Set<string>();
  for (let seed = 1; seed <= 3; seed++) {
    const lines = await traceOf(onlyFaults(seed, [{ atMs: 300, kind: 'corrupt-file', node: 1, bits: 1 }], []));
    for (const line of lines)
      if (line.includes('corrupt byte in')) places.add(line.slice(line.indexOf('corrupt byte in')));
  }
  assert.equal(places.size, 3);
});

test('a corruption check finds a corrupted database; its node serves no clients meanwhile and is replaced', async () => {
  const corruption: Fault = { atMs: 500, kind: 'corrupt-database', node: 1, bits: 8, forMs: 6_000 };
  const found = { rejected: 0, alarms: 0 };
  for (let seed = 1; seed <= 8; seed++) {
    const isInitial = seed > 6;
    const flags = ['--corrupt-check-time=500ms', `--feature-gates=InitialCorruptCheck=${isInitial}`];
    const lines = await traceOf(onlyFaults(seed, [corruption], flags));
    found.rejected += count(lines, /m1 (down, fatal|warn: found damaged files)/);
    found.alarms += count(lines, /admin corrupt: /);
    const from = lines.findIndex((line) => line.includes('m1 is suspect'));
    const to = lines.findIndex((line) => line.includes('m1 wipe'));
    assert.ok(from > 0 && to > from, `seed ${seed}: it is replaced`);
    // Responses that were already sent still arrive.
    const meanwhile = lines.slice(from, to).filter((line) => / c\d \d+ \w+ at m1: ok/.test(line));
    assert.ok(meanwhile.length <= 4, `seed ${seed}: it has served ${meanwhile.length} clients`);
  }
  assert.ok(found.rejected > 0, 'no member found the damage at its start');
  assert.ok(found.alarms > 0, 'no alarm was activated');
});

test('a suspect node that is to be replaced does not prevent another from starting with a hash comparison', async () => {
  const faults: Fault[] = [
    { atMs: 500, kind: 'corrupt-database', node: 2, bits: 12, forMs: 6_000 },
    { atMs: 900, kind: 'crash', node: 1, mode: 'synced', downMs: 300 },
    { atMs: 1_000, kind: 'replace', node: 2, asLearner: false, restartsRemoved: false },
  ];
  // With these seeds the corruption affects keys or values, not the page structure.
  for (const seed of [17, 18, 41]) {
    const lines = await traceOf(onlyFaults(seed, faults, ['--feature-gates=InitialCorruptCheck=true']));
    assert.equal(count(lines, /m2 wipe/), 1, `seed ${seed}`);
  }
});

test('a misdirected write is detected when the file is read again, or has no effect', async () => {
  const detected = { log: 0, database: 0 };
  // With these seeds the member writes after the fault has begun.
  for (let seed = 5; seed <= 10; seed++) {
    const pathSuffix = seed % 2 === 0 ? '.wal' : '/db';
    const misdirected: Fault = {
      atMs: 600,
      kind: 'misdirect-write',
      node: 1,
      pathSuffix,
      skip: 0,
      byBytes: seed % 2 === 0 ? -512 : 4096,
      crashMs: 10,
      mode: 'process',
      downMs: 50,
      forMs: 3_000,
    };
    const lines = await traceOf(onlyFaults(seed, [misdirected], ['--backend-batch-interval=1ms']));
    assert.equal(count(lines, /m1 disk: misdirect/), 1);
    detected.log += count(lines, /m1 warn: found damaged files.*"log"/);
    detected.database += count(lines, /m1 (warn: found damaged files.*"database"|down, fatal: .*database is damaged)/);
    assert.equal(count(lines, /m1 wipe/), 1, `seed ${seed}: it is replaced`);
  }
  assert.ok(detected.log > 0, 'no damaged log was found');
  assert.ok(detected.database > 0, 'no damaged database was found');
});
