import { createHash } from 'node:crypto';
import { sha1, sha256 } from '@quorate/base/node';
import type { TraceListener } from '@quorate/simulated-io';
import { runSteps } from '@quorate/simulated-io/node';
import type { SimulationDeps } from '../cluster/simulated-cluster.ts';

/** Returns the Node.js functions that a simulation needs. */
export function makeSimulationDeps(onTrace?: TraceListener): SimulationDeps {
  return {
    runSteps,
    digest: () => {
      const hash = createHash('sha256');
      return { update: (text) => void hash.update(text), finish: () => hash.digest('hex') };
    },
    sha1,
    sha256,
    ...(onTrace === undefined ? {} : { onTrace }),
  };
}
