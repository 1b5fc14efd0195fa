import { diffArrays } from 'diff';

export interface DifferenceLine {
  readonly kind: 'same' | 'added' | 'removed';
  readonly text: string;
}

/** Texts with more differences than this are shown as one removed and one added block. */
export const editsMax = 1_000;

/** Compares two texts line by line. The equal lines at both ends stay out of the blocks. */
export function compareLines(before: string, after: string): readonly DifferenceLine[] {
  const a = before === '' ? [] : before.split('\n');
  const b = after === '' ? [] : after.split('\n');
  let start = 0;
  while (start < a.length && start < b.length && a[start] === b[start]) start++;
  let tail = 0;
  while (tail < a.length - start && tail < b.length - start && a[a.length - 1 - tail] === b[b.length - 1 - tail])
    tail++;
  return [
    ...lines('same', a.slice(0, start)),
    ...compareMiddle(a.slice(start, a.length - tail), b.slice(start, b.length - tail)),
    ...lines('same', a.slice(a.length - tail)),
  ];
}

const lines = (kind: DifferenceLine['kind'], texts: readonly string[]): DifferenceLine[] =>
  texts.map((text) => ({ kind, text }));

function compareMiddle(a: string[], b: string[]): DifferenceLine[] {
  const changes = diffArrays(a, b, { maxEditLength: editsMax });
  if (changes === undefined) return [...lines('removed', a), ...lines('added', b)];
  return changes.flatMap(({ added, removed, value }) => lines(added ? 'added' : removed ? 'removed' : 'same', value));
}

export type DifferencePart<Line> =
  { readonly kind: 'lines'; readonly lines: readonly Line[] } | { readonly kind: 'skipped'; readonly count: number };

/** Replaces equal lines far from a change by their number. */
export function withContext<Line extends DifferenceLine>(
  all: readonly Line[],
  context = 3,
): readonly DifferencePart<Line>[] {
  const isNear = new Uint8Array(all.length);
  for (const [index, { kind }] of all.entries()) {
    if (kind !== 'same') isNear.fill(1, Math.max(0, index - context), index + context + 1);
  }
  const parts: DifferencePart<Line>[] = [];
  for (let start = 0; start < all.length;) {
    let end = start;
    while (end < all.length && isNear[end] === isNear[start]) end++;
    if (isNear[start] === 1) parts.push({ kind: 'lines', lines: all.slice(start, end) });
    else parts.push({ kind: 'skipped', count: end - start });
    start = end;
  }
  return parts;
}
