// Runs random clusters until one fails. This module runs in the process of a mutation; see mutations.mjs.
import { verdictOfError } from '../../../scripts/mutations/report.mjs';
import { runSeed } from '../dist/testing/cluster/run.js';
import { STEPS } from '../dist/testing/cluster/seeds.js';

/**
 * @param {{ from: number, seeds: number }} options
 * @param {(seed: number) => void} onSeed
 * @returns {Promise<import('../../../scripts/mutations/report.mjs').Verdict>}
 */
export async function search({ from, seeds }, onSeed) {
  for (let seed = from; seed < from + seeds; seed++) {
    onSeed(seed);
    const { failure } = runSeed(seed, STEPS);
    // The checks of the clusters throw the same error as the assertions of the library.
    if (failure !== undefined) return verdictOfError(failure);
  }
  return { kind: 'passed' };
}
