import { nextBelow, type Random } from '@quorate/base';
import { between, chance, pick, sourceOf } from '@quorate/simulated-io';
import { type Fault, type LeaderChange, quotaFlag, type RestorePlan, type Scenario } from '../scenario.ts';

/** The share of runs in which an administrator saves snapshots. */
const saveRate = 0.08;
/** The shares of these runs, and of all others, that restore a cluster at the end. */
const restoreAfterSaveRate = 0.6;
const restoreRate = 0.05;
/** The share of runs that end with a lease soak. */
const leaseSoakRate = 0.04;
/** The share of saved snapshots with a simultaneous fault or maintenance operation. */
const disturbanceRate = 0.5;

/**
 * Adds the work of administrators to some scenarios. It has random sources of its own, so that the other scenarios do
 * not change.
 */
export function withAdministration(scenario: Scenario, durationMs: number): Scenario {
  const random = sourceOf(scenario.seed, 'administration');
  const isSaving = chance(random, saveRate);
  const saves = isSaving ? drawSaves(random, scenario, durationMs) : [];
  const isRestoring = chance(random, isSaving ? restoreAfterSaveRate : restoreRate);
  return withLeaseSoak({
    ...(saves.length > 0 ? withFaults(scenario, saves) : scenario),
    ...(isRestoring ? { restore: drawRestore(random) } : {}),
  });
}

function hasFlag({ flags }: Scenario, name: string): boolean {
  return flags.some((own) => own.some((flag) => flag.startsWith(`--${name}=`)));
}

function withLeaseSoak(scenario: Scenario): Scenario {
  const random = sourceOf(scenario.seed, 'lease soak');
  // A cluster that is full grants no leases.
  if (!chance(random, leaseSoakRate) || hasFlag(scenario, quotaFlag)) return scenario;
  const hasCheckpoints = chance(random, 0.75);
  const ttlSeconds = pick(random, [1_000, 1_500]);
  const changes: LeaderChange[] = [
    between(random, 320, 700),
    between(random, ttlSeconds * 0.85, ttlSeconds * 0.98),
  ].map((atSeconds) => ({ atMs: atSeconds * 1_000, how: pick(random, ['move', 'pause', 'crash-all'] as const) }));
  // The renewal comes shortly after a checkpoint, so that the next leader knows the checkpoint and not the renewal.
  const renewedMs = [between(random, 305_000, 400_000)];
  const leases = [
    { ttlSeconds, renewedMs: [] },
    { ttlSeconds, renewedMs },
  ];
  return { ...scenario, leaseSoak: { hasCheckpoints, leases, changes } };
}

function drawRestore(random: Random): RestorePlan {
  const plan = { members: pick(random, [1, 3, 3]), bumpRevision: pick(random, [0, 0, 1, 1_000_000]) };
  if (!chance(random, disturbanceRate)) return plan;
  const mode = pick(random, ['process', 'synced', 'torn', 'torn'] as const);
  return { ...plan, crash: { node: nextBelow(random, plan.members), operations: nextBelow(random, 80), mode } };
}

function withFaults(scenario: Scenario, faults: readonly Fault[]): Scenario {
  return { ...scenario, faults: [...scenario.faults, ...faults].sort((a, b) => a.atMs - b.atMs) };
}

/**
 * Draws snapshots at random times, and what may disturb them: the member crashes, defragments its database, or compacts
 * old revisions.
 */
function drawSaves(random: Random, { members }: Scenario, durationMs: number): Fault[] {
  const faults: Fault[] = [];
  for (let left = 1 + nextBelow(random, 4); left > 0; left--) {
    const atMs = between(random, 0, durationMs);
    const node = nextBelow(random, members);
    faults.push({ atMs, kind: 'save-snapshot', node, pauseMs: pick(random, [0, 0, 50, 500]) });
    if (chance(random, disturbanceRate)) faults.push(drawDisturbance(random, node, atMs + between(random, 0, 30)));
  }
  return faults;
}

function drawDisturbance(random: Random, node: number, atMs: number): Fault {
  switch (nextBelow(random, 4)) {
    case 0:
      return { atMs, kind: 'defragment', node };
    case 1:
      return { atMs, kind: 'compact', node, revisionsBack: nextBelow(random, 5) };
    case 2:
      return { atMs, kind: 'disk-slow', node, times: 50, forMs: 500 };
    default:
      return { atMs, kind: 'crash', node, mode: pick(random, ['process', 'torn'] as const), downMs: 100 };
  }
}
