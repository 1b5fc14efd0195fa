import { useState } from 'preact/hooks';
import { preview } from '../../gateway/bytes.ts';
import { ActionButton } from '../shell/action-button.tsx';
import { useDashboard } from '../shell/context.ts';
import { formatCount, formatId, formatNumber, formatSeconds } from '../shell/format.ts';
import { Loaded, useLoad } from '../shell/load.tsx';
import { formatRoute } from '../shell/router.ts';
import { type Column, Table } from '../shell/table.tsx';
import { KeyName, Line } from '../shell/text.tsx';
import { type Contest, type LeaseState, type LeasesState, leasesReadMax, readLeases } from './lease-state.ts';
import { RevokeDialog } from './revoke-dialog.tsx';

const refreshMs = 10_000;
const keysShown = 5;

const timeText = (seconds: number | undefined): string => (seconds === undefined ? 'unknown' : formatSeconds(seconds));

function Contests({ contests }: { readonly contests: readonly Contest[] }) {
  if (contests.length === 0) return <p class="message quiet">Nobody holds a lock or takes part in an election.</p>;
  const columns: Column<Contest>[] = [
    {
      title: 'Name',
      kind: 'header',
      cell: ({ name, holder }) => (
        <a href={formatRoute('keys', { prefix: `${name}/`, key: holder.key })}>
          <KeyName value={name} />
        </a>
      ),
    },
    { title: 'Held by lease', class: 'mono', cell: ({ holder }) => formatId(holder.lease) },
    { title: 'Value', cell: ({ holder }) => (holder.value === '' ? '–' : <Line text={preview(holder.value, 100)} />) },
    { title: 'Since revision', cell: ({ holder }) => formatNumber(holder.createRevision) },
    { title: 'Waiting', cell: ({ waiting, isTruncated }) => `${isTruncated ? 'at least ' : ''}${waiting.length}` },
  ];
  return <Table columns={columns} rows={contests} keyOf={({ name }) => name} />;
}

function Leases({ state, onRevoke }: { readonly state: LeasesState; readonly onRevoke: (lease: LeaseState) => void }) {
  if (state.leases.length === 0)
    return (
      <p class="message quiet">
        {state.isRestricted
          ? 'You may read none.'
          : state.isLocal
            ? 'No key has a lease.'
            : 'The cluster has no leases.'}
      </p>
    );
  const keyList = (lease: LeaseState) => (
    <ul>
      {lease.keys.slice(0, keysShown).map((key) => (
        <li key={key}>
          <a href={formatRoute('keys', { key })}>
            <KeyName value={key} />
          </a>
        </li>
      ))}
      {lease.keys.length === 0 && <li class="quiet">none</li>}
      {lease.keys.length > keysShown && (
        <li class="quiet">and {formatCount(lease.keys.length - keysShown, 'other key')}</li>
      )}
    </ul>
  );
  const revokeButton = (lease: LeaseState) => (
    <ActionButton needs="anyWrite" aria-label={`Revoke ${formatId(lease.id)}`} onClick={() => onRevoke(lease)}>
      Revoke…
    </ActionButton>
  );
  const columns: Column<LeaseState>[] = [
    { title: 'Lease', kind: 'header', class: 'mono', cell: ({ id }) => formatId(id) },
    { title: 'Expires in', cell: (lease) => timeText(lease.remainingSeconds) },
    { title: 'Granted', cell: (lease) => timeText(lease.grantedSeconds) },
    { title: 'Keys', cell: keyList },
    { title: 'Actions', kind: 'actions', cell: revokeButton },
  ];
  return <Table columns={columns} rows={state.leases} keyOf={({ id }) => id} />;
}

/** Shows the locks and elections with their holders, and all leases. */
export function LeasesView() {
  const { gateway } = useDashboard();
  const loading = useLoad((signal) => readLeases(gateway, signal), [], refreshMs);
  const [revoked, setRevoked] = useState<LeaseState>();
  return (
    <div class="page">
      <h1>Leases</h1>
      <Loaded loading={loading}>
        {(state) => (
          <>
            {(state.isRestricted || state.isLocal) && (
              <p class="message warning">
                {state.isLocal
                  ? 'Without a quorum, you see only the leases that have keys.'
                  : 'You see only the leases whose keys your roles allow you to read.'}
                {state.keysSearched !== undefined &&
                  ` The page has searched the first ${formatCount(state.keysSearched, 'key')} for them.`}
              </p>
            )}
            <section aria-labelledby="contests-title">
              <h2 id="contests-title">Locks and elections</h2>
              {state.total > leasesReadMax && (
                <p class="quiet">These belong to the first {leasesReadMax} leases. Others may exist.</p>
              )}
              <Contests contests={state.contests} />
            </section>
            <section aria-labelledby="leases-title">
              <h2 id="leases-title">{formatCount(state.total, 'lease')}</h2>
              {state.total > leasesReadMax && <p class="quiet">These are the first {leasesReadMax}.</p>}
              <Leases state={state} onRevoke={setRevoked} />
            </section>
          </>
        )}
      </Loaded>
      {revoked && <RevokeDialog id={revoked.id} onClose={() => setRevoked(undefined)} onDone={loading.reload} />}
    </div>
  );
}
