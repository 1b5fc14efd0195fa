import {
  type Clock,
  type Counter,
  type Logger,
  type Metrics,
  MinHeap,
  noMetrics,
  silentLogger,
  type Timer,
} from '@quorate/base';
import type { Lease } from './lease.ts';
import type { LeaseObserver, Lessor } from './lessor.ts';
import { spreadExpiries } from './spread-expiries.ts';

/** Leases with the same time keep the order in which they were granted. */
const grantOrderOf = (lease: Lease): number => lease.grantOrder;

export interface LeaseCheckpoint {
  readonly id: bigint;
  readonly remainingTtl: number;
}

export interface LeaseExpiryDeps {
  readonly clock: Clock;
  readonly lessor: Lessor;
  /** Proposes to revoke these expired leases. If a lease still exists after `retryMs`, it is proposed again. */
  readonly revoke: (ids: readonly bigint[]) => void;
  /**
   * Proposes at most 1000 checkpoints and resolves when they are applied. It is undefined when lease checkpoints are
   * disabled.
   */
  readonly checkpoint?: (checkpoints: readonly LeaseCheckpoint[]) => Promise<void>;
  readonly logger?: Logger;
  readonly metrics?: Metrics;
}

export interface LeaseExpiryOptions {
  readonly scanIntervalMs?: number;
  readonly expiredPerScanMax?: number;
  /**
   * An expired lease that still exists after this time is proposed for revocation again. The time equals the request
   * timeout.
   */
  readonly retryMs?: number;
  readonly checkpointIntervalMs?: number;
}

const defaults: Required<LeaseExpiryOptions> = {
  scanIntervalMs: 500,
  expiredPerScanMax: 500,
  retryMs: 7000,
  checkpointIntervalMs: 5 * 60 * 1000,
};

/** One turn of the event loop examines at most this many leases, which takes well under a millisecond. */
const leasesPerTurnMax = 2000;
const checkpointsPerEntryMax = 1000;

/** {@link LeaseExpiry.renew} returns one of these values instead of a TTL when it fails. */
export const renewError = { notFound: 0, notPrimary: -1 } as const;

/**
 * Expires and renews leases. It is active on the leader only, which etcd calls the primary lessor.
 *
 * A renewal changes only `lease.expiryMs` and costs O(1). The heap entry keeps its old time, and the scan moves it when
 * that time comes.
 */
export class LeaseExpiry implements LeaseObserver {
  private readonly deps: LeaseExpiryDeps;
  private readonly clock: Clock;
  private readonly lessor: Lessor;
  private readonly logger: Logger;
  private readonly options: Required<LeaseExpiryOptions>;
  private isPromoted = false;
  private demotedMs = 0;
  /** While this member is the primary, every lease has exactly one entry here. A revoked lease has at most one. */
  private readonly expiries = new MinHeap(grantOrderOf);
  private readonly checkpoints = new MinHeap(grantOrderOf);
  private revokedInHeap = 0;
  private scanTimer: Timer | undefined = undefined;
  private scanEpoch = 0;
  private scannedMs = 0;
  /** If the last scan has followed a pause of this member, this is the time of the scan before the pause. */
  private pausedMs: number | undefined = undefined;
  /** Holds the callbacks of renewals that wait until their expired lease is revoked. */
  private readonly pendingRenewals = new Map<Lease, ((result: number) => void)[]>();
  private readonly renewedCounter: Counter;

  constructor(deps: LeaseExpiryDeps, options: LeaseExpiryOptions = {}) {
    this.deps = deps;
    this.clock = deps.clock;
    this.lessor = deps.lessor;
    this.logger = deps.logger ?? silentLogger;
    this.options = { ...defaults, ...options };
    const metrics = deps.metrics ?? noMetrics;
    this.renewedCounter = metrics.counter('etcd_debugging_lease_renewed_total', 'Renewals on the leader');
    deps.lessor.observe(this);
  }

  get isPrimary(): boolean {
    return this.isPromoted;
  }

  /**
   * Makes this member the primary. Call it when the leader has applied the first entry of its term.
   *
   * Every lease starts again with the TTL of its last checkpoint, or else with its full TTL, plus `extendMs` (at
   * least the election timeout).
   */
  promote(extendMs: number): void {
    this.demote();
    this.isPromoted = true;
    const now = this.clock.nowMs();
    this.scannedMs = now;
    this.pausedMs = undefined;
    for (const lease of spreadExpiries(this.lessor.all(), now + extendMs)) {
      lease.isExpiryEstimated = true;
      lease.reportedMs = 0;
      lease.pendingCheckpointSeconds = 0;
      this.expiries.push(lease.expiryMs, lease);
      this.scheduleCheckpoint(lease, now);
    }
    this.scheduleScan();
  }

  /**
   * Returns the time that a lease had left when this member stopped being the primary. Returns undefined for a lease
   * that was granted afterwards.
   */
  remainingMsAtDemotion({ expiryMs }: Lease): number | undefined {
    return expiryMs === Number.POSITIVE_INFINITY ? undefined : Math.max(0, Math.ceil(expiryMs - this.demotedMs));
  }

  /**
   * Replaces the estimates of the promotion with the expiries that the previous primary has handed over. A lease that
   * was granted or renewed meanwhile keeps its expiry.
   */
  adoptExpiries(expiriesMs: ReadonlyMap<bigint, number>): void {
    for (const lease of this.lessor.all()) {
      const expiryMs = expiriesMs.get(lease.id);
      if (expiryMs === undefined) continue;
      if (lease.isExpiryEstimated) lease.expiryMs = Math.min(lease.expiryMs, Math.max(expiryMs, lease.reportedMs));
      lease.isExpiryEstimated = false;
    }
    this.reorder();
  }

  /** Takes back a part of the time that the promotion has added, from the leases that still have their estimates. */
  shortenEstimates(byMs: number): void {
    for (const lease of this.lessor.all())
      if (lease.isExpiryEstimated) lease.expiryMs = Math.max(lease.expiryMs - byMs, lease.reportedMs);
    this.reorder();
  }

  private reorder(): void {
    if (!this.isPromoted) return;
    this.expiries.clear();
    this.revokedInHeap = 0;
    for (const lease of this.lessor.all()) this.expiries.push(lease.expiryMs, lease);
    // The next transfer may come before the first regular scan.
    this.scan(this.scanEpoch, 0);
  }

  /** Stops the expiry of leases, because this member is no longer the leader. */
  demote(): void {
    if (this.isPromoted) this.demotedMs = this.clock.nowMs();
    this.isPromoted = false;
    this.scanEpoch++;
    this.scanTimer?.cancel();
    this.scanTimer = undefined;
    this.expiries.clear();
    this.checkpoints.clear();
    this.revokedInHeap = 0;
    const waiting = [...this.pendingRenewals.values()].flat();
    this.pendingRenewals.clear();
    for (const resolve of waiting) resolve(renewError.notPrimary);
  }

  /**
   * Renews a lease without a log entry.
   * @returns the TTL in seconds or a value of {@link renewError}. The result is a promise when a log entry must be
   * applied first: an expired lease is never revived, so its renewal waits for the revocation, and a lease with a
   * checkpoint needs that checkpoint cleared.
   */
  renew(id: bigint): number | Promise<number> {
    if (!this.isPromoted) return renewError.notPrimary;
    const lease = this.lessor.get(id);
    if (lease === undefined) return renewError.notFound;
    const now = this.clock.nowMs();
    if (this.isExpired(lease, now)) {
      return new Promise((resolve) => {
        const others = this.pendingRenewals.get(lease);
        if (others === undefined) this.pendingRenewals.set(lease, [resolve]);
        else others.push(resolve);
      });
    }
    if ((lease.remainingTtlSeconds > 0 || lease.pendingCheckpointSeconds > 0) && this.deps.checkpoint !== undefined) {
      // A checkpoint that follows the next entry must already have the new time.
      this.extend(lease, now);
      const { pendingCheckpointSeconds } = lease;
      return this.deps.checkpoint([{ id, remainingTtl: 0 }]).then(() => {
        // A checkpoint whose proposal has failed can no longer follow this entry.
        if (lease.pendingCheckpointSeconds === pendingCheckpointSeconds) lease.pendingCheckpointSeconds = 0;
        return this.renewAfterCheckpoint(lease);
      });
    }
    return this.completeRenewal(lease, now);
  }

  /** Extends a living lease when its renewal arrives, so that the lease does not expire while the renewal waits. */
  beginRenewal(id: bigint): void {
    const lease = this.lessor.get(id);
    const now = this.clock.nowMs();
    if (this.isPromoted && lease !== undefined && !this.isExpired(lease, now)) this.extend(lease, now);
  }

  /**
   * Returns the whole seconds left, truncated toward zero, or undefined when this member is not the primary. The number
   * is negative when an expired lease is not revoked yet.
   *
   * The result is a promise to a client. So it does not exceed the TTL with which the next leader would start, and
   * a better estimate does not end the lease sooner.
   */
  remainingSeconds(lease: Lease): number | undefined {
    if (!this.isPromoted) return undefined;
    const now = this.clock.nowMs();
    const { ttlSeconds, remainingTtlSeconds, pendingCheckpointSeconds } = lease;
    const secondsMax = Math.min(ttlSeconds, remainingTtlSeconds || ttlSeconds, pendingCheckpointSeconds || ttlSeconds);
    const seconds = Math.min(Math.trunc((lease.expiryMs - now) / 1000), secondsMax);
    if (lease.isExpiryEstimated) lease.reportedMs = Math.max(lease.reportedMs, now + seconds * 1000);
    return seconds < 0 && this.isExpired(lease, now) ? seconds : Math.max(0, seconds);
  }

  /**
   * Returns the ids of all leases. The primary sorts them by remaining time, then by order of grant. Other members do
   * not sort them.
   */
  list(): bigint[] {
    const leases = [...this.lessor.all()];
    if (this.isPromoted) leases.sort((a, b) => a.expiryMs - b.expiryMs || a.grantOrder - b.grantOrder);
    return leases.map((lease) => lease.id);
  }

  granted(lease: Lease): void {
    if (!this.isPromoted) return;
    const now = this.clock.nowMs();
    lease.expiryMs = now + lease.ttlSeconds * 1000;
    this.expiries.push(lease.expiryMs, lease);
    this.scheduleCheckpoint(lease, now);
  }

  revoked(lease: Lease): void {
    if (!this.isPromoted) return;
    this.revokedInHeap++;
    if (this.revokedInHeap > 1024 && this.revokedInHeap > this.expiries.size / 2) {
      this.expiries.removeWhere((lease) => lease.isRevoked);
      this.checkpoints.removeWhere((lease) => lease.isRevoked);
      this.revokedInHeap = 0;
    }
    const waiting = this.pendingRenewals.get(lease);
    if (waiting === undefined) return;
    this.pendingRenewals.delete(lease);
    for (const resolve of waiting) resolve(renewError.notFound);
  }

  private renewAfterCheckpoint(lease: Lease): number | Promise<number> {
    if (!this.isPromoted) return renewError.notPrimary;
    if (lease.isRevoked) return renewError.notFound;
    const now = this.clock.nowMs();
    // The lease may have expired while its checkpoint was being cleared. Its renewal then waits for the revocation.
    return this.isExpired(lease, now) ? this.renew(lease.id) : this.completeRenewal(lease, now);
  }

  private completeRenewal(lease: Lease, now: number): number {
    this.extend(lease, now);
    this.renewedCounter.add(1);
    return lease.ttlSeconds;
  }

  private extend(lease: Lease, now: number): void {
    // The expiry must never move back: promotion may have set a later one, and the heap entry would then be visited too
    // late.
    lease.expiryMs = Math.max(lease.expiryMs, now + lease.ttlSeconds * 1000);
    lease.isExpiryEstimated = false;
  }

  private isExpired(lease: Lease, now: number): boolean {
    return lease.expiryMs <= this.expiredUntilMs(now);
  }

  /**
   * Returns the latest expiry that counts now. Renewals from a pause of this member still wait in its sockets, so the
   * time of a pause counts only from the second scan after the pause.
   */
  private expiredUntilMs(now: number): number {
    return this.isScanOverdue(now) ? this.scannedMs : (this.pausedMs ?? now);
  }

  private isScanOverdue(now: number): boolean {
    return now - this.scannedMs > 2 * this.options.scanIntervalMs;
  }

  private scheduleScan(): void {
    const scan = () => {
      const now = this.clock.nowMs();
      this.pausedMs = this.isScanOverdue(now) ? this.scannedMs : undefined;
      this.scannedMs = now;
      this.scheduleScan();
      this.scan(this.scanEpoch, 0);
      this.scanCheckpoints();
    };
    this.scanTimer = this.clock.setTimer(this.options.scanIntervalMs, scan, 'approximate');
  }

  /**
   * Proposes to revoke expired leases. If one turn examines `leasesPerTurnMax` leases, the scan continues in the next
   * turn.
   */
  private scan(epoch: number, proposedBefore: number): void {
    if (epoch !== this.scanEpoch) return;
    const now = this.clock.nowMs();
    const untilMs = this.expiredUntilMs(now);
    const expired: bigint[] = [];
    const expiredMax = this.options.expiredPerScanMax - proposedBefore;
    let visits = 0;
    while (this.expiries.firstKey <= untilMs && expired.length < expiredMax && visits < leasesPerTurnMax) {
      visits++;
      const lease = this.expiries.pop();
      if (lease.isRevoked) {
        this.revokedInHeap--;
      } else if (lease.expiryMs > untilMs) {
        this.expiries.push(lease.expiryMs, lease);
      } else {
        expired.push(lease.id);
        this.expiries.push(now + this.options.retryMs, lease);
      }
    }
    if (visits === leasesPerTurnMax) this.clock.defer(() => this.scan(epoch, proposedBefore + expired.length));
    if (expired.length > 0) this.deps.revoke(expired);
  }

  private scheduleCheckpoint(lease: Lease, now: number): void {
    if (this.deps.checkpoint === undefined) return;
    if (lease.expiryMs - now > this.options.checkpointIntervalMs) {
      this.checkpoints.push(now + this.options.checkpointIntervalMs, lease);
    }
  }

  private scanCheckpoints(): void {
    const now = this.clock.nowMs();
    const due: Lease[] = [];
    while (this.checkpoints.firstKey <= now && due.length < checkpointsPerEntryMax) {
      const lease = this.checkpoints.pop();
      if (lease.isRevoked || lease.expiryMs <= now) continue;
      due.push(lease);
      lease.pendingCheckpointSeconds = Math.ceil((lease.expiryMs - now) / 1000);
      this.scheduleCheckpoint(lease, now);
    }
    if (due.length === 0) return;
    const checkpoints = due.map((lease) => ({ id: lease.id, remainingTtl: lease.pendingCheckpointSeconds }));
    this.deps.checkpoint?.(checkpoints).then(
      () => {
        for (const lease of due) lease.pendingCheckpointSeconds = 0;
      },
      (error: unknown) => this.logger.warn('failed to checkpoint leases', { error }),
    );
  }
}
