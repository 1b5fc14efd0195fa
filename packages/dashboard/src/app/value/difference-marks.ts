import { diffArrays } from 'diff';
import type { DifferenceLine } from './difference.ts';

/** A part of a changed line. */
export interface Segment {
  readonly kind: 'same' | 'changed';
  readonly text: string;
}

export interface MarkedLine extends DifferenceLine {
  /** The parts of the text; undefined if the line has no similar line on the other side. */
  readonly segments?: readonly Segment[];
}

/** Beyond these limits, everything from the first change of a block to its last change is marked. */
const wordEditsMax = 400;
const wordCharactersMax = 500_000;
const compareMsMax = 150;
/** Marks say nothing if less than this share of the shorter block is unchanged. */
const sameShareMin = 0.3;
/** A mark covers a whole word, unless the word is longer than this. */
const wordLengthMax = 24;

const words = /[\p{L}\p{M}\p{N}]{1,1000}|./gsu;
const wordEnd = /[\p{L}\p{M}\p{N}]*$/u;
const wordStart = /^[\p{L}\p{M}\p{N}]*/u;

/** Tells whether a cut at this index would split a character. */
export const splitsCharacter = (text: string, index: number): boolean => (text.charCodeAt(index) & 0xfc00) === 0xdc00;

/** Returns the lengths of the equal beginning and the equal end of two texts, without the words that change. */
function equalEnds(a: string, b: string): readonly [number, number] {
  const length = Math.min(a.length, b.length);
  let head = 0;
  while (head < length && a[head] === b[head]) head++;
  if (splitsCharacter(a, head)) head--;
  let tail = 0;
  while (tail < length - head && a[a.length - 1 - tail] === b[b.length - 1 - tail]) tail++;
  if (splitsCharacter(a, a.length - tail)) tail--;
  const middles = [a, b].map((text) => text.slice(head, text.length - tail));
  const shortWord = (pattern: RegExp, text: string) => {
    const found = pattern.exec(text)?.[0].length ?? 0;
    return found > wordLengthMax ? 0 : found;
  };
  const window = 2 * wordLengthMax;
  const changesWordBefore = middles.some((text) => wordStart.exec(text.slice(0, 2))?.[0]);
  const changesWordAfter = middles.some((text) => wordEnd.exec(text.slice(-2))?.[0]);
  return [
    head - (changesWordBefore ? shortWord(wordEnd, a.slice(Math.max(0, head - window), head)) : 0),
    tail - (changesWordAfter ? shortWord(wordStart, a.slice(a.length - tail, a.length - tail + window)) : 0),
  ];
}

/** Returns the segments of both texts. */
function compareWords(a: string, b: string, timeoutMs: number): readonly [Segment[], Segment[]] {
  const [head, tail] = equalEnds(a, b);
  const [middleA, middleB] = [a.slice(head, a.length - tail), b.slice(head, b.length - tail)];
  const changes =
    timeoutMs > 0 && middleA.length + middleB.length <= wordCharactersMax
      ? diffArrays<string>(middleA.match(words) ?? [], middleB.match(words) ?? [], {
          maxEditLength: wordEditsMax,
          timeout: timeoutMs,
        })
      : undefined;
  const side = (middle: string, other: 'added' | 'removed'): Segment[] => [
    { kind: 'same', text: a.slice(0, head) },
    ...(changes
      ?.filter((change) => !change[other])
      .map(
        ({ added, removed, value }): Segment => ({ kind: added || removed ? 'changed' : 'same', text: value.join('') }),
      ) ?? [{ kind: 'changed', text: middle }]),
    { kind: 'same', text: a.slice(a.length - tail) },
  ];
  return [side(middleA, 'added'), side(middleB, 'removed')];
}

/** Gives each line its part of the segments of the whole block. */
function distribute(lines: readonly DifferenceLine[], segments: readonly Segment[]): MarkedLine[] {
  const byLine: Segment[][] = [[]];
  for (const { kind, text } of segments) {
    for (const [index, part] of text.split('\n').entries()) {
      if (index > 0) byLine.push([]);
      const line = byLine.at(-1) ?? [];
      if (part !== '') line.push({ kind, text: (line.at(-1)?.kind === kind ? line.pop()?.text : '') + part });
    }
  }
  return lines.map((line, index) => {
    const own = byLine[index] ?? [];
    return own.some(({ kind }) => kind === 'same') ? { ...line, segments: own } : line;
  });
}

function markBlock(block: readonly DifferenceLine[], timeoutMs: number): readonly MarkedLine[] {
  const removed = block.filter(({ kind }) => kind === 'removed');
  const added = block.filter(({ kind }) => kind === 'added');
  if (removed.length === 0 || added.length === 0) return block;
  const join = (lines: readonly DifferenceLine[]) => lines.map(({ text }) => text).join('\n');
  const [a, b] = [join(removed), join(added)];
  const [before, after] = compareWords(a, b, timeoutMs);
  const same = before.reduce((sum, { kind, text }) => sum + (kind === 'same' ? text.length : 0), 0);
  if (same < sameShareMin * Math.min(a.length, b.length)) return block;
  return [...distribute(removed, before), ...distribute(added, after)];
}

/** Finds the changed words in each block of lines that replaces other lines. */
export function markChanges(lines: readonly DifferenceLine[]): readonly MarkedLine[] {
  const endMs = performance.now() + compareMsMax;
  const blocks: (readonly MarkedLine[])[] = [];
  for (let start = 0, end = 0; start < lines.length; start = end) {
    const isSame = lines[start]?.kind === 'same';
    while (end < lines.length && (lines[end]?.kind === 'same') === isSame) end++;
    blocks.push(markBlock(lines.slice(start, end), endMs - performance.now()));
  }
  return blocks.flat();
}
