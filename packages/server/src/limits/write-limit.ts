import type { Counter, Metrics } from '@quorate/base';
import type { Growth, KeysSize } from '@quorate/state-machine';
import { type LimitedResource, limitedResources, type WriteLimitConfig } from '../config/write-limits-config.ts';
import { GrowthAllowance } from './growth-allowance.ts';

/** Describes what a request needs from a limit. No number is negative. */
export interface Demand extends KeysSize {
  readonly puts: number;
  /** The puts that add bytes, from all branches. */
  readonly growing: readonly Growth[];
}

/** Holds one limit and its usage on this member. */
export class WriteLimit {
  readonly config: WriteLimitConfig;
  /** The sizes of the ranges that count for the limit. They do not overlap. */
  sizes: readonly KeysSize[] = [];
  readonly allowance = new GrowthAllowance();
  private readonly metrics: Metrics;
  private readonly puts: Counter;
  private readonly exceeded = new Map<LimitedResource, Counter>();
  /** The growth of the accepted writes that have no result yet. */
  private readonly reserved = { keys: 0, bytes: 0 };
  /** The token bucket holds the puts of one second. A large transaction can leave it below zero. */
  private tokens: number;
  private refilledMs = 0;

  constructor(metrics: Metrics, config: WriteLimitConfig) {
    const { name, mode, max } = config;
    this.metrics = metrics;
    this.config = config;
    this.tokens = max['writes-per-second'];
    this.puts = metrics.counter('quorate_limit_writes_total', 'The number of puts that a write limit has accepted.', {
      name,
    });
    for (const resource of limitedResources.filter((one) => this.bounds(one))) {
      metrics.gauge('quorate_limit_max', 'The maximum of a write limit.', { name, resource }).set(max[resource]);
      const help = 'The number of requests above a write limit. The member has rejected them if the mode is enforce.';
      this.exceeded.set(resource, metrics.counter('quorate_limit_exceeded_total', help, { name, resource, mode }));
    }
  }

  get boundsSize(): boolean {
    return this.bounds('bytes') || this.bounds('keys');
  }

  /** Returns the first resource that the demand exceeds, and counts the excess. */
  check(demand: Demand, nowMs: number): LimitedResource | undefined {
    this.refill(nowMs);
    let resource: LimitedResource;
    if (!this.fitsBytes(demand)) resource = 'bytes';
    else if (!this.fitsKeys(demand)) resource = 'keys';
    else if (!this.hasTokens(demand.puts)) resource = 'writes-per-second';
    else return undefined;
    this.exceeded.get(resource)?.add(1);
    return resource;
  }

  /** Counts a request that the member proposes. Its growth stays reserved until {@link release}. */
  accept(demand: Demand): void {
    // A limit that only warns builds up no debt, so it warns about as many writes as it would reject.
    if (this.hasTokens(demand.puts)) this.tokens -= demand.puts;
    this.puts.add(demand.puts);
    this.reserved.keys += demand.keys;
    this.reserved.bytes += demand.bytes;
  }

  release(demand: Demand): void {
    this.reserved.keys -= demand.keys;
    this.reserved.bytes -= demand.bytes;
  }

  showUsage(): void {
    const { name } = this.config;
    const help = 'The bytes or the keys that count for a write limit.';
    for (const resource of ['bytes', 'keys'] as const) {
      if (this.boundsSize) this.metrics.gauge('quorate_limit_usage', help, { name, resource }).set(this.used(resource));
    }
  }

  private bounds(resource: LimitedResource): boolean {
    return this.config.max[resource] !== Infinity;
  }

  private used(resource: keyof KeysSize): number {
    let sum = 0;
    for (const size of this.sizes) sum += size[resource];
    return sum;
  }

  /** A write that adds no key always fits, also above the limit. */
  private fitsKeys({ keys }: Demand): boolean {
    return keys === 0 || this.used('keys') + this.reserved.keys + keys <= this.config.max.keys;
  }

  /** The keys get new allowances only when the usage is within the limit again, so the excess is bounded. */
  private fitsBytes({ bytes, growing }: Demand): boolean {
    const freeBytes = this.config.max.bytes - this.used('bytes') - this.reserved.bytes;
    if (freeBytes >= 0) this.allowance.reset();
    return bytes <= freeBytes || this.allowance.admit(growing);
  }

  private refill(nowMs: number): void {
    if (!this.bounds('writes-per-second')) return;
    const rate = this.config.max['writes-per-second'];
    this.tokens = Math.min(rate, this.tokens + ((nowMs - this.refilledMs) * rate) / 1000);
    this.refilledMs = nowMs;
  }

  /** A transaction with more puts than the bucket holds needs a full bucket. */
  private hasTokens(puts: number): boolean {
    return this.tokens >= Math.max(1, Math.min(puts, this.config.max['writes-per-second']));
  }
}
