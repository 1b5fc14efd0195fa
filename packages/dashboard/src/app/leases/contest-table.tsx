import { useState } from 'preact/hooks';
import { type ByteString, preview } from '../../gateway/bytes.ts';
import type { KeyValue } from '../../gateway/keys.ts';
import { formatRoute } from '../session/router.ts';
import { useDashboard } from '../shell/context.ts';
import { formatCount, formatId, formatNumber } from '../shell/format.ts';
import { Loaded } from '../shell/load.tsx';
import { type Column, Table } from '../shell/table.tsx';
import { KeyName, Line } from '../shell/text.tsx';
import { type Contest, queueKeysMax, readContest } from './contest.ts';
import { mapInParallel } from './lease-state.ts';
import { usePacedLoad } from './paced-load.ts';
import { usePages } from './pager.tsx';

const contestsPerPage = 20;
const entriesShown = 5;
const valueBytesShown = 100;

function Queue({ entries }: { readonly entries: readonly KeyValue[] }) {
  const [isWhole, setWhole] = useState(false);
  return (
    <>
      <ol class="queue">
        {(isWhole ? entries : entries.slice(0, entriesShown)).map(({ key, lease, value, createRevision }) => (
          <li key={key}>
            <a class="mono" href={formatRoute('leases', { find: formatId(lease) })}>
              {formatId(lease)}
            </a>{' '}
            {value !== '' && <Line text={preview(value, valueBytesShown)} />}{' '}
            <span class="quiet">queued at revision {formatNumber(createRevision)}</span>
          </li>
        ))}
      </ol>
      {!isWhole && entries.length > entriesShown && (
        <button type="button" class="link" onClick={() => setWhole(true)}>
          Show all {formatNumber(entries.length)}
        </button>
      )}
    </>
  );
}

function Holders({ holders, olderKeys, gap }: Contest) {
  return (
    <div>
      {holders.length > 0 ? <Queue entries={holders} /> : 'unknown'}
      {gap === 'denied' && <p class="quiet">You may not read all keys below this name.</p>}
      {olderKeys > 0 && (
        <p class="quiet">
          A client of etcd still waits for {formatCount(olderKeys, 'older key')} below this name. A client of Quorate
          does not.
        </p>
      )}
    </div>
  );
}

function Waiting({ waiting, gap }: Contest) {
  return (
    <div>
      {waiting.length > 0 ? <Queue entries={waiting} /> : gap === undefined ? 'nobody' : 'unknown'}
      {gap === 'truncated' && (
        <p class="quiet">The page reads only the {formatNumber(queueKeysMax)} oldest keys below this name.</p>
      )}
    </div>
  );
}

const columns: readonly Column<Contest>[] = [
  {
    title: 'Name',
    kind: 'header',
    cell: ({ name, holders }) => (
      <a href={formatRoute('keys', { prefix: `${name}/`, key: holders[0]?.key })}>
        <KeyName value={name || '/'} />
      </a>
    ),
  },
  { title: 'Held by', cell: (contest) => <Holders {...contest} /> },
  { title: 'Waiting', cell: (contest) => <Waiting {...contest} /> },
];

interface ContestTableProps {
  readonly names: readonly ByteString[];
  /** The text for an empty list. */
  readonly empty: string;
  /** The queues are read again when this number changes. */
  readonly refreshes: number;
}

/** Shows a page of locks and elections. Only their queues are read. */
export function ContestTable({ names, empty, refreshes }: ContestTableProps) {
  const { gateway } = useDashboard();
  const { shown, pager } = usePages(names, contestsPerPage, 'locks');
  const read = async (signal: AbortSignal) => ({
    asked: shown.join(),
    contests: await mapInParallel(shown, (name) => readContest(gateway, name, signal)),
  });
  const loading = usePacedLoad(read, [...shown, refreshes]);
  return (
    <>
      {pager}
      <Loaded loading={loading}>
        {({ asked, contests }) =>
          contests.length > 0 ? (
            <Table columns={columns} rows={contests} keyOf={({ name }) => name} />
          ) : (
            <p class="message quiet">
              {asked !== shown.join() ? 'Loading…' : pager ? 'Nobody holds the locks of this page now.' : empty}
            </p>
          )
        }
      </Loaded>
    </>
  );
}
