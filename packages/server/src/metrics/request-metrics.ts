import { cursor, readTag, skipField, WireType } from '@quorate/api';
import { type Counter, exponentialBounds, type Gauge, type Histogram, type Metrics } from '@quorate/base';
import type { ReplicaMetrics } from '@quorate/replica/core';
import { RequestField } from '../replica/proposals.ts';

/** The bucket bounds of etcd's histograms. */
export const requestBounds = exponentialBounds(0.001, 2, 14);
export const executionBounds = exponentialBounds(0.0001, 2, 20);

/** The labels of the request types: `leaseGrant` is `LeaseGrant`. */
const kinds = new Map<number, string>(
  Object.entries(RequestField).map(([name, field]) => [field, `${name.charAt(0).toUpperCase()}${name.slice(1)}`]),
);

function keyOf(field: number, isSuccess: boolean): number {
  return field * 2 + (isSuccess ? 1 : 0);
}

/**
 * Measures the duration of requests and of applying their entries, and counts failed proposals and ReadIndex requests.
 */
export class RequestMetrics implements ReplicaMetrics {
  private readonly metrics: Metrics;
  /** The histograms by {@link keyOf}. As in etcd, each one is created when it is first needed. */
  private readonly requests = new Map<number, Histogram>();
  private readonly applies = new Map<number, Histogram>();
  private readonly failedProposals: Counter;
  private readonly repeatedProposals: Counter;
  private readonly leaderChanges: Counter;
  private readonly slowReads: Counter;
  private readonly failedReads: Counter;
  private readonly lateHeartbeats: Counter;
  private readonly installing: Gauge;
  private readonly delays: Histogram;

  constructor(metrics: Metrics) {
    this.metrics = metrics;
    const counter = (name: string, help: string) => metrics.counter(`etcd_server_${name}`, help);
    this.failedProposals = counter('proposals_failed_total', 'The total number of failed proposals seen.');
    this.repeatedProposals = metrics.counter(
      'quorate_proposals_repeated_total',
      'The number of writes that a former leader has lost, and that this member has proposed again.',
    );
    this.leaderChanges = counter('leader_changes_seen_total', 'The number of leader changes seen.');
    this.slowReads = counter('slow_read_indexes_total', 'The total number of pending read indexes that timed out.');
    this.failedReads = counter('read_indexes_failed_total', 'The total number of failed read indexes seen.');
    this.lateHeartbeats = counter(
      'heartbeat_send_failures_total',
      'The total number of heartbeats that the leader sent late, because of a busy event loop.',
    );
    this.installing = metrics.gauge(
      'etcd_server_snapshot_apply_in_progress_total',
      '1 if the server is applying the incoming snapshot. 0 if none.',
    );
    this.delays = metrics.histogram(
      'quorate_admission_delay_seconds',
      'The time that a write has waited for its turn. Writes that did not wait are not counted.',
      requestBounds,
    );
  }

  /** A request that was applied with an error counts as applied. */
  requestEnded(field: number, tookMs: number, isApplied: boolean): void {
    if (!isApplied) this.failedProposals.add(1);
    this.observe(this.requests, 'request', field, tookMs, isApplied);
  }

  requestDelayed(waitedMs: number): void {
    this.delays.observe(waitedMs / 1000);
  }

  /** Measures the duration of an applied entry. */
  applied(data: Uint8Array, tookMs: number, isSuccess: boolean): void {
    if (data.length > 0) this.observe(this.applies, 'apply', requestFieldOf(data), tookMs, isSuccess);
  }

  private observe(
    histograms: Map<number, Histogram>,
    what: 'request' | 'apply',
    field: number,
    tookMs: number,
    isSuccess: boolean,
  ): void {
    const key = keyOf(field, isSuccess);
    let histogram = histograms.get(key);
    if (histogram === undefined) {
      const kind = kinds.get(field);
      if (kind === undefined) return;
      histogram = this.histogram(what, kind, isSuccess);
      histograms.set(key, histogram);
    }
    histogram.observe(tookMs / 1000);
  }

  private histogram(what: 'request' | 'apply', kind: string, isSuccess: boolean): Histogram {
    const success = String(isSuccess);
    if (what === 'request') return requestHistogram(this.metrics, kind, success);
    return this.metrics.histogram(
      'etcd_server_apply_duration_seconds',
      'The time that the member takes to apply an entry.',
      executionBounds,
      { version: 'v3', op: kind, success },
    );
  }

  proposalsRepeated(count: number): void {
    this.repeatedProposals.add(count);
  }

  leaderChanged(): void {
    this.leaderChanges.add(1);
  }

  readIndexesSlow(count: number): void {
    this.slowReads.add(count);
  }

  readIndexesFailed(count: number): void {
    this.failedReads.add(count);
  }

  heartbeatsLate(): void {
    this.lateHeartbeats.add(1);
  }

  stalled(what: 'disk' | 'loop'): void {
    const help = 'The number of times that a slow disk or a blocked event loop has stalled the member.';
    this.metrics.counter('quorate_watchdog_stalls_total', help, { what }).add(1);
  }

  installingSnapshot(isInstalling: boolean): void {
    this.installing.set(Number(isInstalling));
  }
}

export function requestHistogram(metrics: Metrics, type: string, success: string): Histogram {
  return metrics.histogram(
    'etcd_server_request_duration_seconds',
    'Response latency distribution in seconds for each type.',
    requestBounds,
    { type, success },
  );
}

/** The field of the header in InternalRaftRequest. Any other message field is the request. */
const headerField = 100;

/** Returns the field number of the request in an entry, without decoding the entry; 0 when there is none. */
export function requestFieldOf(data: Uint8Array): number {
  let position = 0;
  while (position < data.length) {
    const tag = readTag(data, position, data.length);
    const field = tag >>> 3;
    if ((tag & 7) === WireType.bytes && field !== headerField) return field;
    position = skipField(data, cursor.position, data.length, tag);
  }
  return 0;
}
