import { useEffect, useMemo, useState } from 'preact/hooks';
import { type ByteString, fromEditedName, preview, toEditedName } from '../../gateway/bytes.ts';
import { useDashboard } from '../shell/context.ts';
import { TextField } from '../shell/fields.tsx';
import { formatCount, formatNumber, formatSeconds } from '../shell/format.ts';
import { Loaded } from '../shell/load.tsx';
import { Line } from '../shell/text.tsx';
import { ContestTable } from './contest-table.tsx';
import { findMatches, hasAllKeys, type LeaseIndex, type LeaseKeys, readIndex, searchPrefix } from './lease-index.ts';
import { LeaseTable } from './lease-table.tsx';
import { refreshMsMin, usePacedLoad } from './paced-load.ts';
import { RevokeDialog } from './revoke-dialog.tsx';

function SearchForm({ text, onRefresh }: { readonly text: ByteString; readonly onRefresh: () => void }) {
  const { router } = useDashboard();
  const [typed, setTyped] = useState(toEditedName(text));
  useEffect(() => setTyped(toEditedName(text)), [text]);
  const onInput = (value: string) => {
    setTyped(value);
    if (value === '') router.change({ find: undefined });
  };
  return (
    <form
      class="toolbar lease-search"
      onSubmit={(event) => {
        event.preventDefault();
        router.change({ find: fromEditedName(typed, text) });
      }}
    >
      <TextField label="Lease id or key" class="grow" code type="search" value={typed} onInput={onInput} />
      <button type="submit">Search</button>
      <button type="button" aria-label="Refresh" title="Refresh" onClick={onRefresh}>
        ↻
      </button>
    </form>
  );
}

/** Tells which keys a search has left out. */
function CoverageNote({ coverage, purpose }: Pick<LeaseKeys, 'coverage'> & { readonly purpose: string }) {
  if (coverage.kind === 'complete') return null;
  return (
    <p class="message warning">
      {coverage.kind === 'partial' ? (
        <>
          The page has searched {formatNumber(coverage.searched)} of {formatCount(coverage.total, 'key')} {purpose}, up
          to <Line text={preview(coverage.lastKey, 100)} />. To find others, search for the beginning of their keys.
        </>
      ) : (
        'The page cannot search these keys. Search for a prefix that you may read.'
      )}
    </p>
  );
}

interface ResultsProps {
  readonly index: LeaseIndex;
  readonly text: ByteString;
  /** The leases of the keys that begin with the text; undefined if the index has all keys. */
  readonly found?: LeaseKeys;
  readonly refreshes: number;
  readonly onRevoke: (id: string) => void;
}

function emptyTexts(index: LeaseIndex, text: ByteString): { readonly contests: string; readonly leases: string } {
  if (text !== '')
    return { contests: 'The search has found no lock or election.', leases: 'The search has found none.' };
  if (index.isRestricted || index.coverage.kind !== 'complete')
    return {
      contests: 'The page has found no lock or election. Others may exist.',
      leases: 'The page has found none.',
    };
  return {
    contests: 'Nobody holds a lock or takes part in an election.',
    leases: index.source === 'keys' ? 'No key has a lease.' : 'The cluster has no leases.',
  };
}

function Results({ index, text, found, refreshes, onRevoke }: ResultsProps) {
  const matches = useMemo(() => findMatches(found ? [index, found] : [index], text), [index, found, text]);
  const empty = emptyTexts(index, text);
  return (
    <>
      {found && (
        <p class="quiet">The page has not read all leases, so it may miss keys that do not begin with this text.</p>
      )}
      {found ? (
        <CoverageNote coverage={found.coverage} purpose="with this prefix" />
      ) : (
        <CoverageNote coverage={index.coverage} purpose={index.source === 'names' ? 'for locks' : 'for leases'} />
      )}
      <section aria-labelledby="contests-title">
        <h2 id="contests-title">Locks and elections</h2>
        <ContestTable names={matches.contestNames} empty={empty.contests} refreshes={refreshes} />
      </section>
      <section aria-labelledby="leases-title">
        <h2 id="leases-title">{formatCount(matches.ids.length, text === '' ? 'lease' : 'matching lease')}</h2>
        {matches.ids.length === 0 ? (
          <p class="message quiet">{empty.leases}</p>
        ) : (
          <LeaseTable index={index} matches={matches} text={text} refreshes={refreshes} onRevoke={onRevoke} />
        )}
      </section>
    </>
  );
}

function PrefixResults(props: ResultsProps) {
  const { gateway } = useDashboard();
  const loading = usePacedLoad((signal) => searchPrefix(gateway, props.text, signal), [props.refreshes]);
  return <Loaded loading={loading}>{(found) => <Results {...props} found={found} />}</Loaded>;
}

/** Shows the locks and elections with their queues, and the leases. */
export function LeasesView() {
  const { gateway, router } = useDashboard();
  const { find: text = '' } = router.route.value.parameters;
  const [refreshes, setRefreshes] = useState(0);
  const refresh = () => setRefreshes((count) => count + 1);
  const loading = usePacedLoad((signal) => readIndex(gateway, signal), [refreshes]);
  const [revoked, setRevoked] = useState<string>();
  return (
    <div class="page leases">
      <h1>Leases</h1>
      <SearchForm text={text} onRefresh={refresh} />
      <Loaded loading={loading}>
        {(index) => {
          const Content = text === '' || hasAllKeys(index) ? Results : PrefixResults;
          return (
            <>
              {index.source === 'keys' && index.isLocal && (
                <p class="message warning">Without a quorum, you see only the leases that have keys.</p>
              )}
              {index.isRestricted && (
                <p class="message warning">You see only the keys and locks that your roles allow you to read.</p>
              )}
              <Content key={text} index={index} text={text} refreshes={refreshes} onRevoke={setRevoked} />
            </>
          );
        }}
      </Loaded>
      {loading.refreshMs > refreshMsMin && (
        <p class="quiet">
          The page looks for new leases and locks every {formatSeconds(loading.refreshMs / 1_000)}, to limit the load on
          the cluster. ↻ looks now.
        </p>
      )}
      {revoked !== undefined && <RevokeDialog id={revoked} onClose={() => setRevoked(undefined)} onDone={refresh} />}
    </div>
  );
}
