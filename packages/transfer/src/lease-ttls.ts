const cachedLeasesMax = 10_000;

/** Caches the granted TTLs of the leases of a cluster. */
export class LeaseTtls {
  private readonly read: (id: bigint) => Promise<number>;
  private readonly cache = new Map<bigint, number>();

  /** @param read returns the granted seconds of a lease, or 0 if it has ended */
  constructor(read: (id: bigint) => Promise<number>) {
    this.read = read;
  }

  /** Returns undefined if there is no such lease. */
  async secondsOf(id: bigint): Promise<number | undefined> {
    if (id === 0n) return undefined;
    const seconds = this.cache.get(id) ?? (await this.read(id));
    if (this.cache.size >= cachedLeasesMax) this.cache.clear();
    this.cache.set(id, seconds);
    return seconds > 0 ? seconds : undefined;
  }

  clear(): void {
    this.cache.clear();
  }
}
