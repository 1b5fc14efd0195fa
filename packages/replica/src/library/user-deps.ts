import { SliceScheduler } from '@quorate/base';
import { MachineWaits } from './machine-waits.ts';
import type { NodeDeps } from './node-context.ts';
import type { Settings } from './settings.ts';
import type { SnapshotDeps } from './state/snapshot-stream.ts';

/** Returns what the calls of the user's machine need. */
export function userDepsOf(
  { clock, disk, logger }: Pick<NodeDeps, 'clock' | 'disk' | 'logger'>,
  { machine, codec, version }: Settings,
  checkRunning: () => void,
): SnapshotDeps {
  return {
    clock,
    disk,
    logger,
    machine,
    codec,
    version,
    checkRunning,
    instanceOf: ({ instance }) => instance ?? '',
    slices: new SliceScheduler(clock),
    waits: new MachineWaits(),
    liveRecords: new Set(),
  };
}
