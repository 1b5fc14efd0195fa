import { useEffect, useState } from 'preact/hooks';
import { type ByteString, displayName } from '../../gateway/bytes.ts';
import { pageClock } from '../../gateway/page-clock.ts';
import { useDashboard } from '../shell/context.ts';
import { Checkbox } from '../shell/fields.tsx';
import { formatCount, formatNumber } from '../shell/format.ts';
import { ErrorMessage } from '../shell/load.tsx';
import type { KeyTree, Row } from './key-tree.ts';
import { matchesMax, type SearchProgress, searchKeys } from './search.ts';
import { TreeView } from './tree-view.tsx';

interface SearchResultsProps {
  readonly tree: KeyTree;
  readonly text: string;
  /** The search starts again when this number changes. */
  readonly refreshes: number;
  readonly selected: ByteString | undefined;
  readonly onSelect: (key: ByteString) => void;
}

/** The search starts when the user has typed nothing for this time. */
const typingMs = 300;

function describe(progress: SearchProgress | undefined): string {
  if (progress === undefined) return 'Searching…';
  const { matches, searched, total } = progress;
  if (matches.length === matchesMax)
    return `These are the first ${matchesMax} matches. A longer prefix or text finds others.`;
  if (searched < total) return `Searching: ${formatNumber(searched)} of ${formatCount(total, 'key')}`;
  return `Found in ${formatNumber(matches.length)} of ${formatCount(total, 'key')}.`;
}

/** Shows the keys of a tree that contain a text, as they are found. */
export function SearchResults({ tree, text, refreshes, selected, onSelect }: SearchResultsProps) {
  const { gateway } = useDashboard();
  const [withValues, setWithValues] = useState(false);
  const [{ progress, error }, setState] = useState<{ progress?: SearchProgress; error?: unknown }>({});
  useEffect(() => {
    const controller = new AbortController();
    const { prefix, revision } = tree.options;
    const options = { revision, keysOnly: !withValues, signal: controller.signal };
    setState({});
    const timer = pageClock.setTimer(typingMs, async () => {
      try {
        for await (const next of searchKeys(gateway, prefix, text, options)) setState({ progress: next });
      } catch (problem) {
        if (!controller.signal.aborted) setState((last) => ({ ...last, error: problem }));
      }
    });
    return () => {
      timer.cancel();
      controller.abort();
    };
  }, [gateway, tree, text, withValues, refreshes]);
  const rows = (progress?.matches ?? []).map(
    (key): Row => ({ id: key, depth: 1, kind: 'key', key, name: displayName(key) }),
  );
  return (
    <>
      <Checkbox label="Search the values too" checked={withValues} onChange={setWithValues} />
      {error === undefined ? (
        <p class="quiet" role="status">
          {describe(progress)}
        </p>
      ) : (
        <ErrorMessage error={error} />
      )}
      {rows.length > 0 ? (
        <TreeView tree={tree} rows={rows} selected={selected} onSelect={onSelect} />
      ) : (
        <div class="tree" />
      )}
    </>
  );
}
