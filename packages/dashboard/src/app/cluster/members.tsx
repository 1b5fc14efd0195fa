import type { MemberLoad } from '@quorate/api';
import { programText, type Reading, reportedProgramText, statusOf, type ViewedMember } from '@quorate/doctor';
import { useState } from 'preact/hooks';
import { DashboardLink } from '../monitor/dashboard-link.tsx';
import { type Examination, loadOf } from '../monitor/examine-cluster.ts';
import { useDashboard } from '../shell/context.ts';
import { Facts } from '../shell/facts.tsx';
import { formatBytes, formatCount, formatMilliseconds, formatNumber, formatRate } from '../shell/format.ts';
import { Line } from '../shell/text.tsx';
import { type MemberAction, MemberActions, nameOf } from './member-actions.tsx';
import { MemberDialog } from './member-dialog.tsx';

/** etcd before 3.6 has its quota only in the metrics. This is the default of all versions. */
const defaultQuota = 2 * 1024 ** 3;

interface MemberProps {
  readonly member: ViewedMember;
  readonly examination: Examination;
}

function DatabaseSize({
  name,
  now: { bytes, bytesInUse, quotaBytes },
}: {
  readonly name: string;
  readonly now: Reading;
}) {
  const quota = quotaBytes || defaultQuota;
  return (
    <div class="database">
      <dt>Database</dt>
      <dd>
        {quota > 0 && <meter min={0} max={quota} high={quota * 0.8} value={bytes} aria-label={`Database of ${name}`} />}
        {formatBytes(bytes)}
        {quota > 0 && ` of ${formatBytes(quota)}`}
        {quotaBytes === 0 && ' (default quota)'}, {formatBytes(bytesInUse)} in use
      </dd>
    </div>
  );
}

function loadFacts({ total, latency }: MemberLoad): Readonly<Record<string, string>> {
  return {
    Requests: formatRate(total.requests),
    'Latency, median / 99 %': latency
      ? `${formatMilliseconds(latency.medianMs)} / ${formatMilliseconds(latency.p99Ms)}`
      : '–',
  };
}

function MemberFacts({ member, examination, now }: MemberProps & { readonly now: Reading }) {
  const { view } = examination;
  const reported = loadOf(examination)?.members ?? [];
  const loads = new Map(reported.flatMap((one) => (one.state === 'reporting' ? [[one.id, one.load]] : [])));
  const load = loads.get(member.id.toString(16));
  // The members make their reports at the same time, so the writes between two responses do not count as lag.
  const states = load === undefined ? view.responders.map((one) => one.now) : [...loads.values()];
  const { appliedIndex, revision } = load ?? now;
  const lag = Math.max(...states.map(({ committedIndex }) => committedIndex)) - appliedIndex;
  const isLagKnown = now.isLeader || (states.length > 1 && now.hasLeader);
  const facts = {
    Revision: formatNumber(revision),
    Lag: lag > 0 ? formatCount(lag, 'entry', 'entries') : isLagKnown ? 'none' : 'unknown',
    ...(load?.isCounting && loadFacts(load)),
  };
  return (
    <Facts facts={facts}>
      <DatabaseSize name={nameOf(member)} now={now} />
    </Facts>
  );
}

const isMissing = ({ presence }: ViewedMember): boolean => presence === 'down' || presence === 'hangs';

function MissingStatus({ member }: { readonly member: ViewedMember }) {
  if (member.name === '') return <p class="problem">This member has not started yet.</p>;
  if (isMissing(member))
    return (
      <p class="problem">
        No response from this member. Check that it runs, and that its peers reach it at {member.peerUrls.join(', ')}.
      </p>
    );
  return (
    <p class="quiet">
      {member.presence === 'connected'
        ? 'This member is connected to the cluster.'
        : 'The state of this member is unknown.'}{' '}
      <DashboardLink member={member}>Open its dashboard</DashboardLink>
    </p>
  );
}

function roleOf({ member, examination: { view } }: MemberProps): 'Leader' | 'Follower' | 'Learner' | undefined {
  if (member.isLearner) return 'Learner';
  if (isMissing(member) || view.isDown || view.responderOf(member.id)?.now.hasLeader === false) return undefined;
  const named = view.responders.map(({ now }) => statusOf(now)?.leader).find(Boolean);
  const leader = view.leader?.now.id ?? named;
  if (leader === undefined) return undefined;
  return member.id === leader ? 'Leader' : 'Follower';
}

/** The page of a member knows the programs of its peers from the report of the load. */
function programOf({ member, examination }: MemberProps): string | undefined {
  const responder = examination.view.responderOf(member.id);
  const reported = loadOf(examination)?.members.find(({ id }) => id === member.id.toString(16));
  const program = (responder && programText(responder)) ?? (reported && reportedProgramText(reported));
  return program ?? (responder?.now.version && `version ${responder.now.version}`);
}

function MemberCard({ onOpen, ...props }: MemberProps & { readonly onOpen: (action: MemberAction) => void }) {
  const { member, examination } = props;
  const now = examination.view.responderOf(member.id)?.now;
  const role = roleOf(props);
  const program = programOf(props);
  const leader = examination.view.members.find((one) => roleOf({ member: one, examination }) === 'Leader');
  const problem = isMissing(member) ? 'Unreachable' : now?.hasLeader === false ? 'Without leader' : undefined;
  return (
    <li class={`member ${problem === undefined ? '' : 'failed'}`}>
      <div class="member-title">
        <h3>
          <Line text={nameOf(member)} />
        </h3>
        {role && <span class={`badge ${role.toLowerCase()}`}>{role}</span>}
        {problem && <span class="badge critical">{problem}</span>}
        <span class="quiet mono">{member.id.toString(16)}</span>
        <span class="quiet mono">{member.clientUrls.join(', ')}</span>
        {program && <span class="quiet">{program}</span>}
      </div>
      {now === undefined ? <MissingStatus member={member} /> : <MemberFacts {...props} now={now} />}
      <MemberActions {...props} isFollower={role === 'Follower'} leader={leader} onOpen={onOpen} />
    </li>
  );
}

export function Members({ examination }: { readonly examination: Examination }) {
  const { monitor } = useDashboard();
  // A removed member reports all its former peers as lost.
  const shown = monitor.hasLostOwnMember.value ? [] : examination.view.members;
  // The dialog outlasts the card of a removed member.
  const [open, setOpen] = useState<{ readonly action: MemberAction; readonly member: ViewedMember }>();
  return (
    <>
      <ul class="members" aria-label="Members">
        {shown.map((member) => (
          <MemberCard
            key={member.id}
            member={member}
            examination={examination}
            onOpen={(action) => setOpen({ action, member })}
          />
        ))}
      </ul>
      {open && (
        <MemberDialog {...open} examination={examination} onClose={() => setOpen(undefined)} onDone={monitor.refresh} />
      )}
    </>
  );
}
