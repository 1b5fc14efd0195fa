import { nextBelow } from '@quorate/base';
import { between, chance, pick, sourceOf } from '@quorate/simulated-io';
import type { Fault, Scenario } from '../scenario.ts';
import {
  busyClients,
  drawNode,
  type FaultScript,
  fastDisks,
  frequentSnapshots,
  type ScriptContext,
  shortElectionTimeouts,
  withScripts,
} from './fault-script.ts';

const raceRate = 0.25;
/** Scripts begin early, because clients must still be working while they run. */
const beginMs = 1_000;

/**
 * Some bugs show only in a short time window that faults at random times never meet: between a vote and the next sync,
 * or while a leader prepares a snapshot. So some scenarios have one script for such a race instead of their other
 * faults. The script widens the window or waits for a trigger. It has a random source of its own.
 */
export function withRaceScript(scenario: Scenario, otherwise: () => Scenario): Scenario {
  const random = sourceOf(scenario.seed, 'race script');
  if (scenario.members < 3 || !chance(random, raceRate)) return otherwise();
  const draw = pick(random, raceScripts);
  const drawStartMs = () => between(random, 0, beginMs);
  return withScripts({ ...scenario, waitsForLeader: true, faults: [] }, [draw({ random, scenario, drawStartMs })]);
}

/**
 * All nodes lose power right after a member grants its vote, and restart before the result of the election is known.
 */
function powerLossAfterVote(context: ScriptContext): FaultScript {
  const { random } = context;
  const faults: Fault[] = [];
  const times = 3 + nextBelow(random, 3);
  for (let i = 0, atMs = between(random, 0, 1_000); i < times; i++, atMs += between(random, 800, 1_500)) {
    faults.push({ atMs, trigger: 'vote', kind: 'crash-all', mode: 'synced', downMs: between(random, 20, 60) });
    faults.push({ atMs, kind: 'pause-leader', forMs: 1_000 });
  }
  return { faults, flags: shortElectionTimeouts };
}

/** A member with a slow log disk and a fast database disk lags behind the others, and crashes. */
function slowLogDisk(context: ScriptContext): FaultScript {
  const { random } = context;
  const node = drawNode(context);
  const faults: Fault[] = [];
  for (let i = 0, atMs = context.drawStartMs(); i < 3; i++, atMs += 1_500) {
    const forMs = between(random, 500, 1_000);
    faults.push({ atMs, kind: 'disk-slow', node, times: pick(random, [50, 200]), forMs, pathSuffix: '.wal' });
    const crash = { kind: 'crash', node, mode: pick(random, ['synced', 'torn'] as const), downMs: 100 } as const;
    faults.push({ ...crash, atMs: atMs + forMs * between(random, 0.5, 1) });
  }
  return { faults, flags: { 'backend-batch-limit': 1 }, overrides: busyClients(context) };
}

/**
 * While a member is isolated, the cluster compacts the revisions that its watches need. Then it receives a snapshot.
 */
function compactionWhileIsolated(context: ScriptContext): FaultScript {
  const { random, scenario } = context;
  const node = drawNode(context);
  const frequent = frequentSnapshots(scenario);
  const faults: Fault[] = [];
  for (let i = 0, atMs = context.drawStartMs(); i < 3; i++, atMs += 2_500) {
    const forMs = between(random, 1_000, 1_500);
    const other = (node + 1 + nextBelow(random, scenario.members - 1)) % scenario.members;
    faults.push({ atMs, kind: 'partition', nodes: [node], how: 'drop', forMs });
    faults.push({ atMs: atMs + 0.7 * forMs, kind: 'compact', node: other, revisionsBack: 0 });
  }
  const flags = { ...frequent.flags, ...shortElectionTimeouts, 'compaction-batch-limit': 1_000 };
  return { faults, flags, overrides: { ...frequent.overrides, ...busyClients(context), watchers: 8 } };
}

/**
 * Proposals of a member reach the leader when another process of the member is running and waits for responses: those
 * of the second process arrive while the network delays those of the third.
 */
function delayedProposals(context: ScriptContext): FaultScript {
  const { random, scenario } = context;
  const node = drawNode(context);
  const faults: Fault[] = [];
  const delay = (atMs: number, forMs: number, extraDelayMs: number) => {
    for (let to = 0; to < scenario.members; to++)
      if (to !== node) faults.push({ atMs, kind: 'cut', from: node, to, how: 'delay', forMs, extraDelayMs });
  };
  const crash = { kind: 'crash', node, mode: 'process', downMs: 20 } as const;
  for (let i = 0, atMs = 0; i < 4; i++, atMs += 1_000) {
    // The delay begins soon after the process starts, when its request IDs are still low.
    const secondMs = atMs + crash.downMs + between(random, 15, 60);
    const thirdMs = secondMs + 200;
    const extraDelayMs = thirdMs - atMs;
    faults.push({ ...crash, atMs }, { ...crash, atMs: thirdMs });
    delay(secondMs, 200, secondMs - atMs + between(random, 50, 200));
    delay(secondMs + extraDelayMs, 300, 0);
  }
  const many = { ...busyClients(context), clients: 10, rotateMembers: true };
  return { faults, flags: shortElectionTimeouts, overrides: { ...many, disks: fastDisks(scenario) } };
}

/** The membership changes while the leader prepares a snapshot for a member that was down. */
function membershipChangeDuringSnapshot(context: ScriptContext): FaultScript {
  const { random, scenario } = context;
  const { members } = scenario;
  // Administrators send requests to the first members first, which must know the newest membership.
  const node = members - 1;
  const other = nextBelow(random, node);
  const atMs = context.drawStartMs();
  const forMs = between(random, 600, 1_000);
  const returnMs = atMs + forMs;
  const faults: Fault[] = [{ atMs, kind: 'crash', node, mode: 'process', downMs: forMs }];
  for (let member = 0; member < members; member++)
    faults.push({ atMs: returnMs - 100, kind: 'disk-slow', node: member, times: 300, forMs: 2_000, pathSuffix: '/db' });
  faults.push({
    atMs: returnMs,
    trigger: 'snapshot',
    triggerDelayMs: between(random, 10, 60),
    kind: 'replace',
    node: other,
    asLearner: chance(random, 0.3),
    restartsRemoved: false,
  });
  const frequent = frequentSnapshots(scenario);
  // No other commit of the database may happen in this window.
  const idle = { 'backend-batch-limit': 10_000, 'backend-batch-interval': '10s', 'snapshot-count': 10_000 };
  const flags = { ...frequent.flags, ...idle, ...shortElectionTimeouts, 'strict-reconfig-check': 'false' };
  return { faults, flags, overrides: { ...frequent.overrides, ...busyClients(context), disks: fastDisks(scenario) } };
}

/** The cluster rejects a membership change that it would accept later. Members that restart replay it. */
function rejectedMembershipChange(context: ScriptContext): FaultScript {
  const { random, scenario } = context;
  const node = drawNode(context);
  const atMs = context.drawStartMs();
  const faults: Fault[] = [
    { atMs, kind: 'replace', node, asLearner: false, restartsRemoved: false, isAddedTwice: true },
  ];
  for (let member = 0; member < scenario.members; member++) {
    if (member === node) continue;
    const crash = { kind: 'crash', node: member, mode: 'process', downMs: 50 } as const;
    faults.push({ ...crash, atMs: atMs + between(random, 2_700, 4_200) });
  }
  return { faults, flags: { 'strict-reconfig-check': 'false', 'snapshot-count': 10_000 } };
}

/** A member that was removed while it was down restarts, and keeps running. */
function removedMemberRestarts(context: ScriptContext): FaultScript {
  const { random } = context;
  const fault = { kind: 'replace', node: drawNode(context), asLearner: chance(random, 0.3) } as const;
  const faults: Fault[] = [{ ...fault, atMs: context.drawStartMs(), restartsRemoved: true, removedRunMs: 6_000 }];
  return { faults, flags: { ...shortElectionTimeouts, 'strict-reconfig-check': 'false' } };
}

const raceScripts = [
  powerLossAfterVote,
  slowLogDisk,
  compactionWhileIsolated,
  delayedProposals,
  membershipChangeDuringSnapshot,
  rejectedMembershipChange,
  removedMemberRestarts,
];
