import { decodeUtf8 } from '@quorate/api';
import { diffArrays } from 'diff';
import { goQuote } from '../../command-line/go-text.ts';

const shortBytesMax = 120;
const contextCharacters = 30;
/** The search takes quadratic time in the number of changed lines. */
const changedLinesMax = 2_000;

/**
 * Describes the change of a long value by its removed and added lines, with their numbers.
 * @returns undefined if the values are to be printed whole: they are short, are no text, or have too many changes
 */
export function changedLines(before: Uint8Array, after: Uint8Array): string[] | undefined {
  if (Math.max(before.length, after.length) <= shortBytesMax) return undefined;
  const [oldLines, newLines] = [before, after].map((value) => decodeUtf8(value, 0, value.length)?.split('\n'));
  const changes = oldLines && newLines && diffArrays(oldLines, newLines, { maxEditLength: changedLinesMax });
  if (changes === undefined) return undefined;
  const shown: string[] = [];
  let [oldNumber, newNumber] = [1, 1];
  for (const [i, { value: lines, added, removed }] of changes.entries()) {
    if (added || removed) {
      const neighbour = changes[removed ? i + 1 : i - 1];
      const counterparts = neighbour?.added || neighbour?.removed ? neighbour.value : [];
      for (const [j, line] of lines.entries())
        shown.push(
          `  ${removed ? `- ${oldNumber + j}` : `+ ${newNumber + j}`}: ${changedPart(line, counterparts[j] ?? '')}`,
        );
    }
    if (!added) oldNumber += lines.length;
    if (!removed) newNumber += lines.length;
  }
  return shown;
}

/** Quotes a line. In a long one, `…` replaces the start and the end that it shares with its counterpart. */
function changedPart(line: string, counterpart: string): string {
  if (line.length <= shortBytesMax) return goQuote(line);
  const [own, other] = [[...line], [...counterpart]];
  const length = Math.min(own.length, other.length);
  let [head, tail] = [0, 0];
  while (head < length && own[head] === other[head]) head++;
  while (head + tail < length && own.at(-1 - tail) === other.at(-1 - tail)) tail++;
  const [start, end] = [Math.max(0, head - contextCharacters), own.length - tail + contextCharacters];
  return `${start > 0 ? '…' : ''}${goQuote(own.slice(start, end).join(''))}${end < own.length ? '…' : ''}`;
}
