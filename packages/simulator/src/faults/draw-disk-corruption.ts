import { nextBelow, type Random } from '@quorate/base';
import { between, chance, pick } from '@quorate/simulated-io';
import type { Fault, Scenario } from '../scenario.ts';

/** The share of scenarios with a disk that corrupts data. */
const corruptionRate = 0.15;
const timesMax = 2;

/** Adds a disk that corrupts data to some scenarios with at least three members. */
export function withDiskCorruption(random: Random, scenario: Scenario, durationMs: number): Scenario {
  if (!chance(random, corruptionRate) || scenario.members < 3) return scenario;
  const faults: Fault[] = [];
  for (let left = 1 + nextBelow(random, timesMax); left > 0; left--) {
    const atMs = between(random, durationMs * 0.1, durationMs * 0.8);
    faults.push((chance(random, 0.5) ? drawDatabaseCorruption : drawMisdirection)(random, scenario, atMs));
  }
  return { ...scenario, faults: [...scenario.faults, ...faults].sort((a, b) => a.atMs - b.atMs) };
}

function drawDatabaseCorruption(random: Random, { members }: Scenario, atMs: number): Fault {
  const forMs = between(random, 500, 8_000);
  return {
    atMs,
    kind: 'corrupt-database',
    node: nextBelow(random, members),
    bits: pick(random, [1, 5, 50, 500]),
    forMs,
  };
}

const sectorBytes = 512;

function drawMisdirection(random: Random, { members }: Scenario, atMs: number): Fault {
  const sectors = pick(random, [1, 8, 8, 16, 64]) * (chance(random, 0.5) ? 1 : -1);
  return {
    atMs,
    kind: 'misdirect-write',
    node: nextBelow(random, members),
    byBytes: sectors * sectorBytes,
    pathSuffix: pick(random, ['.wal', '.wal', '/db', '/db', '.snap']),
    skip: pick(random, [0, 0, 1, 5]),
    ...(chance(random, 0.3) ? { into: pick(random, ['database', 'log'] as const) } : {}),
    crashMs: chance(random, 0.5) ? 0 : between(random, 0, 100),
    mode: pick(random, ['process', 'process', 'synced', 'torn'] as const),
    downMs: between(random, 20, 300),
    forMs: between(random, 500, 8_000),
  };
}
