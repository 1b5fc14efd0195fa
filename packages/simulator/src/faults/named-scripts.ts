import { between, sourceOf } from '@quorate/simulated-io';
import type { Scenario } from '../scenario.ts';
import { lagAndSnapshot, replaceWithDelayedMessages } from './draw-fault-script.ts';
import { isolatedLeader, staleLeader, stalledLeaderDisk } from './draw-leader-script.ts';
import { snapshotDuringInstallation } from './draw-snapshot-script.ts';
import { wipeBesideLaggingMembers } from './draw-wipes.ts';
import { withScripts } from './fault-script.ts';

/** The fault scripts that can be chosen. Some bugs show in few of their runs, and in hardly any other. */
const namedScripts = {
  'stale-leader': staleLeader,
  'isolated-leader': isolatedLeader,
  'stalled-leader-disk': stalledLeaderDisk,
  'replaced-member': replaceWithDelayedMessages,
  'lagging-member': lagAndSnapshot,
  'two-snapshots': snapshotDuringInstallation,
  'wiped-member': wipeBesideLaggingMembers,
};

export type ScriptName = keyof typeof namedScripts;
export const scriptNames = Object.keys(namedScripts) as readonly ScriptName[];

/** Returns the scenario with the script instead of its other faults. */
export function withOnlyScript(scenario: Scenario, name: ScriptName): Scenario {
  const random = sourceOf(scenario.seed, name);
  const context = { random, scenario, drawStartMs: () => between(random, 200, 2_000) };
  return withScripts({ ...scenario, waitsForLeader: true, faults: [] }, [namedScripts[name](context)]);
}
