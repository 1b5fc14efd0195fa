import type { ByteString } from '../../gateway/bytes.ts';
import { formatRoute } from '../session/router.ts';
import { ActionButton } from '../shell/action-button.tsx';
import { useDashboard } from '../shell/context.ts';
import { formatCount, formatId, formatSeconds } from '../shell/format.ts';
import { Loaded } from '../shell/load.tsx';
import { type Column, Table } from '../shell/table.tsx';
import { KeyName } from '../shell/text.tsx';
import type { LeaseIndex, Matches } from './lease-index.ts';
import { type LeaseState, readLeases } from './lease-state.ts';
import { usePacedLoad } from './paced-load.ts';
import { usePages } from './pager.tsx';

const leasesPerPage = 50;
const keysShown = 5;

const timeText = (seconds: number | undefined): string => (seconds === undefined ? 'unknown' : formatSeconds(seconds));

/** The keys that match the search come first. */
function KeyList({ keys, text }: { readonly keys: readonly ByteString[]; readonly text: ByteString }) {
  const sorted = [...keys.filter((key) => key.includes(text)), ...keys.filter((key) => !key.includes(text))];
  return (
    <ul>
      {sorted.slice(0, keysShown).map((key) => (
        <li key={key}>
          <a href={formatRoute('keys', { key })}>
            <KeyName value={key} />
          </a>
        </li>
      ))}
      {keys.length === 0 && <li class="quiet">none</li>}
      {keys.length > keysShown && <li class="quiet">and {formatCount(keys.length - keysShown, 'other key')}</li>}
    </ul>
  );
}

interface LeaseTableProps {
  readonly index: LeaseIndex;
  readonly matches: Matches;
  readonly text: ByteString;
  /** The leases are read again when this number changes. */
  readonly refreshes: number;
  readonly onRevoke: (id: string) => void;
}

/** Shows a page of leases. Only their times and keys are read. */
export function LeaseTable({ index, matches, text, refreshes, onRevoke }: LeaseTableProps) {
  const { gateway } = useDashboard();
  const { shown, pager } = usePages(matches.ids, leasesPerPage, 'leases');
  const read = async (signal: AbortSignal): Promise<readonly LeaseState[]> =>
    gateway.service.peek() === 'local'
      ? shown.map((id) => ({ id, keys: undefined }))
      : readLeases(gateway, shown, signal);
  const loading = usePacedLoad(read, [...shown, refreshes]);
  const keysOf = ({ id, keys }: LeaseState) => {
    if (keys !== undefined) return <KeyList keys={keys} text={text} />;
    const found = matches.keysById.get(id) ?? [];
    const isLocal = index.source === 'keys' && index.isLocal;
    return (
      <div>
        {found.length > 0 && <KeyList keys={found} text={text} />}
        {!isLocal && <p class="quiet">You may not read all its keys.</p>}
      </div>
    );
  };
  const revokeButton = ({ id }: LeaseState) => (
    <ActionButton needs="anyWrite" aria-label={`Revoke ${formatId(id)}`} onClick={() => onRevoke(id)}>
      Revoke…
    </ActionButton>
  );
  const columns: Column<LeaseState>[] = [
    { title: 'Lease', kind: 'header', class: 'mono', cell: ({ id }) => formatId(id) },
    { title: 'Expires in', cell: (lease) => timeText(lease.remainingSeconds) },
    { title: 'Granted', cell: (lease) => timeText(lease.grantedSeconds) },
    { title: 'Keys', cell: keysOf },
    { title: 'Actions', kind: 'actions', cell: revokeButton },
  ];
  return (
    <>
      {pager}
      <Loaded loading={loading}>{(rows) => <Table columns={columns} rows={rows} keyOf={({ id }) => id} />}</Loaded>
    </>
  );
}
