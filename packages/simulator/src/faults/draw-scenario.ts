import { type CrashMode, nextBelow, type Random } from '@quorate/base';
import type { CutKind } from '@quorate/simulated-io';
import { between, chance, exponential, pick, sourceOf } from '@quorate/simulated-io';
import { withAllRequests } from '../all-requests/draw-all-requests.ts';
import { withLimits } from '../limits/draw-limits.ts';
import type { Fault, Scenario } from '../scenario.ts';
import { drawSlowScenario } from '../slow-members/draw-slow-scenario.ts';
import { withAdministration } from './draw-administration.ts';
import { withDiskCorruption } from './draw-disk-corruption.ts';
import { withFaultScript } from './draw-fault-script.ts';
import { withLeaderScripts } from './draw-leader-script.ts';
import { withRaceScript } from './draw-race-script.ts';
import { withSnapshotScript } from './draw-snapshot-script.ts';
import { withWipes } from './draw-wipes.ts';
import { type ScriptName, withOnlyScript } from './named-scripts.ts';
import { withQuota } from './quota.ts';

export interface ScenarioLimits {
  readonly operations: number;
  /** Draws scenarios of at least three members that have this script instead of other faults. */
  readonly script?: ScriptName | undefined;
  /** Draws the short scenarios for slow and dead members. They ignore the other limits. */
  readonly slow?: boolean;
  /** Adds write limits and a small window of proposals to the scenario of the seed. */
  readonly limits?: boolean;
  /** Makes the reports of the peer network inexact in the scenario of the seed. */
  readonly inexact?: boolean;
  /** Chooses whether clients send all kinds of requests or the basic ones. By default the seed chooses. */
  readonly requests?: 'all' | 'basic' | undefined;
}

/** The number of heartbeat intervals in an election timeout. */
const electionHeartbeats = 10;
/** The share of scenarios with crashes after a sent message. */
const sendCrashRate = 0.15;
/** The share of scenarios with a proxy that refuses connections to the leader. */
const refusalRate = 0.15;
/** The share of disks with the rules of Windows. */
const windowsRate = 0.25;
/** The share of scenarios with all kinds of requests. */
const allRequestsRate = 0.5;
/** The defaults of {@link ScenarioLimits}. */
const defaults: ScenarioLimits = { operations: 400 };

/** Draws a complete scenario from a seed. */
export function drawScenario(seed: number, options: Partial<ScenarioLimits> = {}): Scenario {
  if (options.inexact === true)
    return { ...drawScenario(seed, { ...options, inexact: false }), hasInexactReports: true };
  if (options.limits === true) return withLimits(drawScenario(seed, { ...options, limits: false }));
  const { operations, script, slow, requests } = { ...defaults, ...options };
  if (slow === true) return drawSlowScenario(seed);
  if (requests === 'all' || (requests === undefined && chance(sourceOf(seed, 'all requests'), allRequestsRate)))
    return withAllRequests(drawScenario(seed, { ...options, requests: 'basic' }));
  const random = sourceOf(seed, 'scenario');
  const members = Math.max(script === undefined ? 1 : 3, pick(random, [1, 3, 3, 3, 3, 5]));
  const clients = 2 + nextBelow(random, 6);
  const thinkMs = pick(random, [5, 20, 60]);
  const durationMs = 2_000 + (operations / clients) * (thinkMs + 15);
  const hasUsers = chance(random, 0.25);
  const heartbeatMs = pick(random, [20, 50, 100]);
  const shared = drawSharedFlags(random, heartbeatMs);
  const scenario: Scenario = {
    seed,
    members,
    clients,
    operations,
    thinkMs,
    waitsForLeader: hasUsers || chance(random, 0.8),
    hasUsers,
    hasAllRequests: false,
    writeProfile: 'default',
    shortTimeouts: false,
    watchers: 1 + nextBelow(random, 4),
    leaseClients: nextBelow(random, 3),
    mirrors: nextBelow(random, 3),
    lockClients: pick(random, [0, 0, 2, 4]),
    applications: pick(sourceOf(seed, 'applications'), [0, 1, 3]),
    network: drawNetwork(random),
    disks: Array.from({ length: members }, () => ({
      syncMs: pick(random, [0.2, 1, 1, 8]),
      otherMs: pick(random, [0.02, 0.05, 0.5]),
    })),
    walSegmentBytes: Array.from({ length: members }, () => pick(random, [16_384, 65_536, 1_000_000])),
    compactEveryEntries: Array.from({ length: members }, () => pick(random, [5, 20, 1_000])),
    watchLimits: Array.from({ length: members }, () => ({})),
    clockRates: Array.from({ length: members }, () => (chance(random, 0.3) ? between(random, 0.98, 1.02) : 1)),
    flags: Array.from({ length: members }, () => [...shared, ...drawOwnFlags(random)]),
    faults: drawFaults(random, members, durationMs, hasUsers),
  };
  if (script !== undefined) return withOnlyScript(scenario, script);
  const sendCrashes = drawSendCrashes(sourceOf(seed, 'sends'), members, durationMs);
  const refusals = drawRefusals(sourceOf(seed, 'refusals'), members, durationMs);
  const faults = [...scenario.faults, ...sendCrashes, ...refusals].sort((a, b) => a.atMs - b.atMs);
  const unscripted = { ...scenario, faults };
  const scripted = withRaceScript(unscripted, () =>
    withFaultScript(sourceOf(seed, 'fault script'), unscripted, durationMs),
  );
  const withAllScripts = withWipes(withSnapshotScript(withLeaderScripts(scripted)), durationMs);
  const corrupted = withDiskCorruption(sourceOf(seed, 'disk corruption'), withAllScripts, durationMs);
  return withAdministration(withQuota(sourceOf(seed, 'quota'), withWindows(corrupted)), durationMs);
}

function withWindows(scenario: Scenario): Scenario {
  const random = sourceOf(scenario.seed, 'windows');
  const disks = scenario.disks.map((disk) => (chance(random, windowsRate) ? { ...disk, isWindows: true } : disk));
  return { ...scenario, disks };
}

/** Draws crashes between two messages of a member. */
function drawSendCrashes(random: Random, members: number, durationMs: number): Fault[] {
  if (!chance(random, sendCrashRate)) return [];
  return Array.from({ length: 1 + nextBelow(random, 4) }, () => ({
    atMs: between(random, 0, durationMs),
    kind: 'crash-at-send' as const,
    node: nextBelow(random, members),
    messages: nextBelow(random, 200),
    mode: pick(random, crashModes),
    downMs: 20 + exponential(random, 500),
  }));
}

function drawRefusals(random: Random, members: number, durationMs: number): Fault[] {
  const count = chance(random, refusalRate) ? 1 + nextBelow(random, 3) : 0;
  return Array.from({ length: count }, () =>
    drawFault(random, 'refuse-leader', members, between(random, 0, durationMs)),
  );
}

function drawNetwork(random: Random): Scenario['network'] {
  const isBad = chance(random, 0.3);
  return {
    latencyMs: pick(random, [0.1, 0.5, 2]),
    jitterMs: pick(random, [0.05, 0.5, 3]),
    loss: isBad ? pick(random, [0.001, 0.01, 0.05]) : 0,
    duplication: isBad ? pick(random, [0, 0.01, 0.05]) : 0,
    reorders: chance(random, 0.3),
  };
}

/** Draws the flags that all members share. */
function drawSharedFlags(random: Random, heartbeatMs: number): string[] {
  return [
    `--heartbeat-interval=${heartbeatMs}`,
    `--election-timeout=${heartbeatMs * electionHeartbeats}`,
    ...(chance(random, 0.2) ? ['--pre-vote=false'] : []),
  ];
}

/** Draws the other flags of one member; their limits are tiny or large. */
function drawOwnFlags(random: Random): string[] {
  return [
    `--snapshot-count=${pick(random, [5, 20, 100, 10_000])}`,
    `--snapshot-catchup-entries=${pick(random, [1, 10, 5_000])}`,
    `--backend-batch-limit=${pick(random, [1, 10, 10_000])}`,
    `--backend-batch-interval=${pick(random, ['1ms', '20ms', '100ms'])}`,
    `--compaction-batch-limit=${pick(random, [1, 10, 1_000])}`,
    `--corrupt-check-time=${pick(random, ['0s', '500ms', '3s'])}`,
    `--compact-hash-check-time=${pick(random, ['500ms', '60s'])}`,
    `--feature-gates=InitialCorruptCheck=${chance(random, 0.5)},CompactHashCheck=${chance(random, 0.5)}`,
    ...(chance(random, 0.2) ? ['--auto-compaction-mode=revision', '--auto-compaction-retention=30'] : []),
  ];
}

const crashModes: readonly CrashMode[] = ['process', 'synced', 'torn', 'torn'];

function drawFaults(random: Random, members: number, durationMs: number, hasUsers: boolean): Fault[] {
  const count = pick(random, [0, 2, 5, 10, 20]);
  const kinds = drawKinds(random);
  const faults: Fault[] = [];
  for (let i = 0; i < count; i++)
    faults.push(drawFault(random, pick(random, kinds), members, between(random, 0, durationMs)));
  for (let left = hasUsers ? 2 + nextBelow(random, 12) : 0; left > 0; left--) {
    faults.push({ atMs: between(random, 0, durationMs), kind: 'permission', isAllowed: chance(random, 0.5) });
  }
  return faults.sort((a, b) => a.atMs - b.atMs);
}

const allKinds: readonly Fault['kind'][] = [
  'cut',
  'partition',
  'isolate-leader',
  'clients-cut',
  'crash',
  'crash-at',
  'crash-all',
  'disk-error',
  'disk-full',
  'disk-stall',
  'disk-slow',
  'stall-leader-disk',
  'pause',
  'clock-jump',
  'move-leader',
  'defragment',
  'compare-hashes',
  'replace',
  'corrupt-file',
];

/** Draws the kinds of faults of a run. Each run has only some of them. */
function drawKinds(random: Random): Fault['kind'][] {
  const kinds = allKinds.filter(() => chance(random, 0.4));
  return kinds.length > 0 ? kinds : [pick(random, allKinds)];
}

function drawFault(random: Random, kind: Fault['kind'], members: number, atMs: number): Fault {
  const node = nextBelow(random, members);
  const forMs = 50 + exponential(random, 1_000);
  const downMs = 20 + exponential(random, 500);
  const how: CutKind = chance(random, 0.7) ? 'drop' : 'clog';
  const mode = pick(random, crashModes);
  switch (kind) {
    case 'cut':
      return {
        atMs,
        kind,
        from: node,
        to: (node + 1 + nextBelow(random, Math.max(1, members - 1))) % members,
        how,
        forMs,
      };
    case 'partition': {
      const size = 1 + nextBelow(random, Math.max(1, members >> 1));
      const nodes = Array.from({ length: size }, (_, i) => (node + i) % members);
      return { atMs, kind, nodes, how, forMs };
    }
    case 'isolate-leader':
      return { atMs, kind, how, forMs };
    case 'refuse-leader':
      return { atMs, kind, followers: pick(random, [1, members - 1]), passesOutgoing: chance(random, 0.3), forMs };
    case 'clients-cut':
      return { atMs, kind, node, how, forMs };
    case 'crash-at':
      return { atMs, kind, node, operations: nextBelow(random, 60), mode, downMs };
    case 'crash-all':
      return { atMs, kind, mode, downMs };
    case 'disk-error':
      return { atMs, kind, node, operation: pick(random, ['datasync', 'sync', 'write', 'read'] as const) };
    case 'disk-full':
    case 'disk-stall':
    case 'pause':
      return { atMs, kind, node, forMs };
    case 'disk-slow':
      return { atMs, kind, node, times: pick(random, [5, 50]), forMs };
    case 'stall-leader-disk':
      return { atMs, kind, forMs: 200 + exponential(random, 1_500) };
    case 'clock-jump':
      return { atMs, kind, node, ms: between(random, -10_000, 10_000) };
    case 'move-leader':
      return { atMs, kind, to: node };
    case 'defragment':
      return { atMs, kind, node };
    case 'compare-hashes':
      return { atMs, kind };
    case 'replace':
      return { atMs, kind, node, asLearner: chance(random, 0.4), restartsRemoved: chance(random, 0.3) };
    case 'corrupt-file':
      return { atMs, kind, node, bits: 1 + nextBelow(random, 3) };
    default:
      return { atMs, kind: 'crash', node, mode, downMs };
  }
}
