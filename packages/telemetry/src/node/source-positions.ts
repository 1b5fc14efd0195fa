import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

// A bundle has a file with the source position of each of its lines. A source map would have to be decoded before the
// first log entry.
interface PositionTable {
  readonly sources: readonly string[];
  /** For each line two numbers of 16 bits: the index of the source, and the line there, or 0 if no source has it. */
  readonly lines: DataView;
}

const tables = new Map<string, PositionTable | undefined>();

/**
 * Replaces the positions in bundled files by those in their sources (`packages/server/src/member/member.ts:30`). Other
 * positions stay.
 * @param stack the stack trace of an error, or lines of it
 */
export function withSourcePositions(stack: string): string {
  return stack.replace(/(file:\/\/\S+?\.c?js):(\d+):\d+/g, (position, url: string, line: string) => {
    const table = readTable(url);
    const offset = (Number(line) - 1) * 4;
    if (table === undefined || offset + 4 > table.lines.byteLength) return position;
    const source = table.sources[table.lines.getUint16(offset, true)];
    const sourceLine = table.lines.getUint16(offset + 2, true);
    return source === undefined || sourceLine === 0 ? position : `${source}:${sourceLine}`;
  });
}

function readTable(url: string): PositionTable | undefined {
  if (tables.has(url)) return tables.get(url);
  const table = parseTable(url);
  tables.set(url, table);
  return table;
}

function parseTable(url: string): PositionTable | undefined {
  try {
    const bytes = readFileSync(`${fileURLToPath(url)}.positions`);
    const end = bytes.indexOf('\n');
    const sources = JSON.parse(bytes.toString('utf8', 0, end)) as string[];
    return { sources, lines: new DataView(bytes.buffer, bytes.byteOffset + end + 1, bytes.length - end - 1) };
  } catch {
    return undefined; // Not bundled.
  }
}
