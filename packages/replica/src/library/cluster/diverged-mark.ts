import { type Disk, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { writeFileDurably } from '@quorate/storage';
import { ReplicaError } from '../replica-error.ts';
import type { Settings } from '../settings.ts';

const pathOf = ({ dataDir }: Settings): string => `${dataDir}/replica/diverged`;

/**
 * Records the error, because the wrong state may be in a snapshot or in the machine, and a supervisor starts the node
 * again.
 */
export async function markDiverged(disk: Disk, settings: Settings, { message }: ReplicaError): Promise<void> {
  await writeFileDurably(disk, pathOf(settings), utf8ToBytes(message));
}

/** @throws ReplicaError replica/diverged */
export async function checkDivergedMark(disk: Disk, settings: Settings): Promise<void> {
  if (!settings.compareStates || !(await disk.exists(pathOf(settings)))) return;
  const message = utf8FromBytes(await disk.readFile(pathOf(settings)));
  throw new ReplicaError('replica/diverged', `an earlier run has stopped with this error: ${message}`);
}
