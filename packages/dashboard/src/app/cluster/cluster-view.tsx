import { useDashboard } from '../shell/context.ts';
import { formatId, formatMilliseconds } from '../shell/format.ts';
import { Loaded, useLoad } from '../shell/load.tsx';
import { Alarms } from './alarms.tsx';
import { Autopilot } from './autopilot.tsx';
import { type ClusterState, readCluster } from './cluster-state.ts';
import { Health } from './health.tsx';
import { Maintenance } from './maintenance.tsx';
import { nameOf } from './member-actions.tsx';
import { Members } from './members.tsx';
import type { Measurement } from './metrics-history.ts';
import { Plot } from './plot.tsx';
import { SlowMembers } from './slow-members.tsx';

const refreshMs = 5_000;

const formatRate = (value: number): string => `${value >= 10 || value === 0 ? Math.round(value) : value.toFixed(1)}/s`;

/** The metrics are those of one member, which the titles name. */
function Measured({ cluster }: { readonly cluster: ClusterState }) {
  const { memberId } = useDashboard().metrics.state.value;
  const member = cluster.members.find((state) => formatId(state.member.ID) === memberId);
  const titleEnd = member === undefined ? '' : ` of ${nameOf(member)}`;
  return (
    <>
      <Autopilot titleEnd={titleEnd} />
      <Plots titleEnd={titleEnd} />
    </>
  );
}

function Plots({ titleEnd }: { readonly titleEnd: string }) {
  const { measurements, isUnavailable } = useDashboard().metrics.state.value;
  const points = (value: (measurement: Measurement) => number | undefined) =>
    measurements.map((measurement) => ({ timeMs: measurement.timeMs, value: value(measurement) }));
  return (
    <section aria-labelledby="plots-title">
      <h2 id="plots-title">Load{titleEnd}</h2>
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
    </section>
  );
}

/** Shows the members, their alarms and the load, with the actions of an operator. */
export function ClusterView() {
  const { gateway } = useDashboard();
  const loading = useLoad((signal) => readCluster(gateway, signal), [], refreshMs);
  return (
    <div class="page">
      <h1>Cluster</h1>
      <Loaded loading={loading}>
        {(cluster) => (
          <>
            <Health cluster={cluster} isOutdated={'problem' in loading.state} />
            <Alarms cluster={cluster} onDone={loading.reload} />
            <SlowMembers cluster={cluster} />
            <Maintenance revision={cluster.revision} onDone={loading.reload} />
            <Members cluster={cluster} onDone={loading.reload} />
            <Measured cluster={cluster} />
          </>
        )}
      </Loaded>
    </div>
  );
}
