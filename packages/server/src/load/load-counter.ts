import { type Latency, type LoadPoint, type LoadTables, loadLimits, loadMethods, type MemberLoad } from '@quorate/api';
import { type Clock, exponentialBounds, quantileBetween, type Timer } from '@quorate/base';
import { HistogramCell, type MetricsRegistry } from '@quorate/telemetry';
import type { GrpcType, MeterFactory } from '@quorate/transport';
import type { Access } from '../auth/access.ts';
import type { MemberPart } from '../contracts/member-part.ts';
import { ClientTable } from './client-table.ts';
import { createMeterFactory } from './meter-factory.ts';
import { PrefixTable } from './prefix-table.ts';
import { type MeterDeps, Method } from './request-meter.ts';
import { RequestSummary } from './request-summary.ts';
import { Sampler } from './sampler.ts';
import { SlowestRequests } from './slowest-requests.ts';
import { mergeTables, sumOf } from './tally.ts';

/** The part of a member's report that is not about requests. */
export type MemberStatus = Omit<
  MemberLoad,
  keyof LoadTables | 'timeMs' | 'seconds' | 'latency' | 'slowest' | 'history'
>;

export interface LoadCounterDeps extends Pick<MeterDeps, 'machine'> {
  readonly clock: Clock;
  readonly metrics: Pick<MetricsRegistry, 'findHistogram'>;
  readonly access: Pick<Access, 'isAuthEnabled' | 'userOf'>;
  readonly status: () => MemberStatus;
}

export interface LoadQuery {
  readonly seconds: number;
  readonly historyAfterMs?: number | undefined;
}

export const intervalMs = 2000;
export const historyMs = 600_000;
/** The bounds reach from 0.05 ms to about 14 s. */
const latencyBoundsMs = exponentialBounds(0.05, 1.5, 32);
const logSyncMetric = 'etcd_disk_wal_fsync_duration_seconds';
const commitMetric = 'etcd_disk_backend_commit_duration_seconds';

/** The amounts of one interval. */
interface Interval {
  readonly durationMs: number;
  readonly tables: LoadTables;
  readonly latencyCounts: Float64Array;
}

/**
 * Counts the requests that this member receives (docs/spec/load.md). Requests change only the tables of the current
 * interval. At its end the counter saves the busiest rows, and drops the others to make space for new ones.
 */
export class LoadCounter implements MemberPart {
  private readonly deps: LoadCounterDeps;
  private readonly shared: MeterDeps;
  private readonly methods: Method[] = [];
  private readonly latency = new HistogramCell(latencyBoundsMs);
  /** The finished intervals, with the newest first. */
  private intervals: Interval[] = [];
  private history: LoadPoint[] = [];
  /** The counts of the histograms of the disk at the start of the current interval. */
  private readonly diskCounts = new Map<string, Float64Array>();
  private startMs: number;
  private timer: Timer | undefined;

  constructor(deps: LoadCounterDeps) {
    this.deps = deps;
    this.startMs = deps.clock.nowMs();
    this.shared = {
      clock: deps.clock,
      machine: deps.machine,
      clients: new ClientTable(deps.access),
      prefixes: new PrefixTable(),
      summary: new RequestSummary(),
      sampler: new Sampler(),
      slowest: new SlowestRequests(historyMs),
      latency: this.latency,
    };
  }

  /** Ends the intervals at multiples of their length on the wall clock, so that the points of all members match. */
  start(): void {
    const { clock } = this.deps;
    const nowMs = clock.wallMs();
    // A timer can fire a little before its time on the wall clock.
    const endMs = (Math.round(nowMs / intervalMs) + 1) * intervalMs;
    const finish = () => {
      this.finishInterval(Math.round(clock.wallMs() / intervalMs) * intervalMs);
      this.start();
    };
    this.timer = clock.setTimer(endMs - nowMs, finish, 'approximate');
  }

  stop(): void {
    this.timer?.cancel();
  }

  /** Returns the factory for the meters of a gRPC method. */
  meterFactory(path: string, type: GrpcType): MeterFactory | null {
    if (path === loadMethods.Report.path) return null;
    const method = new Method(path, type);
    this.methods.push(method);
    return createMeterFactory(this.shared, method);
  }

  report({ seconds, historyAfterMs = Number.POSITIVE_INFINITY }: LoadQuery): MemberLoad {
    const covered: Interval[] = [];
    let durationMs = 0;
    for (const interval of [this.currentInterval(), ...this.intervals]) {
      if (durationMs >= seconds * 1000) break;
      covered.unshift(interval);
      durationMs += interval.durationMs;
    }
    const countAt = (bucket: number) => covered.reduce((sum, one) => sum + (one.latencyCounts[bucket] as number), 0);
    return {
      timeMs: this.deps.clock.wallMs(),
      ...this.deps.status(),
      seconds: durationMs / 1000,
      latency: latencyOf(this.latency.counts.map((_, bucket) => countAt(bucket))),
      ...mergeTables(
        covered.map(({ tables }) => tables),
        perSecond(durationMs),
      ),
      slowest: this.shared.slowest.list(),
      history: this.history.filter(({ timeMs }) => timeMs > historyAfterMs),
    };
  }

  private currentInterval(): Interval {
    const { clients, prefixes } = this.shared;
    const methods = this.methods.filter((one) => !one.isEmpty).map((one) => ({ name: one.name, ...sumOf([one]) }));
    return {
      durationMs: this.deps.clock.nowMs() - this.startMs,
      tables: mergeTables([{ total: sumOf(methods), methods, clients: clients.rows(), prefixes: prefixes.rows() }]),
      latencyCounts: this.latency.counts.slice(),
    };
  }

  private finishInterval(timeMs: number): void {
    const interval = this.currentInterval();
    const { tables, durationMs } = interval;
    const { clients, prefixes, slowest } = this.shared;
    this.startMs += durationMs;
    this.intervals = [interval, ...this.intervals].slice(0, (loadLimits.secondsMax * 1000) / intervalMs + 1);
    clients.restart(new Set(tables.clients.map(({ name }) => name)));
    prefixes.restart(new Set(tables.prefixes.map(({ name }) => name)));
    for (const method of this.methods) method.clear();
    this.latency.counts.fill(0);
    slowest.advance(durationMs);
    const { revision, databaseBytes } = this.deps.status();
    this.history = this.historyBefore(timeMs, durationMs);
    this.history.push({
      timeMs,
      ...sumOf([tables.total], perSecond(durationMs)),
      latency: latencyOf(interval.latencyCounts),
      logSyncMs: this.diskLatencyMs(logSyncMetric),
      commitMs: this.diskLatencyMs(commitMetric),
      revision,
      databaseBytes,
      busiestClient: tables.clients[0]?.name,
    });
  }

  /** Returns the recent points before a new one. If the wall clock has jumped, they move with it and keep their age. */
  private historyBefore(timeMs: number, durationMs: number): LoadPoint[] {
    const gapMs = timeMs - (this.history.at(-1)?.timeMs ?? timeMs) - durationMs;
    const jumpMs = Math.abs(gapMs) > intervalMs ? Math.round(gapMs / intervalMs) * intervalMs : 0;
    return this.history
      .map((point) => (jumpMs === 0 ? point : { ...point, timeMs: point.timeMs + jumpMs }))
      .filter((point) => point.timeMs < timeMs && point.timeMs > timeMs - historyMs);
  }

  /** Returns the 99th percentile of a histogram since the last call. */
  private diskLatencyMs(metric: string): number | undefined {
    const histogram = this.deps.metrics.findHistogram(metric);
    if (histogram === undefined) return undefined;
    const before = this.diskCounts.get(metric);
    this.diskCounts.set(metric, histogram.counts.slice());
    const counts = histogram.counts.map((count, bucket) => count - (before?.[bucket] ?? 0));
    const seconds = quantileOf(histogram.bounds, counts, 0.99);
    return seconds === undefined ? undefined : seconds * 1000;
  }
}

function perSecond(durationMs: number): number {
  return 1000 / Math.max(1, durationMs);
}

function latencyOf(counts: Float64Array): Latency | undefined {
  const [medianMs, p99Ms] = [0.5, 0.99].map((quantile) => quantileOf(latencyBoundsMs, counts, quantile));
  return medianMs === undefined || p99Ms === undefined ? undefined : { medianMs, p99Ms };
}

function quantileOf(bounds: readonly number[], counts: Float64Array, quantile: number): number | undefined {
  if (!counts.some((count) => count > 0)) return undefined;
  const buckets = new Map<number, number>();
  let sum = 0;
  for (const [bucket, count] of counts.entries()) {
    sum += count;
    buckets.set(bounds[bucket] ?? Number.POSITIVE_INFINITY, sum);
  }
  return quantileBetween(new Map(), buckets, quantile);
}
