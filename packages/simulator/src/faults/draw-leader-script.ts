import type { Random } from '@quorate/base';
import { between, chance, pick, sourceOf } from '@quorate/simulated-io';
import type { Fault, Scenario } from '../scenario.ts';
import { drawNode, type FaultScript, type ScriptContext, shortElectionTimeouts, withScripts } from './fault-script.ts';

// These scripts are for leaders that do not know yet that they have been replaced.

/** The approximate duration of a run with seven clients. */
const workMs = 5_000;

/**
 * The leader is repeatedly isolated or paused for about as long as the others need to elect a new one. The network
 * always carries many messages, one member is slow, and clients keep reading the newest state.
 */
export function staleLeader(context: ScriptContext): FaultScript {
  const { random, scenario } = context;
  const electionMs = 500;
  const draw = (atMs: number): Fault => {
    const forMs = electionMs * between(random, 1.3, 1.9);
    if (chance(random, 0.15)) return { atMs, kind: 'pause-leader', forMs };
    const sendCutDelayMs = chance(random, 0.7) ? electionMs * between(random, 0.05, 0.25) : 0;
    return { atMs, kind: 'isolate-leader', how: chance(random, 0.7) ? 'clog' : 'drop', forMs, sendCutDelayMs };
  };
  const slow = drawNode(context);
  const faults: Fault[] = [];
  for (let atMs = 200; atMs < workMs; atMs += 3.5 * electionMs)
    faults.push(draw(atMs + between(random, 0, electionMs)));
  return {
    faults,
    flags: { 'heartbeat-interval': electionMs / 10, 'election-timeout': electionMs },
    overrides: {
      clients: 7,
      shortTimeouts: true,
      thinkMs: 20,
      operations: 2 * scenario.operations,
      network: { ...scenario.network, latencyMs: pick(random, [1, 3]), reorders: chance(random, 0.1) },
      disks: scenario.disks.map((speed, index) => (index === slow ? { syncMs: 20, otherMs: 0.1 } : speed)),
    },
  };
}

/**
 * The leader is isolated repeatedly, each time for about as long as it needs to detect the isolation. Meanwhile the
 * others elect a new leader, which revokes leases.
 */
export function isolatedLeader({ random }: ScriptContext): FaultScript {
  const faults: Fault[] = [];
  for (let i = 0, atMs = 200; i < 10; i++, atMs += 800)
    faults.push({ atMs, kind: 'isolate-leader', how: 'drop', forMs: between(random, 400, 600) });
  return {
    faults,
    flags: shortElectionTimeouts,
    overrides: { leaseClients: 6, verifyRevocations: true, thinkMs: 60 },
  };
}

/** The disk of the leader stalls again and again, so the leadership moves while clients renew their leases. */
export function stalledLeaderDisk({ random }: ScriptContext): FaultScript {
  const faults: Fault[] = [];
  for (let i = 0, atMs = 300; i < 6; i++, atMs += 4_000)
    faults.push({ atMs, kind: 'stall-leader-disk', forMs: between(random, 1_000, 2_500) });
  return {
    faults,
    flags: { 'heartbeat-interval': 100, 'election-timeout': 1_000 },
    overrides: { leaseClients: 6, thinkMs: 60 },
  };
}

function withLeaderScript(scenario: Scenario, draw: (context: ScriptContext) => FaultScript, random: Random): Scenario {
  const context = { random, scenario, drawStartMs: () => 0 };
  return withScripts({ ...scenario, waitsForLeader: true }, [draw(context)]);
}

const isolatedLeaderRate = 0.05;
const stalledLeaderDiskRate = 0.03;

/**
 * Adds a script to a few scenarios. Each script has a random source of its own, so that the other scenarios do not
 * change.
 */
export function withLeaderScripts(scenario: Scenario): Scenario {
  if (scenario.members < 3) return scenario;
  const isolated = sourceOf(scenario.seed, 'renewals of old leaders');
  if (chance(isolated, isolatedLeaderRate)) return withLeaderScript(scenario, isolatedLeader, isolated);
  const stalled = sourceOf(scenario.seed, 'stalled-leader-disk');
  if (chance(stalled, stalledLeaderDiskRate)) return withLeaderScript(scenario, stalledLeaderDisk, stalled);
  return scenario;
}
