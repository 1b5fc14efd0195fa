import { useState } from 'preact/hooks';
import { preview } from '../../gateway/bytes.ts';
import { ActionButton } from '../shell/action-button.tsx';
import { useDashboard } from '../shell/context.ts';
import { ActionDialog } from '../shell/dialog.tsx';
import { formatCount, formatId, formatNumber, formatSeconds } from '../shell/format.ts';
import { Loaded, useLoad } from '../shell/load.tsx';
import { formatRoute } from '../shell/router.ts';
import { KeyName, Line } from '../shell/text.tsx';
import { type Contest, type LeaseState, type LeasesState, leasesReadMax, readLeases } from './lease-state.ts';

const refreshMs = 10_000;
const keysShown = 5;

const timeText = (seconds: number | undefined): string => (seconds === undefined ? 'unknown' : formatSeconds(seconds));

function Contests({ contests }: { readonly contests: readonly Contest[] }) {
  if (contests.length === 0) return <p class="message quiet">Nobody holds a lock or takes part in an election.</p>;
  return (
    <table>
      <thead>
        <tr>
          <th scope="col">Name</th>
          <th scope="col">Held by lease</th>
          <th scope="col">Value</th>
          <th scope="col">Since revision</th>
          <th scope="col">Waiting</th>
        </tr>
      </thead>
      <tbody>
        {contests.map(({ name, holder, waiting, isTruncated }) => (
          <tr key={name}>
            <th scope="row">
              <a href={formatRoute('keys', { prefix: `${name}/`, key: holder.key })}>
                <KeyName value={name} />
              </a>
            </th>
            <td class="mono" data-label="Held by lease">
              {formatId(holder.lease)}
            </td>
            <td data-label="Value">{holder.value === '' ? '–' : <Line text={preview(holder.value, 100)} />}</td>
            <td data-label="Since revision">{formatNumber(holder.createRevision)}</td>
            <td data-label="Waiting">
              {isTruncated && 'at least '}
              {waiting.length}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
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
  return (
    <table>
      <thead>
        <tr>
          <th scope="col">Lease</th>
          <th scope="col">Expires in</th>
          <th scope="col">Granted</th>
          <th scope="col">Keys</th>
          <th scope="col">
            <span class="hidden">Actions</span>
          </th>
        </tr>
      </thead>
      <tbody>
        {state.leases.map((lease) => (
          <tr key={lease.id}>
            <th scope="row" class="mono">
              {formatId(lease.id)}
            </th>
            <td data-label="Expires in">{timeText(lease.remainingSeconds)}</td>
            <td data-label="Granted">{timeText(lease.grantedSeconds)}</td>
            <td data-label="Keys">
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
            </td>
            <td>
              <ActionButton aria-label={`Revoke ${formatId(lease.id)}`} onClick={() => onRevoke(lease)}>
                Revoke…
              </ActionButton>
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** Shows the locks and elections with their holders, and all leases. */
export function LeasesView() {
  const { gateway, notices } = useDashboard();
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
      {revoked && (
        <ActionDialog
          title="Revoke the lease"
          action="Revoke"
          dangerous
          confirmation={formatId(revoked.id)}
          onClose={() => setRevoked(undefined)}
          onAction={async () => {
            await gateway.call('lease/revoke', { ID: revoked.id });
            notices.show('The lease is revoked');
            loading.reload();
          }}
        >
          <p>
            This ends the lease at once and deletes its {formatCount(revoked.keys.length, 'key')}. A lock or an election
            passes on to the next one who waits.
          </p>
        </ActionDialog>
      )}
    </div>
  );
}
