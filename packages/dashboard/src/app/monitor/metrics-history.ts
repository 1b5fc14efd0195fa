import { type Signal, signal } from '@preact/signals';
import { type Buckets, bucketsOf, parseMetrics, quantileBetween, type Sample } from '@quorate/base';
import { type AutopilotAction, autopilotActions } from './autopilot-actions.ts';
import { historyMs } from './load-history.ts';

/** What happened between two readings. Undefined means that nothing was measured. */
export interface Measurement {
  readonly timeMs: number;
  readonly logSyncMs: number | undefined;
  readonly commitMs: number | undefined;
  readonly requestsPerSecond: number;
  readonly errorsPerSecond: number;
}

export interface MetricsState {
  /** The id of the measured member in hexadecimal digits. */
  readonly memberId: string;
  readonly measurements: readonly Measurement[];
  /** It is undefined for a member without an autopilot. */
  readonly actions?: readonly AutopilotAction[] | undefined;
  /** The last reading has failed. */
  readonly isUnavailable: boolean;
}

interface Reading {
  readonly timeMs: number;
  readonly memberId: string;
  readonly logSync: Buckets;
  readonly commit: Buckets;
  readonly requests: number;
  readonly errors: number;
}

const metricNames = {
  id: 'etcd_server_id',
  logSync: 'etcd_disk_wal_fsync_duration_seconds_bucket',
  commit: 'etcd_disk_backend_commit_duration_seconds_bucket',
  handled: 'grpc_server_handled_total',
} as const;
const wanted: ReadonlySet<string> = new Set(Object.values(metricNames));

/** A client that cancels a request, for example a watch, is no error. */
const normalCodes: readonly string[] = ['OK', 'Canceled'];

const sum = (samples: readonly Sample[]): number => samples.reduce((total, { value }) => total + value, 0);

function readingOf(text: string, timeMs: number): Reading {
  const metrics = parseMetrics(text, wanted);
  const handled = metrics.get(metricNames.handled) ?? [];
  return {
    timeMs,
    memberId: metrics.get(metricNames.id)?.[0]?.labels.server_id ?? '',
    logSync: bucketsOf(metrics.get(metricNames.logSync)),
    commit: bucketsOf(metrics.get(metricNames.commit)),
    requests: sum(handled),
    errors: sum(handled.filter(({ labels }) => !normalCodes.includes(labels.grpc_code ?? ''))),
  };
}

/** 99 of 100 operations were faster than the latencies of a measurement. */
const quantile = 0.99;

function measure(before: Reading, after: Reading): Measurement {
  const seconds = (after.timeMs - before.timeMs) / 1_000;
  const milliseconds = (value: number | undefined) => (value === undefined ? undefined : value * 1_000);
  return {
    timeMs: after.timeMs,
    logSyncMs: milliseconds(quantileBetween(before.logSync, after.logSync, quantile)),
    commitMs: milliseconds(quantileBetween(before.commit, after.commit, quantile)),
    requestsPerSecond: (after.requests - before.requests) / seconds,
    errorsPerSecond: (after.errors - before.errors) / seconds,
  };
}

/** Keeps the last hour of the metrics of one member. The plots use it if the member does not report its load. */
export class MetricsHistory {
  readonly state: Signal<MetricsState> = signal({
    memberId: '',
    measurements: [],
    isUnavailable: false,
  });
  private last: Reading | undefined;

  /** @param text the text of `/metrics`; undefined if it cannot be read */
  add(text: string | undefined, timeMs: number): void {
    if (text === undefined) {
      this.state.value = { ...this.state.value, isUnavailable: true };
      return;
    }
    const reading = readingOf(text, timeMs);
    const { last } = this;
    this.last = reading;
    // Another member, or one that has restarted, counts from zero.
    const isSame = last !== undefined && last.memberId === reading.memberId && last.requests <= reading.requests;
    const kept = last?.memberId === reading.memberId ? this.state.value.measurements : [];
    const measurements = [
      ...kept.filter((measurement) => measurement.timeMs > timeMs - historyMs),
      ...(isSame ? [measure(last, reading)] : []),
    ];
    this.state.value = {
      memberId: reading.memberId,
      measurements,
      actions: autopilotActions(text),
      isUnavailable: false,
    };
  }
}
