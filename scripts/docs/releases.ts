// Writes the table of docs/spec/etcd-releases.md, which is the end of that page.
import { knownDifferences } from '@quorate/api';
import { code, table } from './markdown.ts';

const header = ['id', 'an affected member', 'since', 'fixed in', 'handling'];

/**
 * Returns the page with an up-to-date table.
 * @param text the present page
 */
export function withDifferences(text: string) {
  const rows = Object.entries(knownDifferences).map(([id, { behaviour, since, fixedIn, handling }]) => [
    code(id),
    behaviour,
    since ?? '',
    fixedIn.join(', '),
    handling,
  ]);
  const start = text.indexOf(`| ${header.join(' | ')} |`);
  if (start < 0) throw new Error('the page on the releases of etcd has no table of differences');
  return `${text.slice(0, start)}${table(header, rows)}\n`;
}
