import { parentPort, workerData } from 'node:worker_threads';
import { type ModelName, models } from '../models.ts';
import { makeSimulationDeps } from './simulation-deps.ts';

/** Runs the received seeds of a model test one after the other. */
parentPort?.on('message', async (seed: number) =>
  parentPort?.postMessage(await models[workerData as ModelName](seed, makeSimulationDeps())),
);
