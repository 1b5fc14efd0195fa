import type { Sizes } from '@quorate/api';
import type { RefObject } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { ByteString } from '../../gateway/bytes.ts';
import { explain } from '../../gateway/errors.ts';
import { formatBytes, formatNumber } from '../shell/format.ts';
import { Line } from '../shell/text.tsx';
import type { KeyTree, Row } from './key-tree.ts';
import { describeSizes } from './size-summary.tsx';

interface TreeViewProps {
  readonly tree: KeyTree;
  readonly rows: readonly Row[];
  /** The sizes by the id of the row; undefined if the tree has none. */
  readonly sizes?: ReadonlyMap<string, Sizes> | undefined;
  readonly selected: ByteString | undefined;
  readonly onSelect: (key: ByteString) => void;
}

function RowContent({ row }: { readonly row: Row }) {
  switch (row.kind) {
    case 'key':
      return <Line text={row.name} />;
    case 'folder':
      return (
        <>
          <Line text={row.name} />
          <span class="count" title="Keys in this folder">
            {formatNumber(row.count)}
          </span>
        </>
      );
    case 'more':
      return <span class="link">Show more</span>;
    case 'loading':
      return <span class="quiet">Loading…</span>;
    case 'failed':
      return <span class="problem">{explain(row.error)} Press Enter to try again.</span>;
    default:
      return row satisfies never;
  }
}

/** Shows the space that a row takes, with its history. */
function Size({ sizes }: { readonly sizes: Sizes | undefined }) {
  return (
    <span class="size" title={sizes && describeSizes(sizes)}>
      {sizes && formatBytes(sizes.liveBytes + sizes.historyBytes)}
    </span>
  );
}

/** Keeps the focus in the tree when rows move or disappear. The row that replaces a deleted row gets its focus. */
function useKeptFocus(element: RefObject<HTMLElement | null>, rows: readonly Row[]): void {
  const shown = useRef(rows);
  // The document still has the old rows here.
  const oldIndex = [...(element.current?.children ?? [])].indexOf(document.activeElement as Element);
  const focusedId = shown.current[oldIndex]?.id;
  useLayoutEffect(() => {
    shown.current = rows;
    if (focusedId === undefined || document.activeElement !== document.body) return;
    const index = rows.findIndex(({ id }) => id === focusedId);
    const row = element.current?.children[index < 0 ? Math.min(oldIndex, rows.length - 1) : index];
    if (row instanceof HTMLElement) row.focus({ preventScroll: true });
  });
}

/**
 * Scrolls to the row of a newly selected key as soon as the row exists. Until the user scrolls or opens a folder, the
 * row also stays in view when the tree changes its size: notes appear below it, and a narrow window hides it at first.
 * @returns a function that ends this
 */
function useScrollToSelected(
  element: RefObject<HTMLElement | null>,
  rows: readonly Row[],
  { tree, selected }: Pick<TreeViewProps, 'tree' | 'selected'>,
): () => void {
  /** `top` is the position of the tree after the last scroll to the key. */
  const target = useRef<{ readonly key: ByteString; top?: number }>(undefined);
  const scroll = useRef(() => {});
  scroll.current = () => {
    const [area, wanted] = [element.current, target.current];
    if (!area?.clientHeight || wanted === undefined) return;
    const row = area.children[rows.findIndex((one) => one.kind === 'key' && one.key === wanted.key)];
    if (row === undefined || (wanted.top ?? area.scrollTop) !== area.scrollTop) return;
    const [outer, inner] = [area.getBoundingClientRect(), row.getBoundingClientRect()];
    if (inner.top < outer.top || inner.bottom > outer.bottom)
      area.scrollTop += inner.top - outer.top - (outer.height - inner.height) / 2;
    wanted.top = area.scrollTop;
  };
  useLayoutEffect(() => {
    if (selected !== undefined) target.current = { key: selected };
  }, [tree, selected]);
  useLayoutEffect(() => {
    if (target.current?.top === undefined) scroll.current();
  });
  useLayoutEffect(() => {
    const observer = new ResizeObserver(() => scroll.current());
    if (element.current !== null) observer.observe(element.current);
    return () => observer.disconnect();
  }, []);
  return () => {
    target.current = undefined;
  };
}

/** Shows folders and keys. The arrow keys move and open as in other trees, and Tab leaves the tree. */
export function TreeView({ tree, rows, sizes, selected, onSelect }: TreeViewProps) {
  const element = useRef<HTMLDivElement>(null);
  useKeptFocus(element, rows);
  const stopScrolling = useScrollToSelected(element, rows, { tree, selected });
  const activate = (row: Row) => {
    stopScrolling();
    if (row.kind === 'key') {
      tree.chooseFolderOf(row.key);
      onSelect(row.key);
    } else if (row.kind === 'more') tree.showMore(row.prefix);
    else if (row.kind === 'failed') tree.open(row.prefix);
    else if (row.kind === 'folder') {
      tree.choose(row.prefix);
      if (row.isOpen) tree.close(row.prefix);
      else tree.open(row.prefix);
    }
  };
  const focus = (index: number) => {
    const items = element.current?.querySelectorAll<HTMLElement>('[role=treeitem]');
    items?.[Math.max(0, Math.min(index, rows.length - 1))]?.focus();
  };
  const onKeyDown = (event: KeyboardEvent, row: Row, index: number) => {
    const next = nextIndex(event.key, rows, row, index);
    if (next !== undefined) focus(next);
    else if (event.key === 'Enter' || event.key === ' ') activate(row);
    else if (row.kind === 'folder' && event.key === (row.isOpen ? 'ArrowLeft' : 'ArrowRight')) activate(row);
    else return;
    event.preventDefault();
  };
  const selectedIndex = rows.findIndex((row) => row.kind === 'key' && row.key === selected);
  return (
    <div ref={element} class="tree" role="tree" aria-label="Keys">
      {rows.map((row, index) => (
        <div
          key={row.id}
          role="treeitem"
          class={`row ${row.kind}`}
          tabIndex={index === Math.max(0, selectedIndex) ? 0 : -1}
          aria-current={row.kind === 'folder' && row.prefix === tree.chosenFolder.value ? 'location' : undefined}
          aria-level={row.depth}
          aria-selected={index === selectedIndex}
          aria-expanded={row.kind === 'folder' ? row.isOpen : undefined}
          style={{ '--depth': row.depth }}
          onClick={() => activate(row)}
          onKeyDown={(event) => onKeyDown(event, row, index)}
        >
          <RowContent row={row} />
          {sizes !== undefined && sizes.size > 0 && <Size sizes={sizes.get(row.id)} />}
        </div>
      ))}
    </div>
  );
}

/** Returns the line that a key moves to, or undefined if the key does something else. */
function nextIndex(key: string, rows: readonly Row[], row: Row, index: number): number | undefined {
  switch (key) {
    case 'ArrowDown':
      return index + 1;
    case 'ArrowUp':
      return index - 1;
    case 'Home':
      return 0;
    case 'End':
      return rows.length - 1;
    case 'ArrowRight':
      return row.kind === 'folder' && row.isOpen ? index + 1 : undefined;
    case 'ArrowLeft': {
      if (row.kind === 'folder' && row.isOpen) return undefined;
      const parent = rows.slice(0, index).findLastIndex(({ depth }) => depth < row.depth);
      return parent < 0 ? undefined : parent;
    }
    default:
      return undefined;
  }
}
