import { Fifo } from '@quorate/base';
import type { LeaseRecord } from '../format/records.ts';

const lookupsMax = 32;
/** Limits the queue, the results and the cache. A lease beyond the first two is restored with the default TTL. */
const leasesMax = 100_000;

/** Asks the cluster for the TTLs of the leases that puts use, because a watch tells only their ids. */
export class LeaseLookups {
  private readonly read: (id: bigint) => Promise<number>;
  private readonly onIdle: () => void;
  private readonly queue = new Fifo<{ readonly id: bigint; readonly revision: number }>();
  private readonly known = new Set<bigint>();
  private found: LeaseRecord[] = [];
  private active = 0;
  private hasDeletes = false;

  /** @param read returns the granted seconds of a lease, or 0 if it has ended */
  constructor(read: (id: bigint) => Promise<number>, onIdle: () => void) {
    this.read = read;
    this.onIdle = onIdle;
  }

  get isIdle(): boolean {
    return this.active === 0;
  }

  get hasResults(): boolean {
    return this.found.length > 0;
  }

  onPut(id: bigint, revision: number): void {
    if (id === 0n || this.known.has(id) || this.queue.length + this.found.length >= leasesMax) return;
    this.known.add(id);
    this.queue.push({ id, revision });
    this.resume();
  }

  onDelete(): void {
    this.hasDeletes = true;
  }

  take(): LeaseRecord[] {
    const { found } = this;
    this.found = [];
    // A delete may be the end of a lease, whose id a client can grant again with another TTL.
    if (this.hasDeletes || this.known.size >= leasesMax) this.known.clear();
    this.hasDeletes = false;
    return found;
  }

  /** Continues after a failure. */
  resume(): void {
    if (this.active < lookupsMax && this.queue.length > 0) void this.work();
  }

  private async work(): Promise<void> {
    this.active++;
    for (let next = this.queue.shift(); next !== undefined; next = this.queue.shift()) {
      try {
        const ttlSeconds = await this.read(next.id);
        if (ttlSeconds > 0) this.found.push({ ...next, ttlSeconds });
      } catch {
        this.queue.push(next);
        break;
      }
    }
    if (--this.active === 0) this.onIdle();
  }
}
