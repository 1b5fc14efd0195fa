import { runClientModel } from './client-model/run-client-model.ts';
import { runReplicaModel } from './replica-model/run-replica-model.ts';

/** The model tests of the libraries. */
export const models = { client: runClientModel, replica: runReplicaModel };

export type ModelName = keyof typeof models;
