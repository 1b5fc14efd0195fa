import { runAutopilotModel } from './autopilot-model/run-autopilot-model.ts';
import { runBackupModel } from './backup-model/run-backup-model.ts';
import { runClientModel } from './client-model/run-client-model.ts';
import { runDiskModel } from './disk-model/run-disk-model.ts';
import { runReplicaModel } from './replica-model/run-replica-model.ts';

/** The model tests of the libraries, the autopilot, the backup and bad disks. */
export const models = {
  client: runClientModel,
  replica: runReplicaModel,
  autopilot: runAutopilotModel,
  backup: runBackupModel,
  disks: runDiskModel,
};

export type ModelName = keyof typeof models;
