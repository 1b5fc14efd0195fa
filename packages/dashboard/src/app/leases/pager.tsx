import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { formatNumber } from '../shell/format.ts';

interface Paged<Item> {
  readonly shown: readonly Item[];
  /** The buttons that choose the page; nothing if all items fit on one page. */
  readonly pager: ComponentChildren;
}

/** @param noun names the items in the plural */
export function usePages<Item>(items: readonly Item[], size: number, noun: string): Paged<Item> {
  const [wanted, setWanted] = useState(0);
  const last = Math.max(0, Math.ceil(items.length / size) - 1);
  const page = Math.min(wanted, last);
  const shown = items.slice(page * size, (page + 1) * size);
  const button = (label: string, target: number) => (
    <button type="button" disabled={target === page} onClick={() => setWanted(target)}>
      {label}
    </button>
  );
  const pager = last > 0 && (
    <nav class="toolbar pager" aria-label={`Pages of ${noun}`}>
      {button('First', 0)}
      {button('Previous', Math.max(0, page - 1))}
      {button('Next', Math.min(last, page + 1))}
      {button('Last', last)}
      <span class="quiet" role="status">
        {formatNumber(page * size + 1)} to {formatNumber(page * size + shown.length)} of {formatNumber(items.length)}
      </span>
    </nav>
  );
  return { shown, pager };
}
