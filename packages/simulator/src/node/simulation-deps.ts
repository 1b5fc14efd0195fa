import { createHash } from 'node:crypto';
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
    sha1: (bytes) => createHash('sha1').update(bytes).digest(),
    sha256: () => {
      const hash = createHash('sha256');
      return { update: (bytes) => void hash.update(bytes), finish: () => hash.digest() };
    },
    ...(onTrace === undefined ? {} : { onTrace }),
  };
}
