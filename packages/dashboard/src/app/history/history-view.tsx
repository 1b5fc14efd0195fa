import { useEffect, useMemo, useState } from 'preact/hooks';
import type { ByteString } from '../../gateway/bytes.ts';
import { keyRange } from '../access/rights.ts';
import { ActionButton } from '../shell/action-button.tsx';
import { useDashboard } from '../shell/context.ts';
import { formatNumber } from '../shell/format.ts';
import { ErrorMessage } from '../shell/load.tsx';
import { ContentView } from '../value/content-view.tsx';
import { DifferenceView } from '../value/difference-view.tsx';
import { ReviewDialog } from '../value/review-dialog.tsx';
import { KeyHistory, type Version } from './key-history.ts';

function verb({ type, previous }: Version, isOldest: boolean): string {
  if (type === 'delete') return 'Deleted';
  if (previous !== undefined) return 'Changed';
  return isOldest ? 'Oldest version' : 'Created';
}

function VersionDetails({
  version,
  onRestore,
}: {
  readonly version: Version;
  readonly onRestore: (() => void) | undefined;
}) {
  const { type, revision, value, previous } = version;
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
      {previous !== undefined && <DifferenceView before={previous} after={value} />}
      {type === 'put' && <ContentView key={revision} value={value} />}
    </section>
  );
}

/** Shows the versions of a key since the last compaction, each with its difference from the one before. */
export function HistoryView({
  selected,
  onRestored,
}: {
  readonly selected: ByteString;
  readonly onRestored: () => void;
}) {
  const { gateway } = useDashboard();
  const history = useMemo(() => new KeyHistory(gateway, selected), [gateway, selected]);
  const [chosen, setChosen] = useState<number>();
  const [restoring, setRestoring] = useState<Version>();
  useEffect(() => {
    const controller = new AbortController();
    history.run(controller.signal);
    return () => controller.abort();
  }, [history]);
  const { versions, oldestRevision, isTruncated, isLoading, error } = history.state.value;
  const shown = versions.find(({ revision }) => revision === chosen) ?? versions[0];
  if (error !== undefined) return <ErrorMessage error={error} />;
  return (
    <div class="history">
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
        <VersionDetails version={shown} onRestore={shown === versions[0] ? undefined : () => setRestoring(shown)} />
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
