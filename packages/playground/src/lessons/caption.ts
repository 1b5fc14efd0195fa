// A caption is a text with `code` and with [highlighted words](PART PART). The page highlights these parts with the
// words.
//
//     n1  MsgApp               a node, and all messages of a type
//     n1:5  n1:1-3  entry:5    entries in the log of one node, or of all nodes
//     n1:snapshot  n1:state    the snapshot of a log, and the commit index and value beside the log
//     unstable  storage  wal   the name and the offset of one of the three rows
//     unstable:5  wal:state    a cell in such a row: an index, `snapshot`, `state` (the last one) or `replaced`
//     loss  ready  request:1   what a crash loses, the Ready, and the request of a client
//     progress:2  voters:old   a row of the leader's progress, and the `old` or the `new` voters
import type { Lesson } from './lesson.ts';

export interface Phrase {
  /** The text with its backticks. */
  readonly text: string;
  readonly parts: readonly string[];
}

export type Panel = 'diagram' | 'logs' | 'stores' | 'ready' | 'clients' | 'progress' | 'voters';

const panels: readonly (readonly [RegExp, Panel])[] = [
  [/^(n\d|Msg\w+)$/, 'diagram'],
  [/^(n\d|entry):/, 'logs'],
  [/^(unstable|storage|wal|loss)\b/, 'stores'],
  [/^ready$/, 'ready'],
  [/^request:/, 'clients'],
  [/^progress:/, 'progress'],
  [/^voters:/, 'voters'],
];

function expandRange(part: string): string[] {
  const [, name, first, last] = /^(.+):(\d+)-(\d+)$/.exec(part) ?? [];
  if (name === undefined) return [part];
  return Array.from({ length: Number(last) - Number(first) + 1 }, (_, i) => `${name}:${Number(first) + i}`);
}

export function phrasesOf(caption: string): Phrase[] {
  return caption.split(/(\[[^\]]+\]\([^)]+\))/).map((text, i) => {
    if (i % 2 === 0) return { text, parts: [] };
    const [words = '', parts = ''] = text.slice(1, -1).split('](');
    return { text: words, parts: parts.split(' ').flatMap(expandRange) };
  });
}

export const partsOf = (caption: string): string[] => phrasesOf(caption).flatMap(({ parts }) => parts);

/** Returns the panel that draws a part. */
export const panelOf = (part: string): Panel | undefined => panels.find(([pattern]) => pattern.test(part))?.[1];

/** Returns the panels that the captions of a lesson speak of. */
export const panelsOf = ({ scenes }: Lesson): (Panel | undefined)[] =>
  scenes.flatMap(({ text }) => partsOf(text)).map(panelOf);
