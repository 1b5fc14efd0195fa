import { createHash } from 'node:crypto';
import { BufferPool } from '@quorate/base';
import { sha1, sha256 } from '@quorate/base/node';
import type { TraceListener } from '@quorate/simulated-io';
import { runSteps } from '@quorate/simulated-io/node';
import type { SimulationDeps } from '../cluster/simulated-cluster.ts';

/** Returns the Node.js functions that a simulation needs. Released memory is overwritten from then on. */
export function makeSimulationDeps(onTrace?: TraceListener): SimulationDeps {
  BufferPool.overwritesReleased = true;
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
