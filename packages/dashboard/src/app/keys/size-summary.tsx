import { useComputed } from '@preact/signals';
import type { Sizes } from '@quorate/api';
import { isFailure, metricsOf } from '@quorate/doctor';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { explain, isFailure as failsWith } from '../../gateway/errors.ts';
import { useDashboard } from '../shell/context.ts';
import { formatBytes, formatCount } from '../shell/format.ts';
import { type KeyTree, type Row, rowId } from './key-tree.ts';
import { TreeSizes } from './tree-sizes.ts';

/** The page measures a larger database only on demand, because that takes the member seconds. */
const automaticBytesMax = 64 * 1024 * 1024;

export const describeSizes = ({ keys, liveBytes, historyBytes }: Sizes): string =>
  `${formatBytes(liveBytes)} in ${formatCount(keys, 'key')}, ${formatBytes(historyBytes)} of history`;

export interface Measuring {
  /** It is undefined while the page does not measure. */
  readonly measured: TreeSizes | undefined;
  /** The database is so small that the page may measure it without being asked. */
  readonly isAutomatic: boolean;
  /** It is set if the user has to ask for the sizes. */
  readonly start: (() => void) | undefined;
}

/** Measures the open folders of a tree, and does so again after each refresh. Only Quorate members can do that. */
export function useTreeSizes(tree: KeyTree, rows: readonly Row[], refreshes: number): Measuring {
  const { gateway, monitor } = useDashboard();
  const { prefix, separator, revision } = tree.options;
  const [isAsked, setAsked] = useState(false);
  const size = useComputed(() => {
    const now = monitor.examination.value?.source.reading;
    if (now === undefined || isFailure(now) || metricsOf(now)?.isQuorate === false) return 'unknown';
    return now.bytesInUse <= automaticBytesMax ? 'small' : 'large';
  }).value;
  const isPossible = size !== 'unknown' && revision === 0 && separator !== '';
  const isOn = isPossible && (isAsked || size === 'small');
  const measured = useMemo(() => (isOn ? new TreeSizes(gateway, separator) : undefined), [tree, isOn, refreshes]);
  useEffect(() => () => measured?.stop(), [measured]);
  useEffect(() => {
    // A call before the first row would ask for a login of its own.
    if (rows.some(({ kind }) => kind === 'key' || kind === 'folder')) measured?.measure(prefix);
    for (const row of rows) if (row.kind === 'folder' && row.isOpen) measured?.measure(row.prefix);
  });
  return { measured, isAutomatic: size === 'small', start: isPossible && !isOn ? () => setAsked(true) : undefined };
}

/** Tells how much space the marked folder takes. */
export function SizeSummary({
  tree,
  measuring: { measured, start },
}: {
  readonly tree: KeyTree;
  readonly measuring: Measuring;
}) {
  if (start !== undefined)
    return (
      <p>
        <button type="button" class="link" onClick={start}>
          Measure the sizes
        </button>
      </p>
    );
  if (measured === undefined) return null;
  const error = measured.error.value;
  // Only root sees sizes.
  if (error !== undefined)
    return failsWith(error, 'permission') ? null : <p class="quiet">No sizes. {explain(error)}</p>;
  const folder = tree.chosenFolder.value;
  const sizes = measured.sizes.value.get(rowId('folder', folder));
  if (sizes === undefined) return measured.pending.value > 0 ? <p class="quiet">Measuring the sizes…</p> : null;
  return (
    <p class="quiet">
      {folder === tree.options.prefix ? 'Whole tree' : 'Marked folder'}: {describeSizes(sizes)}
    </p>
  );
}
