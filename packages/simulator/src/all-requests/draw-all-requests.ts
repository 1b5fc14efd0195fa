import type { Random } from '@quorate/base';
import { pick, sourceOf } from '@quorate/simulated-io';
import type { WatchHubOptions } from '@quorate/state-machine';
import type { Scenario } from '../scenario.ts';

/** Lets the clients of a scenario send every kind of request, and gives the watches of its members small limits. */
export function withAllRequests(scenario: Scenario): Scenario {
  const random = sourceOf(scenario.seed, 'watch limits');
  return {
    ...scenario,
    hasAllRequests: true,
    // A queue needs at least two clients.
    lockClients: Math.max(2, scenario.lockClients),
    watchLimits: Array.from({ length: scenario.members }, () => drawWatchLimits(random)),
  };
}

/** With these limits a transaction of a few puts is a long revision, and most responses of catch-up fill a stream. */
function drawWatchLimits(random: Random): WatchHubOptions {
  return {
    changesPerStepMax: pick(random, [1, 1, 3, 8]),
    changesPerSliceMax: pick(random, [3, 50, 8_192]),
    revisionsPerBatchMax: pick(random, [1, 5, 1_000]),
    batchBytesMax: pick(random, [100, 1_000, 65_536]),
    nearRevisions: pick(random, [0, 10, 1_000]),
    fragmentBytes: pick(random, [200, 10_000]),
    revisionBytesMax: pick(random, [300, 2_000, 1_000_000]),
    heldBytesMax: pick(random, [0, 4_000, 1_000_000]),
  };
}
