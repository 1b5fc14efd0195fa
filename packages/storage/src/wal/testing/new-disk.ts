import { MemoryDisk, noMetrics, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import type { WalDeps } from '../types.ts';

/** Creates the durable directory `/member` on a disk, and returns the dependencies of a log on that disk. */
export async function newDisk(disk = new MemoryDisk()): Promise<{ disk: MemoryDisk; deps: WalDeps }> {
  await disk.makeDirectory('/member');
  await disk.syncDirectory('/');
  return { disk, deps: { disk, clock: new NodeClock(), logger: silentLogger, metrics: noMetrics } };
}
