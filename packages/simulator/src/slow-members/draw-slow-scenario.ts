import { type CrashMode, nextBelow, type Random } from '@quorate/base';
import { between, chance, pick, sourceOf } from '@quorate/simulated-io';
import { type Fault, leaseTrialNames, type Scenario, trialNames } from '../scenario.ts';
import { defaultScenario } from '../scenario-file.ts';

/** The faults begin within this time, while the clients work. */
const faultsMs = 800;
const logSuffix = '.wal';

/** Draws a short scenario with the default timeouts: one trial on a healthy cluster, and then a few faults. */
export function drawSlowScenario(seed: number): Scenario {
  const random = sourceOf(seed, 'slow members');
  const members = chance(random, 0.1) ? 5 : 3;
  const each = <Value>(draw: (node: number) => Value) => Array.from({ length: members }, (_, node) => draw(node));
  const trial = seed % 5 === 0 ? pick(random, leaseTrialNames) : pick(random, trialNames);
  const needsAutopilot = trial === 'slow-leader' || trial === 'equal-speed';
  const keepsLeader = trial === 'distant-leader' || trial === 'checkpointed-lease';
  const hasAutopilot = needsAutopilot || (!keepsLeader && chance(random, 0.5));
  const hasPriorities = hasAutopilot && chance(random, 0.5);
  // Only the last member may have the priority 0, so that a slow leader always has a successor.
  const priorities = each((node) => (hasPriorities ? pick(random, node === members - 1 ? [0, 1, 2] : [1, 2]) : 1));
  // With so few entries in memory, a slow follower needs snapshots and cannot be fast.
  const needsLog = trial === 'slow-disk' || trial === 'lost-requests' || trial === 'hanging-disks';
  const hasShortLogs = trial === 'covered-writes' || (!needsLog && chance(random, 0.3));
  const disk = { syncMs: pick(random, [0.5, 1, 2]), otherMs: 0.02, isSteady: true };
  return {
    ...defaultScenario(members),
    seed,
    members,
    trial: { name: trial, priorities },
    clients: 3,
    operations: 30,
    thinkMs: 100,
    rotateMembers: true,
    watchers: Number(chance(random, 0.3)),
    leaseClients: Number(chance(random, 0.3)),
    network: { latencyMs: pick(random, [0.1, 0.5]), jitterMs: 0.05, loss: 0, duplication: 0, reorders: false },
    disks: each(() => disk),
    clockRates: each(() => between(random, 0.99, 1.01)),
    walSegmentBytes: each(() => pick(random, [16_384, 65_536])),
    flags: each((node) => [
      ...(hasAutopilot ? ['--autopilot', `--leader-priority=${priorities[node]}`] : []),
      `--snapshot-count=${trial === 'covered-writes' ? 10 : pick(random, [10, 10_000, 10_000])}`,
      // With this limit, a few large values fill the memory for the changes that wait for the database.
      ...(trial === 'hanging-disks' ? ['--memory-limit=128MiB'] : []),
      ...(trial === 'checkpointed-lease' ? ['--feature-gates=LeaseCheckpoint=true'] : []),
      `--snapshot-catchup-entries=${hasShortLogs ? 2 : 5_000}`,
      `--backend-batch-interval=${pick(random, ['20ms', '100ms', '100ms'])}`,
    ]),
    faults: Array.from({ length: 1 + nextBelow(random, 3) }, () => drawFaults(random, members))
      .flat()
      .sort((a, b) => a.atMs - b.atMs),
  };
}

/** Draws faults that belong together. */
function drawFaults(random: Random, members: number): Fault[] {
  const atMs = between(random, 0, faultsMs);
  const forMs = between(random, 300, 1_200);
  const laterMs = atMs + between(random, 100, 300);
  const node = nextBelow(random, members);
  const next = (steps: number) => (node + steps) % members;
  const other = next(1 + nextBelow(random, members - 1));
  const mode = pick<CrashMode>(random, ['process', 'synced', 'synced', 'torn']);
  const downMs = between(random, 60, 500);
  // The database stays fast, so it would get ahead of the log if it did not wait.
  const slowLog = (slow: number): Fault => ({
    atMs,
    kind: 'disk-slow',
    node: slow,
    times: 300,
    forMs,
    pathSuffix: logSuffix,
  });
  const majority = Array.from({ length: (members >> 1) + 1 }, (_, steps) => next(steps));
  const choices: Fault[][] = [
    [{ atMs, kind: 'disk-slow', node, times: pick(random, [30, 300]), forMs }],
    [{ atMs, kind: 'stall-leader-disk', forMs: 2 * forMs }],
    [{ atMs, kind: 'pause', node, forMs }],
    [{ atMs, kind: 'cut', from: node, to: other, how: pick(random, ['drop', 'clog']), forMs }],
    [
      {
        atMs,
        kind: 'refuse-leader',
        followers: pick(random, [1, members - 1]),
        passesOutgoing: chance(random, 0.3),
        forMs,
      },
    ],
    [slowLog(node), { atMs: laterMs, kind: 'move-leader', to: pick(random, [node, other]) }],
    // These crashes hit a member that has applied entries before its sync.
    [slowLog(node), { atMs: laterMs, kind: 'crash', node, mode, downMs }],
    [slowLog(node), { atMs: laterMs, kind: 'crash-at', node, operations: nextBelow(random, 8), mode, downMs }],
    [
      { atMs, kind: 'disk-stall', node, forMs },
      { atMs: laterMs, kind: 'crash-all', mode, downMs },
    ],
    // A majority with slow logs loses power, and then elects a leader without the other members.
    [
      ...majority.map(slowLog),
      { atMs: laterMs, kind: 'crash-all', mode: 'synced', downMs },
      { atMs: laterMs, kind: 'partition', nodes: majority, how: 'drop', forMs: 2_200 },
    ],
    // A candidate or a voter with a slow log loses power during an election.
    [
      slowLog(node),
      { atMs, kind: 'move-leader', to: pick(random, [node, other]) },
      { atMs, kind: 'crash', node, mode: 'synced', downMs, trigger: 'vote', triggerDelayMs: 5 },
    ],
  ];
  return pick(random, choices);
}
