import type { Violation } from './history/history.ts';
import type { Fault, Scenario } from './scenario.ts';

export interface Shrunk {
  readonly scenario: Scenario;
  readonly violations: readonly Violation[];
  /** The violation of the same checker. */
  readonly violation: Violation;
  readonly runs: number;
}

/** The maximum number of runs. */
const runsMax = 60;

/** Runs a scenario and returns its violations. */
export type RunScenario = (scenario: Scenario) => Promise<readonly Violation[]>;

/**
 * Shrinks a failing scenario while the same checker reports a violation: fewer operations, fewer faults (first halves,
 * then single ones), no lease soak and no restore, fewer kinds of clients. Returns undefined when the scenario does not
 * fail again, because then the run depends on more than the seed.
 */
export async function shrink(failing: Scenario, checker: string, run: RunScenario): Promise<Shrunk | undefined> {
  let best: Shrunk | undefined;
  let runs = 0;
  const fails = async (scenario: Scenario): Promise<boolean> => {
    if (runs >= runsMax) return false;
    runs++;
    const violations = await run(scenario);
    const violation = violations.find((one) => one.checker === checker);
    if (violation === undefined) return false;
    best = { scenario, violations, violation, runs };
    return true;
  };
  if (!(await fails(failing))) return undefined;
  const current = () => (best as Shrunk).scenario;
  const halveOperations = async () => {
    for (let operations = current().operations >> 1; operations >= 5; operations >>= 1) {
      if (!(await fails({ ...current(), operations }))) break;
    }
  };
  await halveOperations();
  for (let size = Math.ceil(current().faults.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let from = 0; from < current().faults.length;) {
      if (!(await fails({ ...current(), faults: without(current().faults, from, size) }))) from += size;
    }
  }
  for (const part of ['leaseSoak', 'restore'] as const) {
    const { [part]: left, ...rest } = current();
    if (left !== undefined) await fails(rest);
  }
  for (const kind of ['watchers', 'mirrors', 'lockClients', 'leaseClients', 'applications'] as const) {
    if (current()[kind] > 0) await fails({ ...current(), [kind]: 0 });
  }
  if (current().hasAllRequests) await fails({ ...current(), hasAllRequests: false });
  // Without the removed faults fewer operations may suffice.
  await halveOperations();
  return { ...(best as Shrunk), runs };
}

function without(faults: readonly Fault[], from: number, count: number): Fault[] {
  return faults.filter((_, place) => place < from || place >= from + count);
}
