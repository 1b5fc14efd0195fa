/** The simulated cluster, for the model test of the library. This module is not published. */

export { type SimulatedHost, SimulatedReplicas } from './simulated-replicas.ts';
