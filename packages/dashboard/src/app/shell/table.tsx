import type { ComponentChildren } from 'preact';

export interface Column<Row> {
  readonly title: string;
  /** A `header` names its row. Only screen readers show the title of `actions`. */
  readonly kind?: 'header' | 'actions';
  readonly class?: string;
  readonly cell: (row: Row) => ComponentChildren;
}

interface TableProps<Row> {
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row, index: number) => string | number;
}

/** A narrow window hides the head of the table, so each cell has its title as a label. */
export function Table<Row>({ columns, rows, keyOf }: TableProps<Row>) {
  return (
    <table>
      <thead>
        <tr>
          {columns.map(({ title, kind }) => (
            <th key={title} scope="col">
              {kind === 'actions' ? <span class="hidden">{title}</span> : title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row, index) => (
          <tr key={keyOf(row, index)}>
            {columns.map(({ title, kind, class: style, cell }) =>
              kind === 'header' ? (
                <th key={title} scope="row" class={style}>
                  {cell(row)}
                </th>
              ) : (
                <td key={title} class={style} data-label={kind === 'actions' ? undefined : title}>
                  {cell(row)}
                </td>
              ),
            )}
          </tr>
        ))}
      </tbody>
    </table>
  );
}
