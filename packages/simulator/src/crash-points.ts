import type { CrashMode } from '@quorate/base';
import type { NodeActivity } from './run.ts';
import type { Fault, Scenario } from './scenario.ts';

/** The second crash comes up to this number of disk operations after the first, during recovery. */
const secondCrashMax = 40;
const downMs = 50;
const modes: readonly CrashMode[] = ['torn', 'synced', 'process'];

/** Returns the scenario without faults. {@link crashPoints} counts from the first start of its nodes. */
export function withoutFaults(scenario: Scenario): Scenario {
  return { ...scenario, faults: [], waitsForLeader: scenario.hasUsers };
}

/**
 * Yields the scenario again and again. Each time one node crashes at its next disk operation or after its next message,
 * and again while it recovers.
 *
 * @param activity of a run of `scenario`, which has no faults
 * @param stride uses only every n-th crash point
 */
export function* crashPoints(scenario: Scenario, activity: readonly NodeActivity[], stride = 1): Generator<Scenario> {
  let count = 0;
  /** The second crash is counted from disk operation `operation`. */
  const point = (
    node: number,
    operation: number,
    first: { kind: 'crash-at'; operations: number } | { kind: 'crash-at-send'; messages: number },
  ) => {
    const how = { atMs: 0, node, mode: modes[count % modes.length] as CrashMode, downMs };
    const second: Fault = { ...how, kind: 'crash-at', operations: operation + 1 + (count % secondCrashMax) };
    count++;
    return { ...scenario, faults: [{ ...how, ...first }, second] };
  };
  for (const [node, { diskOperations, messages }] of activity.entries()) {
    for (let operation = 0; operation < diskOperations; operation += stride) {
      yield point(node, operation, { kind: 'crash-at', operations: operation });
    }
    for (let sent = 0; sent < messages; sent += stride) {
      yield point(node, Math.floor((sent * diskOperations) / messages), { kind: 'crash-at-send', messages: sent });
    }
  }
}
