// Runs random clusters until one fails. This module runs in the process of a mutation; see mutations.ts.

import type { Verdict } from '../../../scripts/mutations/report.ts';
import { verdictOfError } from '../../../scripts/mutations/report.ts';
import { runSeed } from '../src/testing/cluster/run.ts';
import { STEPS } from '../src/testing/cluster/seeds.ts';

export async function search(
  { from, seeds }: { from: number; seeds: number },
  onSeed: (seed: number) => void,
): Promise<Verdict> {
  for (let seed = from; seed < from + seeds; seed++) {
    onSeed(seed);
    const { failure } = runSeed(seed, STEPS);
    // The checks of the clusters throw the same error as the assertions of the library.
    if (failure !== undefined) return verdictOfError(failure);
  }
  return { kind: 'passed' };
}
