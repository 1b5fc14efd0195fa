import { parentPort } from 'node:worker_threads';
import { runClientModel } from '../client-model/run-client-model.ts';
import { makeSimulationDeps } from './simulation-deps.ts';

/** Runs the received seeds of the client model one after the other. */
parentPort?.on('message', async (seed: number) =>
  parentPort?.postMessage(await runClientModel(seed, makeSimulationDeps())),
);
