import { useEffect, useMemo, useState } from 'preact/hooks';
import type { ByteString } from '../../gateway/bytes.ts';
import { isFailure } from '../../gateway/errors.ts';
import { pageClock } from '../../gateway/page-clock.ts';
import { keyRange } from '../session/rights.ts';
import { ActionButton } from '../shell/action-button.tsx';
import { useDashboard } from '../shell/context.ts';
import { SelectField } from '../shell/fields.tsx';
import { formatNumber } from '../shell/format.ts';
import { ErrorMessage } from '../shell/load.tsx';
import { ContentView } from '../value/content-view.tsx';
import { DifferenceView } from '../value/difference-view.tsx';
import { ReviewDialog } from '../value/review-dialog.tsx';
import { type HistoryState, KeyHistory, type Version } from './key-history.ts';

const retryMs = 3_000;

function verb({ type, previous }: Version, isOldest: boolean): string {
  if (type === 'delete') return 'Deleted';
  if (previous !== undefined) return 'Changed';
  return isOldest ? 'Oldest version' : 'Created';
}

interface ComparisonProps {
  readonly version: Version;
  readonly versions: readonly Version[];
}

/** Compares a version with the version before it, or with one that the user chooses. */
function Comparison({ version, versions }: ComparisonProps) {
  const [chosen, setChosen] = useState('');
  const others = versions.filter((one) => one !== version);
  const other = others.find(({ revision }) => String(revision) === chosen);
  const options = others.map(({ type, revision }) => {
    const note = type === 'delete' ? ' (deleted)' : revision === versions[0]?.revision ? ' (current)' : '';
    return [String(revision), `revision ${formatNumber(revision)}${note}`] as const;
  });
  const [older, newer] = other && other.revision > version.revision ? [version, other] : [other, version];
  const before = older?.value ?? version.previous;
  return (
    <>
      {others.length > 0 && (
        <div class="toolbar comparison">
          <SelectField
            label="Compare with"
            value={other === undefined ? '' : chosen}
            onChange={setChosen}
            options={[['', 'the version before'], ...options]}
          />
          {older && (
            <p class="quiet">
              From revision {formatNumber(older.revision)} to revision {formatNumber(newer.revision)}
            </p>
          )}
        </div>
      )}
      {before !== undefined && <DifferenceView before={before} after={newer.value} />}
    </>
  );
}

function VersionDetails({
  version,
  versions,
  onRestore,
}: ComparisonProps & { readonly onRestore: (() => void) | undefined }) {
  const { type, revision, value } = version;
  const { router } = useDashboard();
  return (
    <section class="version" aria-label={`Revision ${revision}`}>
      <div class="toolbar">
        <button type="button" onClick={() => router.change({ at: String(revision), show: undefined })}>
          Show all keys as of this revision
        </button>
        {type === 'put' && onRestore && (
          <ActionButton needs={{ write: keyRange(router.route.value.parameters.key ?? '') }} onClick={onRestore}>
            Restore this version…
          </ActionButton>
        )}
      </div>
      <Comparison version={version} versions={versions} />
      {type === 'put' && <ContentView key={revision} value={value} />}
    </section>
  );
}

/** Follows the history of a key, and tries again after an error that may pass. */
function useHistory(key: ByteString): HistoryState & { readonly retry: () => void } {
  const { gateway } = useDashboard();
  const history = useMemo(() => new KeyHistory(gateway, key), [gateway, key]);
  const [attempt, setAttempt] = useState(0);
  const retry = () => setAttempt((count) => count + 1);
  useEffect(() => {
    const controller = new AbortController();
    history.run(controller.signal);
    return () => controller.abort();
  }, [history, attempt]);
  const state = history.state.value;
  const { error } = state;
  useEffect(() => {
    if (error === undefined || isFailure(error, 'permission') || isFailure(error, 'login')) return;
    const timer = pageClock.setTimer(retryMs, retry);
    return () => timer.cancel();
  }, [error]);
  return { ...state, retry };
}

/** Shows the versions of a key since the last compaction, and the difference between two of them. */
export function HistoryView({
  selected,
  onRestored,
}: {
  readonly selected: ByteString;
  readonly onRestored: () => void;
}) {
  const [chosen, setChosen] = useState<number>();
  const [restoring, setRestoring] = useState<Version>();
  const { versions, oldestRevision, isTruncated, isLoading, isInterrupted, error, retry } = useHistory(selected);
  const shown = versions.find(({ revision }) => revision === chosen) ?? versions[0];
  if (error !== undefined) return <ErrorMessage error={error} onRetry={retry} />;
  return (
    <div class="history">
      {isInterrupted && (
        <p class="message warning" role="status">
          The page receives no changes now, so versions may be missing.
        </p>
      )}
      <p class="quiet">
        {oldestRevision > 0
          ? `The cluster has compacted the history before revision ${formatNumber(oldestRevision)}.`
          : 'The cluster has the whole history of this key.'}
        {isTruncated && ` These are the last ${formatNumber(versions.length)} changes.`}
      </p>
      {versions.length === 0 && (
        <p class="message quiet">{isLoading ? 'Loading…' : 'Nothing has changed since then.'}</p>
      )}
      <ol class="versions" aria-label="Versions">
        {versions.map((version, index) => (
          <li key={version.revision}>
            <button
              type="button"
              aria-pressed={version === shown}
              onClick={() => setChosen(version.revision)}
              class={version.type}
            >
              <span>{verb(version, index === versions.length - 1 && oldestRevision > 0)}</span>{' '}
              <span class="quiet">revision {formatNumber(version.revision)}</span>
            </button>
          </li>
        ))}
      </ol>
      {shown && (
        <VersionDetails
          version={shown}
          versions={versions}
          onRestore={shown === versions[0] ? undefined : () => setRestoring(shown)}
        />
      )}
      {restoring && (
        <ReviewDialog
          purpose="restore"
          change={{ ...restoring, key: selected }}
          onDone={() => {
            setChosen(undefined);
            onRestored();
          }}
          onClose={() => setRestoring(undefined)}
        />
      )}
    </div>
  );
}
