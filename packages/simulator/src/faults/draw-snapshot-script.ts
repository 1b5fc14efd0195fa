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

const scriptRate = 0.06;
const beginMs = 600;
const repetitions = 3;

/**
 * Replaces the faults of a few scenarios with a script for a lagging member that needs a snapshot. It has a random
 * source of its own, so that the other scenarios do not change.
 */
export function withSnapshotScript(scenario: Scenario): Scenario {
  const random = sourceOf(scenario.seed, 'snapshot script');
  if (scenario.members < 3 || !chance(random, scriptRate)) return scenario;
  const draw = scenario.members > 3 ? snapshotDuringInstallation : pick(random, snapshotScripts);
  const drawStartMs = () => between(random, beginMs, 2 * beginMs);
  return withScripts({ ...scenario, waitsForLeader: true, faults: [] }, [draw({ random, scenario, drawStartMs })]);
}

/**
 * Isolates a member repeatedly for so long that it needs a snapshot afterwards. `onReturn` adds the faults of each
 * return.
 */
function lagRepeatedly(
  context: ScriptContext,
  node: number,
  onReturn: (returnMs: number) => readonly Fault[],
): FaultScript {
  const { random, scenario } = context;
  const faults: Fault[] = [];
  for (let i = 0, atMs = context.drawStartMs(); i < repetitions; i++) {
    const forMs = between(random, 500, 900);
    faults.push({ atMs, kind: 'partition', nodes: [node], how: 'drop', forMs }, ...onReturn(atMs + forMs));
    atMs += forMs + between(random, 1_500, 2_000);
  }
  const frequent = frequentSnapshots(scenario);
  const overrides = { ...frequent.overrides, ...busyClients(context), disks: fastDisks(scenario) };
  return { faults, flags: { ...frequent.flags, ...shortElectionTimeouts }, overrides };
}

/** The member loses power while it saves a snapshot from the leader. */
function crashWhileSaving(context: ScriptContext): FaultScript {
  const { random } = context;
  const node = drawNode(context);
  return lagRepeatedly(context, node, (returnMs) => [
    { atMs: returnMs - 20, kind: 'disk-slow', node, times: 30, forMs: 600, pathSuffix: '.snap' },
    {
      atMs: returnMs - 20,
      trigger: 'snapshot',
      kind: 'crash-at',
      node,
      pathSuffix: '.snap',
      operations: nextBelow(random, 6),
      mode: 'synced',
      downMs: between(random, 20, 100),
    },
  ]);
}

/**
 * Replacing the state of a member takes so long that it lags again, and another leader sends another snapshot. The
 * leader must be one that has not sent a snapshot before, because a leader keeps the entries after its snapshot. So the
 * cluster needs more than three members.
 */
export function snapshotDuringInstallation(context: ScriptContext): FaultScript {
  const node = drawNode(context);
  let isSlow = true;
  const script = lagRepeatedly(context, node, (returnMs) => {
    const faults: Fault[] = [{ atMs: returnMs - 50, kind: 'pause-leader', forMs: 900 }];
    // Only the first replacement is slow. Otherwise the second one would not overlap it.
    if (isSlow)
      faults.push({ atMs: returnMs - 50, kind: 'disk-slow', node, times: 8_000, forMs: 1_800, pathSuffix: 'db' });
    isSlow = false;
    return faults;
  });
  // The replacement would wait for a snapshot that the member itself creates.
  return { ...script, flags: { ...script.flags, 'snapshot-count': 10_000 } };
}

/** Users change while a member that knows their tokens is isolated. */
function userChangeWhileIsolated(context: ScriptContext): FaultScript {
  const { random } = context;
  const node = drawNode(context);
  const script = lagRepeatedly(context, node, (returnMs) => [
    { atMs: returnMs - between(random, 300, 450), kind: 'invalidate-tokens', isNewUser: chance(random, 0.3) },
  ]);
  return { ...script, overrides: { ...script.overrides, hasUsers: true } };
}

const snapshotScripts = [crashWhileSaving, userChangeWhileIsolated];
