import { BusiestClient } from '../load/busiest-client.tsx';
import { MemberPlots, MetricsPlots } from '../load/plots.tsx';
import { type Examination, loadOf } from '../monitor/examine-cluster.ts';
import { counts } from '../monitor/reported-members.ts';
import { formatRoute } from '../session/router.ts';
import { useDashboard } from '../shell/context.ts';
import { Examined } from '../shell/examined.tsx';
import { Alarms } from './alarms.tsx';
import { Autopilot } from './autopilot.tsx';
import { Findings } from './findings.tsx';
import { Health } from './health.tsx';
import { Maintenance } from './maintenance.tsx';
import { nameOf } from './member-actions.tsx';
import { Members } from './members.tsx';

function Content({ examination }: { readonly examination: Examination }) {
  const { monitor } = useDashboard();
  const isCutOff = monitor.hasLostOwnMember.value;
  const { view, findings } = examination;
  const report = loadOf(examination);
  const load = report?.members.some(counts) ? report : undefined;
  // The metrics are those of one member, which the titles name.
  const measured = view.members.find(({ id }) => id.toString(16) === monitor.metrics.state.value.memberId);
  const titleEnd = measured === undefined ? '' : ` of ${nameOf(measured)}`;
  return (
    <>
      <Health examination={examination} />
      <Alarms view={view} />
      {!isCutOff && <Findings findings={findings} />}
      <section aria-labelledby="members-title">
        <div class="toolbar">
          <h2 id="members-title" class="grow">
            Members
          </h2>
          <Maintenance examination={examination} />
        </div>
        <Members examination={examination} />
      </section>
      <section aria-labelledby="plots-title">
        <h2 id="plots-title">Load{load === undefined && titleEnd}</h2>
        {load === undefined ? (
          <MetricsPlots />
        ) : (
          <>
            <p>
              <BusiestClient tables={load} /> <a href={formatRoute('load')}>All clients and prefixes</a>
            </p>
            <MemberPlots />
          </>
        )}
      </section>
      <Autopilot titleEnd={titleEnd} />
    </>
  );
}

/** Shows the health, the members and their load, with the actions of an operator. */
export function ClusterView() {
  return (
    <div class="page">
      <h1>Cluster</h1>
      <Examined>{(examination) => <Content examination={examination} />}</Examined>
    </div>
  );
}
