import { runAutopilotModel } from './autopilot-model/run-autopilot-model.ts';
import { runClientModel } from './client-model/run-client-model.ts';
import { runReplicaModel } from './replica-model/run-replica-model.ts';

/** The model tests of the libraries and of the autopilot. */
export const models = { client: runClientModel, replica: runReplicaModel, autopilot: runAutopilotModel };

export type ModelName = keyof typeof models;
