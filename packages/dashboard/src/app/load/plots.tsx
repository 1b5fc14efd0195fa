import type { LoadPoint, LoadRates } from '@quorate/api';
import type { Moment } from '../monitor/load-history.ts';
import type { Measurement } from '../monitor/metrics-history.ts';
import { useDashboard } from '../shell/context.ts';
import { formatMilliseconds, formatRate } from '../shell/format.ts';
import { Plot, type Point } from './plot.tsx';
import { rateColumns } from './rate-columns.ts';

/** Adds up a rate of all members. The remark is the busiest client of the member with the highest rate. */
function sums(moments: readonly Moment[], rate: keyof LoadRates): Point[] {
  return moments.map(({ timeMs, points }) => ({
    timeMs,
    value: points.length === 0 ? undefined : points.reduce((sum, point) => sum + point[rate], 0),
    remark: points.toSorted((a, b) => b[rate] - a[rate])[0]?.busiestClient,
  }));
}

/** Quantiles cannot be added up, so a plot shows the slowest member. */
function slowest(moments: readonly Moment[], durationOf: (point: LoadPoint) => number | undefined): Point[] {
  return moments.map(({ timeMs, points }) => {
    const values = points.flatMap((point) => durationOf(point) ?? []);
    return { timeMs, value: values.length === 0 ? undefined : Math.max(...values) };
  });
}

/** Plots how much the clients ask for. @param memberId undefined for the whole cluster */
export function TrafficPlots({ memberId }: { readonly memberId: string | undefined }) {
  const moments = useDashboard().monitor.load.moments(memberId);
  return (
    <div class="plots">
      {(['requests', 'loopMs', 'readBytes', 'writtenBytes'] as const).map((rate) => (
        <Plot key={rate} {...rateColumns[rate]} points={sums(moments, rate)} isBinary={rate.endsWith('Bytes')} />
      ))}
    </div>
  );
}

/** Plots how well the members serve the clients. */
export function MemberPlots() {
  const moments = useDashboard().monitor.load.moments();
  const duration = (title: string, durationOf: (point: LoadPoint) => number | undefined) => (
    <Plot title={`${title}, 99 %`} points={slowest(moments, durationOf)} format={formatMilliseconds} />
  );
  return (
    <div class="plots">
      {duration('Latency', ({ latency }) => latency?.p99Ms)}
      {duration('Log sync', ({ logSyncMs }) => logSyncMs)}
      {duration('Database commit', ({ commitMs }) => commitMs)}
      <Plot {...rateColumns.errors} points={sums(moments, 'errors')} />
    </div>
  );
}

/** Plots the metrics of one member, for clusters and users without the report of the load. */
export function MetricsPlots() {
  const { measurements, isUnavailable } = useDashboard().monitor.metrics.state.value;
  const points = (value: (measurement: Measurement) => number | undefined) =>
    measurements.map((measurement) => ({ timeMs: measurement.timeMs, value: value(measurement) }));
  return (
    <>
      <p class="quiet">
        {isUnavailable
          ? 'The metrics cannot be read now. The member may serve them on another port.'
          : 'The page measures while it is open, and keeps the last hour.'}
      </p>
      <div class="plots">
        <Plot title="Log sync, 99 %" points={points(({ logSyncMs }) => logSyncMs)} format={formatMilliseconds} />
        <Plot title="Database commit, 99 %" points={points(({ commitMs }) => commitMs)} format={formatMilliseconds} />
        <Plot title="Requests" points={points(({ requestsPerSecond }) => requestsPerSecond)} format={formatRate} />
        <Plot title="Errors" points={points(({ errorsPerSecond }) => errorsPerSecond)} format={formatRate} />
      </div>
    </>
  );
}
