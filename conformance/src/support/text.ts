export function errorText(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Escapes a text for a regular expression. */
export function escapeRegExp(literal: string): string {
  return literal.replace(/[.*+?^${}()|[\]\\]/g, '\\$&');
}

export function indent(text: string, by = '    '): string {
  return text
    .split('\n')
    .map((line) => (line === '' ? line : by + line))
    .join('\n');
}

/** Returns a table whose first column is aligned to the left, and whose other columns are aligned to the right. */
export function alignColumns(lines: readonly (readonly string[])[]): string {
  const width = (column: number): number => Math.max(...lines.map((line) => line[column]?.length ?? 0));
  const pad = (cell: string, column: number) => (column === 0 ? cell.padEnd(width(0)) : cell.padStart(width(column)));
  return lines.map((line) => line.map(pad).join('   ')).join('\n');
}
