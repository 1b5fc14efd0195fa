/** Rows below the names of their columns. */
export interface Table {
  readonly columns: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/** Draws a table like etcd's tools: names in capitals in the centre, cells at the right. */
export function drawTable({ columns, rows }: Table): string {
  const names = columns.map((name) => name.replaceAll('_', ' ').toUpperCase());
  const widths = widthsOf(names, rows);
  const border = (left: string, middle: string, right: string): string =>
    `${left}${widths.map((width) => '─'.repeat(width + 2)).join(middle)}${right}\n`;
  const line = (cells: readonly string[]): string => `│ ${cells.join(' │ ')} │\n`;
  const header = line(names.map((name, i) => centred(name, widths[i] as number)));
  const body = rows.map((row) => line(widths.map((width, i) => (row[i] ?? '').padStart(width))));
  return [
    border('┌', '┬', '┐'),
    header,
    ...(rows.length === 0 ? [] : [border('├', '┼', '┤')]),
    ...body,
    border('└', '┴', '┘'),
  ].join('');
}

const widthsOf = (names: readonly string[], rows: Table['rows']): number[] =>
  names.map((name, i) => rows.reduce((width, row) => Math.max(width, (row[i] ?? '').length), name.length));

const centred = (text: string, width: number): string =>
  text.padStart(text.length + Math.floor((width - text.length) / 2)).padEnd(width);

/** Returns the lines of a table without borders. Cells are at the right, except in the columns with these names. */
export function alignColumns({ columns, rows }: Table, atLeft: readonly string[]): string[] {
  const widths = widthsOf(columns, rows);
  const pad = (cell: string, i: number) =>
    atLeft.includes(columns[i] as string) ? cell.padEnd(widths[i] as number) : cell.padStart(widths[i] as number);
  return [columns, ...rows].map((row) => row.map(pad).join('  ').trimEnd());
}
