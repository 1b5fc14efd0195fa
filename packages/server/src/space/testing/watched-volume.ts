import { setImmediate } from 'node:timers/promises';
import { type DiskOperation, MemoryDisk, silentLogger, type VolumeSpace } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { MetricsRegistry } from '@quorate/telemetry';
import { DiskSpace, type MemberFiles } from '../disk-space.ts';

export const mebibyte = 1024 * 1024;
const reservePath = '/data/member/quorate.reserve';

/** A volume whose reserve has 1 MiB. Only the reserve and another program take space. */
export class Volume extends MemoryDisk {
  otherBytes = 0;
  totalBytes = 16 * mebibyte;
  /** Writes fail although the volume has free space, as with a quota of the user. */
  isOverQuota = false;
  failing: DiskOperation | undefined;
  lacksInodes = false;
  measurements = 0;
  private reserve: { size(): number } | undefined;

  constructor() {
    super();
    this.onOperation = (operation) => {
      const isFull = operation === 'write' && (this.isOverQuota || this.availableBytes <= 0);
      return isFull || operation === this.failing ? 'no-space' : undefined;
    };
  }

  get reserveBytes(): number | undefined {
    return this.reserve?.size();
  }

  get availableBytes(): number {
    return this.totalBytes - this.otherBytes - (this.reserveBytes ?? 0);
  }

  fill(): void {
    this.otherBytes += this.availableBytes;
  }

  override async open(...given: Parameters<MemoryDisk['open']>) {
    const file = await super.open(...given);
    if (given[0] === reservePath) this.reserve ??= await super.open(reservePath);
    return file;
  }

  async space(): Promise<VolumeSpace> {
    this.measurements++;
    return { totalBytes: this.totalBytes, availableBytes: this.availableBytes, lacksInodes: this.lacksInodes };
  }
}

/** Starts to watch a volume. `pass` lets seconds pass, and `lines` has the warnings. */
export async function watch(volume = new Volume(), unsafeNoFsync = false) {
  await volume.makeDirectory('/data/member/snap');
  const [clock, lines] = [new ManualClock(), [] as string[]];
  const log = (message: string) => void lines.push(message);
  const logger = { ...silentLogger, warn: log, error: log };
  const deps = { clock, disk: volume, logger, metrics: new MetricsRegistry() };
  const space = new DiskSpace(deps, { dataDir: '/data', walDir: '', unsafeNoFsync });
  const pass = async (seconds: number) => {
    for (let i = 0; i <= 4 * seconds; i++) {
      await setImmediate();
      if (i < 4 * seconds) clock.advance(250);
    }
  };
  const create = (name: string) => space.disk.open(`/data/member/snap/${name}`, { write: true, create: true });
  const allocations: Parameters<MemberFiles['allocateLog']>[0][] = [];
  space.start({ databaseBytes: () => 100 * mebibyte, allocateLog: (allocation) => void allocations.push(allocation) });
  await pass(0);
  return { ...deps, volume, space, lines, pass, create, allocations };
}
