import { type Finding, isFailure } from '@quorate/doctor';
import { explain } from '../../gateway/errors.ts';
import { DashboardLink } from '../monitor/dashboard-link.tsx';
import { type Examination, endpointOf } from '../monitor/examine-cluster.ts';
import { formatRoute } from '../session/router.ts';
import { useDashboard } from './context.ts';
import { formatNumber } from './format.ts';

/** Besides the critical findings, every view shows these. */
const absenceCodes: readonly Finding['code'][] = [
  'disk-full',
  'disk-hangs',
  'member-down',
  'member-hangs',
  'member-lost-log',
  'member-not-examined',
  'member-without-leader',
];
const findingsShownMax = 2;

/** Links to the pages of the members that may still have a quorum. */
function OtherMembers({ examination, text }: { readonly examination: Examination | undefined; readonly text: string }) {
  const others = examination?.view.voters.filter(({ id }) => endpointOf(examination, id) === undefined) ?? [];
  if (others.length === 0) return null;
  return (
    <p class="other-members">
      {text}
      {others.map((member) => (
        <DashboardLink key={member.id} member={member}>
          {member.name} ({member.clientUrls[0]})
        </DashboardLink>
      ))}
    </p>
  );
}

function LocalData({ examination }: { readonly examination: Examination | undefined }) {
  const source = examination?.source.reading;
  const now = source === undefined || isFailure(source) ? undefined : source;
  const name = (now && examination?.view.memberOf(now.id)?.name) || 'this member';
  return (
    <p>
      <strong>{now?.isLearner ? 'This member is a learner' : 'No quorum'}: the data may be stale.</strong> The page
      shows the local data of {name}
      {now && ` at revision ${formatNumber(now.revision)}`}, and cannot make changes.
      {!now?.isLearner && ' It continues by itself when the quorum is back.'}
    </p>
  );
}

/** Tells in every view that a member is dead, the quorum is lost or the server is silent, and what to do first. */
export function OutageBanner() {
  const { gateway, monitor, router } = useDashboard();
  const service = gateway.service.value;
  const examination = monitor.examination.value;
  if (monitor.hasLostOwnMember.value)
    return (
      <aside class="outage" aria-label="Outage">
        <p role="alert">
          <strong>You have removed the only member that this page can call.</strong> The page gets no more data.
        </p>
        <OtherMembers examination={examination} text="Open the dashboard of another member:" />
      </aside>
    );
  // The view of the cluster has all findings itself.
  const current = service === 'none' || router.route.value.view === 'cluster' ? [] : (examination?.findings ?? []);
  const findings = current.filter(({ severity, code }) => severity === 'critical' || absenceCodes.includes(code));
  if (service === 'full' && findings.length === 0) return null;
  const isCritical = service !== 'full' || findings[0]?.severity === 'critical';
  return (
    <aside class={`outage ${isCritical ? 'critical' : ''}`} aria-label="Outage">
      <div role="alert">
        {service === 'none' && (
          <p>
            <strong>{explain(monitor.error.value)}</strong> What you see may be stale. The page keeps trying
            {gateway.endpoints.length === 0 && ` ${location.host}`}.
          </p>
        )}
        {service === 'local' && <LocalData examination={examination} />}
        {findings.slice(0, findingsShownMax).map(({ code, members, summary, steps }) => (
          <p key={`${code} ${members}`}>
            {summary} <strong>Next step:</strong> {steps[0]?.text.replace(/:$/, '.')}{' '}
            <a href={formatRoute('cluster')}>All steps</a>
          </p>
        ))}
      </div>
      {service !== 'full' && gateway.endpoints.length === 0 && (
        <OtherMembers
          examination={examination}
          text="If only this member is cut off, the dashboard of another member works:"
        />
      )}
    </aside>
  );
}
