import { etcdserverpb, services } from '@quorate/api';
import type { Clock, Timer } from '@quorate/base';
import type { Caller } from '../connection/caller.ts';
import type { StreamCall } from '../connection/stream-call.ts';
import type { Lease } from './lease.ts';

const { LeaseKeepAliveRequest, LeaseKeepAliveResponse } = etcdserverpb;
const { path } = services.Lease.methods.LeaseKeepAlive;

/** The client checks its leases at least this often. Only an expiry causes more than ten checks in a second. */
const checkMsMax = 1_000;
const checkMsMin = 100;
/** The time after which the client asks another member, if this is shorter than a quarter of the time to live. */
const responseMsMax = 2_000;
/** That time doubles with each move, up to this factor. Otherwise no response of a slow cluster would come in time. */
const backoffMax = 16;
const reopenMs = 100;

interface Renewal {
  readonly lease: Lease;
  dueMs: number;
  /** The time at which the unanswered request was sent. */
  sentMs: number | undefined;
  /** The time at which the lease seemed to be expired by the wall clock, and not by the monotonic one. */
  wallClockExpiredMs: number | undefined;
}

/** Renews leases on one stream, each after a third of its time to live. */
export class LeaseRenewal {
  private readonly clock: Clock;
  private readonly caller: Caller;
  private readonly onExpired: (lease: Lease) => void;
  private readonly renewals = new Map<bigint, Renewal>();
  private stream: StreamCall | undefined;
  private isOpen = false;
  private timer: Timer | undefined;
  private timerDueMs = 0;
  private openAfterMs = 0;
  private backoff = 1;

  /** @param onExpired receives a lease that was not renewed in time, which the cluster may still have */
  constructor(clock: Clock, caller: Caller, onExpired: (lease: Lease) => void = () => {}) {
    this.onExpired = onExpired;
    this.clock = clock;
    this.caller = caller;
  }

  get leases(): readonly Lease[] {
    return [...this.renewals.values()].map(({ lease }) => lease);
  }

  find(id: bigint): Lease | undefined {
    return this.renewals.get(id)?.lease;
  }

  add(lease: Lease): void {
    const dueMs = this.clock.nowMs() + intervalMs(lease);
    const renewal = { lease, dueMs, sentMs: undefined, wallClockExpiredMs: undefined };
    this.renewals.set(lease.id, renewal);
    this.schedule([renewal]);
  }

  remove(lease: Lease): void {
    this.renewals.delete(lease.id);
    if (this.renewals.size > 0) return;
    this.backoff = 1;
    this.timer?.cancel();
    this.timer = undefined;
    this.stream?.cancel();
    this.forgetStream();
  }

  /** Never postpones the next check. Otherwise a program that grants leases all the time would renew none. */
  private schedule(renewals: Iterable<Renewal> = this.renewals.values()): void {
    if (this.renewals.size === 0) return;
    const nowMs = this.clock.nowMs();
    let delayMs = checkMsMax;
    for (const { lease, dueMs } of renewals) {
      // A renewal may be late, but an expiry may not: the cluster can then give a lock to another client.
      const leftMs = lease.renewedAtMs + lease.ttlSeconds * 1000 - nowMs;
      delayMs = Math.min(delayMs, Math.max(checkMsMin, dueMs - nowMs), Math.max(1, leftMs));
    }
    if (this.timer !== undefined && this.timerDueMs <= nowMs + delayMs) return;
    this.timer?.cancel();
    this.timerDueMs = nowMs + delayMs;
    this.timer = this.clock.setTimer(delayMs, () => this.check());
  }

  private check(): void {
    this.timer = undefined;
    const nowMs = this.clock.nowMs();
    let isUnanswered = false;
    for (const renewal of [...this.renewals.values()]) {
      if (this.isExpired(renewal, nowMs)) {
        this.lose(renewal.lease, 'the lease was not renewed in time');
        this.onExpired(renewal.lease);
        continue;
      }
      const { lease, sentMs } = renewal;
      if (sentMs === undefined) {
        if (nowMs >= renewal.dueMs) this.send(renewal, nowMs);
      } else if (nowMs - sentMs >= this.backoff * responseMs(lease)) isUnanswered = true;
    }
    if (isUnanswered) {
      this.backoff = Math.min(backoffMax, 2 * this.backoff);
      this.stream?.moveAway('the member does not renew leases');
    }
    this.schedule();
  }

  /**
   * Decides by the monotonic clock. If only the wall clock says so, it may have been set, or the machine has slept: the
   * cluster decides.
   */
  private isExpired(renewal: Renewal, nowMs: number): boolean {
    const { lease } = renewal;
    if (lease.isAlive) {
      renewal.wallClockExpiredMs = undefined;
      return false;
    }
    if (nowMs - lease.renewedAtMs >= lease.ttlSeconds * 1000) return true;
    if (renewal.wallClockExpiredMs === undefined) {
      renewal.wallClockExpiredMs = nowMs;
      renewal.dueMs = nowMs;
    }
    return nowMs - renewal.wallClockExpiredMs >= responseMsMax;
  }

  private send(renewal: Renewal, nowMs: number): void {
    if (this.isOpen) {
      renewal.sentMs = nowMs;
      this.stream?.write(LeaseKeepAliveRequest.encode(LeaseKeepAliveRequest.create({ id: renewal.lease.id })));
    } else if (this.stream === undefined && nowMs >= this.openAfterMs) this.open();
  }

  private open(): void {
    this.stream = this.caller.stream(path, {
      needsLeader: true,
      isResumed: true,
      onOpen: () => {
        this.isOpen = true;
        const nowMs = this.clock.nowMs();
        for (const renewal of this.renewals.values()) if (nowMs >= renewal.dueMs) this.send(renewal, nowMs);
      },
      onMessage: (bytes) => this.onResponse(LeaseKeepAliveResponse.decode(bytes)),
      onEnd: () => {
        this.forgetStream();
        this.openAfterMs = this.clock.nowMs() + reopenMs;
        this.schedule();
      },
    });
    this.stream.start();
  }

  private forgetStream(): void {
    this.stream = undefined;
    this.isOpen = false;
    for (const renewal of this.renewals.values()) renewal.sentMs = undefined;
  }

  private onResponse({ id, ttl }: etcdserverpb.LeaseKeepAliveResponse): void {
    const renewal = this.renewals.get(id);
    if (renewal?.sentMs === undefined) return;
    const { lease, sentMs } = renewal;
    renewal.sentMs = undefined;
    if (this.clock.nowMs() - sentMs < responseMs(lease)) this.backoff = 1;
    if (ttl <= 0) {
      this.lose(lease, 'the lease has expired or was revoked');
      return;
    }
    lease.renewed(ttl, sentMs);
    renewal.dueMs = sentMs + intervalMs(lease);
    renewal.wallClockExpiredMs = undefined;
  }

  private lose(lease: Lease, reason: string): void {
    this.remove(lease);
    lease.end(reason);
  }
}

function responseMs({ ttlSeconds }: Lease): number {
  return Math.min(responseMsMax, ttlSeconds * 250);
}

function intervalMs({ ttlSeconds }: Lease): number {
  return (ttlSeconds * 1000) / 3;
}
