import { type LoadOrder, type LoadRates, type LoadRow, loadRowId, shareOf } from '@quorate/api';
import type { ComponentChildren } from 'preact';
import { formatPercent } from '../shell/format.ts';
import { rateColumns } from './rate-columns.ts';

const rates = Object.keys(rateColumns) as (keyof LoadRates)[];

export interface Ordering {
  readonly order: LoadOrder;
  readonly onOrder: (order: LoadOrder) => void;
}

interface RateTableProps<Row> extends Ordering {
  /** The heading of the column with the names. */
  readonly noun: string;
  readonly rows: readonly Row[];
  readonly total: LoadRates;
  readonly children: (row: Row) => ComponentChildren;
}

/** Shows the rates of clients, prefixes or methods. A click on a heading asks for another order. */
export function RateTable<Row extends LoadRow & { readonly depth?: number }>(props: RateTableProps<Row>) {
  const { noun, rows, total, order, onOrder, children } = props;
  if (rows.length === 0) return <p class="message quiet">None in the last seconds.</p>;
  const heading = (column: LoadOrder, title: string) => (
    <th key={column} scope="col" aria-sort={column === order ? 'descending' : undefined}>
      <button type="button" class="plain" onClick={() => onOrder(column)}>
        {title}
      </button>
    </th>
  );
  return (
    <table class="rates">
      <thead>
        <tr>
          <th scope="col">{noun}</th>
          {heading('share', 'Largest share')}
          {rates.map((rate) => heading(rate, rateColumns[rate].title))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={loadRowId(row)}>
            <th scope="row" style={{ '--depth': row.depth ?? 0 }}>
              {children(row)}
            </th>
            <td data-label="Share">
              <span class="share" style={{ '--share': shareOf(row, total) }} />
              {formatPercent(shareOf(row, total))}
            </td>
            {rates.map((rate) => (
              <td key={rate} data-label={rateColumns[rate].title} class={row[rate] === 0 ? 'quiet' : ''}>
                {row[rate] === 0 ? '–' : rateColumns[rate].format(row[rate])}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}
