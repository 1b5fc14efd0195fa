import { useMemo, useState } from 'preact/hooks';
import type { ByteString } from '../../gateway/bytes.ts';
import { formatCount, formatNumber } from '../shell/format.ts';
import { Line, ScrollArea } from '../shell/text.tsx';
import { comparableTexts } from './content.ts';
import { compareLines, editsMax, withContext } from './difference.ts';
import { type MarkedLine, markChanges, type Segment, splitsCharacter } from './difference-marks.ts';

const signs = { same: ' ', added: '+', removed: '−' } as const;
const labels = { same: undefined, added: 'added', removed: 'removed' } as const;
const pageRows = 2_000;

/** A long line shows this number of equal characters on each side of a change. */
const contextCharacters = 200;

type Row = MarkedLine | { readonly kind: 'skipped'; readonly count: number };

const countChanged = (rows: readonly Row[]): number =>
  rows.filter(({ kind }) => kind === 'added' || kind === 'removed').length;

function SegmentText({ kind, text }: Segment) {
  if (kind === 'changed')
    return (
      <mark>
        <Line text={text} />
      </mark>
    );
  if (text.length <= 3 * contextCharacters) return <Line text={text} />;
  const cutAt = (index: number) => (splitsCharacter(text, index) ? index + 1 : index);
  const [start, end] = [cutAt(contextCharacters), cutAt(text.length - contextCharacters)];
  return (
    <>
      <Line text={text.slice(0, start)} />
      <span class="omitted"> … {formatCount(end - start, 'equal character')} … </span>
      <Line text={text.slice(end)} />
    </>
  );
}

function DifferenceRow({ row }: { readonly row: Row }) {
  if (row.kind === 'skipped') return <div class="skipped">{formatCount(row.count, 'equal line')}</div>;
  const { kind, text, segments } = row;
  return (
    <div class={kind}>
      <span class="sign" aria-hidden="true">
        {signs[kind]}
      </span>
      {labels[kind] && <span class="hidden">{labels[kind]}: </span>}
      {segments?.map((segment, index) => <SegmentText key={index} {...segment} />) ?? <Line text={text} />}
    </div>
  );
}

/** Shows the lines that differ between two values, with some lines around them. */
export function DifferenceView({ before, after }: { readonly before: ByteString; readonly after: ByteString }) {
  const [shown, setShown] = useState(pageRows);
  const rows = useMemo(
    () =>
      withContext(markChanges(compareLines(...comparableTexts(before, after)))).flatMap<Row>((part) =>
        part.kind === 'lines' ? part.lines : part,
      ),
    [before, after],
  );
  if (before === after) return <p class="message quiet">Nothing differs.</p>;
  const changed = countChanged(rows);
  const hidden = countChanged(rows.slice(shown));
  return (
    <>
      {changed > editsMax && (
        <p class="quiet difference-note">
          More than {formatNumber(editsMax)} lines differ, so all lines from the first change to the last count as
          changed.
        </p>
      )}
      <ScrollArea label="Differences">
        <div class="difference">
          {(hidden > 0 ? rows.slice(0, shown) : rows).map((row, index) => (
            <DifferenceRow key={index} row={row} />
          ))}
        </div>
      </ScrollArea>
      {hidden > 0 && (
        <div class="message warning difference-note">
          <p>
            Not shown yet: {formatNumber(hidden)} of {formatCount(changed, 'changed line')}.
          </p>
          <button type="button" onClick={() => setShown(2 * shown)}>
            Show more changes
          </button>
        </div>
      )}
    </>
  );
}
