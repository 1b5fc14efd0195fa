import { formatBytes, formatId, formatNumber } from '../shell/format.ts';
import { Line } from '../shell/text.tsx';
import type { ClusterState, MemberState } from './cluster-state.ts';
import { MemberActions, nameOf } from './member-actions.tsx';

/** Quotas below 3.6 are not in the status. This is the default of all versions. */
const defaultQuota = 2 * 1024 ** 3;

function DatabaseSize({ state }: { readonly state: MemberState }) {
  const { dbSize = '0', dbSizeInUse = '0', dbSizeQuota } = state.status ?? {};
  const quota = Number(dbSizeQuota ?? defaultQuota);
  return (
    <div class="database">
      <dt>Database</dt>
      <dd>
        <meter
          min={0}
          max={quota}
          high={quota * 0.8}
          value={Number(dbSize)}
          aria-label={`Database of ${nameOf(state)}`}
        />
        {formatBytes(Number(dbSize))} of {formatBytes(quota)}
        {dbSizeQuota === undefined && ' (default quota)'}, {formatBytes(Number(dbSizeInUse))} in use
      </dd>
    </div>
  );
}

function MissingStatus({ state: { member, condition } }: { readonly state: MemberState }) {
  if (condition === 'unreachable')
    return (
      <p class="problem">
        {member.name
          ? 'No response from this member. Check that it runs and that its peers can reach it.'
          : 'This member has not started yet.'}
      </p>
    );
  const url = member.clientURLs?.find((one) => /^https?:\/\//.test(one));
  return (
    <p class="quiet">
      {condition === 'connected' ? 'This member is connected to the cluster.' : 'The state of this member is unknown.'}{' '}
      {url !== undefined && (
        <a href={`${url.replace(/\/$/, '')}/dashboard/#/cluster`} rel="noreferrer">
          Open the dashboard of this one
        </a>
      )}
    </p>
  );
}

function MemberCard({
  state,
  cluster,
  onDone,
}: {
  readonly state: MemberState;
  readonly cluster: ClusterState;
  readonly onDone: () => void;
}) {
  const { member, role, condition, status, lag } = state;
  const name = nameOf(state);
  return (
    <li class={`member ${condition}`}>
      <div class="member-title">
        <h2>
          <Line text={name} />
        </h2>
        {(role === 'Learner' || condition === 'connected' || condition === 'unknown') && (
          <span class={`badge ${role.toLowerCase()}`}>{role}</span>
        )}
        {condition === 'unreachable' && <span class="badge failed">Unreachable</span>}
        {condition === 'leaderless' && <span class="badge failed">Without leader</span>}
        <span class="quiet mono">{formatId(member.ID)}</span>
      </div>
      {status === undefined ? (
        <MissingStatus state={state} />
      ) : (
        <dl class="facts">
          <div>
            <dt>Version</dt>
            <dd>{status.version}</dd>
          </div>
          <div>
            <dt>Revision</dt>
            <dd>{formatNumber(Number(status.header?.revision ?? 0))}</dd>
          </div>
          <div>
            <dt>Lag</dt>
            <dd>{lag === undefined ? 'unknown' : lag === 0 ? 'none' : `${formatNumber(lag)} entries`}</dd>
          </div>
          <DatabaseSize state={state} />
        </dl>
      )}
      <MemberActions state={state} leaderEndpoint={cluster.leader?.endpoint} onDone={onDone} />
    </li>
  );
}

export function Members({ cluster, onDone }: { readonly cluster: ClusterState; readonly onDone: () => void }) {
  return (
    <ul class="members" aria-label="Members">
      {cluster.members.map((state) => (
        <MemberCard key={state.member.ID} state={state} cluster={cluster} onDone={onDone} />
      ))}
    </ul>
  );
}
