import { nextBelow, type Random } from '@quorate/base';
import { between, chance, sourceOf } from '@quorate/simulated-io';
import type { Fault, Scenario } from '../scenario.ts';
import {
  busyClients,
  drawNode,
  type FaultScript,
  type ScriptContext,
  shortElectionTimeouts,
  withScripts,
} from './fault-script.ts';

/** The shares of scenarios that get the script, and wipes at random times, beside their other faults. */
const scriptRate = 0.1;
const wipeRate = 0.2;

/** Adds lost disks to some scenarios. It has a random source of its own, so that the other scenarios do not change. */
export function withWipes(scenario: Scenario, durationMs: number): Scenario {
  const random = sourceOf(scenario.seed, 'wipes');
  if (scenario.members < 3) return scenario;
  const context = { random, scenario, drawStartMs: () => between(random, 300, durationMs) };
  if (chance(random, scriptRate)) return withScripts(scenario, [wipeBesideLaggingMembers(context)]);
  if (!chance(random, wipeRate)) return scenario;
  const faults = Array.from({ length: 1 + nextBelow(random, 4) }, () =>
    drawWipe(random, drawNode(context), context.drawStartMs()),
  );
  return withScripts(scenario, [{ faults }]);
}

function drawWipe(random: Random, node: number, atMs: number): Fault {
  return { atMs, kind: 'wipe', node, downMs: between(random, 20, 300), joins: chance(random, 0.4) };
}

/**
 * A minority misses writes, perhaps with the leader among it. Then one of the others loses its disk and the rest is cut
 * off, so that the minority and the empty member would be a quorum without these writes. The empty member reaches
 * nobody when it starts, and may crash.
 */
export function wipeBesideLaggingMembers(context: ScriptContext): FaultScript {
  const { random, scenario } = context;
  const { members } = scenario;
  const wiped = drawNode(context);
  const others = Array.from({ length: members - 1 }, (_, i) => (wiped + 1 + i) % members);
  const [lagging, current] = [others.slice(0, members >> 1), others.slice(members >> 1)];
  const atMs = context.drawStartMs();
  const wipeMs = atMs + between(random, 600, 1_200);
  const forMs = wipeMs - atMs + between(random, 0, 1_800);
  const faults: Fault[] = [
    { atMs, kind: 'partition', nodes: lagging, how: 'drop', forMs },
    drawWipe(random, wiped, wipeMs),
    { atMs: wipeMs, kind: 'partition', nodes: current, how: 'drop', forMs: between(random, 4_000, 8_000) },
  ];
  if (chance(random, 0.3)) for (const node of lagging) faults.push({ atMs, kind: 'pause', node, forMs });
  if (chance(random, 0.5)) {
    const crashMs = wipeMs + between(random, 300, 3_000);
    faults.push({ atMs: crashMs, kind: 'crash', node: wiped, mode: 'torn', downMs: 50 });
  }
  return { faults, flags: shortElectionTimeouts, overrides: busyClients(context) };
}
