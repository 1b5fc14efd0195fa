import { assert } from '../../assert.ts';
import { reportFailure } from './report.ts';
import { runSeed } from './run.ts';
import type { Activity } from './simulated-cluster.ts';

// Random clusters of the whole library, with checks after every step. `cluster-even.long.test.ts` and
// `cluster-odd.long.test.ts` run them.
//
//     npm test -- packages/raft/src/testing/cluster                        as in every test run
//     QUORATE_SEED=17 npm test -- packages/raft/src/testing/cluster        only this seed
//     QUORATE_ROUNDS=100000 npm test -- packages/raft/src/testing/cluster  more seeds
//     QUORATE_STEPS=10000 ...                                               longer runs
//
// A seed defines a setup (cluster-setup.ts) and a list of events (event-source.ts, script.ts), which
// simulated-cluster.ts executes. invariants.ts and the files next to it check what must always be true, and recovery.ts
// checks that the cluster makes progress at the end. A failing run is reduced (shrink.ts) and reported event by event
// (report.ts). `npm run raft:mutations` tests whether all this finds errors in the library, see
// packages/raft/scripts/mutations.ts.

/** The seeds of a mutation, and the events for each seed. */
export const ROUNDS = 3000;
export const STEPS = 3000;
/** The seeds of `npm test`. */
const quickRounds = 300;

/** The minimum average activity of a run, well below the usual one. With less activity the runs would prove little. */
const activityMin: Omit<Activity, 'steps'> = {
  committed: 80,
  elections: 3,
  changes: 3,
  snapshots: 0.5,
  reads: 15,
  crashes: 4,
};

/**
 * Runs every `stride`-th seed, beginning with `first`, and throws a report of the first failure.
 * @param env `QUORATE_SEED` selects one seed, `QUORATE_ROUNDS` the number of seeds, `QUORATE_STEPS` the number of
 * events for each seed
 */
export function runSeeds(env: Readonly<Record<string, string | undefined>>, first: number, stride: number): void {
  const steps = Number(env.QUORATE_STEPS ?? STEPS);
  const only = env.QUORATE_SEED;
  const rounds = Number(env.QUORATE_ROUNDS ?? quickRounds);
  const all = only === undefined ? Array.from({ length: rounds }, (_, seed) => seed) : [Number(only)];
  const seeds = all.filter((seed) => seed % stride === first);
  const totals = { committed: 0, elections: 0, changes: 0, snapshots: 0, reads: 0, crashes: 0 };
  const names = Object.keys(totals) as (keyof typeof totals)[];
  for (const seed of seeds) {
    const outcome = runSeed(seed, steps);
    if (outcome.failure !== undefined) {
      const set = env.QUORATE_STEPS === undefined ? '' : `QUORATE_STEPS=${steps} `;
      const again = `QUORATE_SEED=${seed} ${set}npm test -- packages/raft/src/testing/cluster`;
      throw new Error(`seed ${seed}: ${reportFailure(outcome, again)}`, { cause: outcome.failure });
    }
    for (const name of names) totals[name] += outcome.activity[name];
  }
  if (seeds.length < 100 || steps < STEPS) return;
  for (const name of names) {
    const average = totals[name] / seeds.length;
    assert(average >= activityMin[name], `the runs prove little: ${average} ${name} in each`);
  }
}
