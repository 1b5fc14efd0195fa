// Writes the pieces of a generated page.
import { fillLines } from '../pages.ts';

/** Every generated page begins with this line. */
export const notice = '<!-- `npm run docs` generates this page from the source. Do not edit it. -->';

/**
 * Wraps a paragraph. No line begins with a word that Markdown would read as a list, a heading or a quote.
 * @param indent precedes all lines but the first
 */
export const wrap = (text: string, indent: string = '') =>
  fillLines(text.trim().replace(/\s+/g, ' '), '', indent).join('\n');

/** Escapes what Markdown would read as HTML or emphasis, outside code spans. */
export const plain = (text: string) =>
  text.replace(/`[^`]*`|[<*]/g, (found) => (found.length > 1 ? found : `\\${found}`));

/** Returns a code span, or nothing for an empty text. */
export const code = (text: string) => (text === '' ? '' : `\`${text}\``);

export const codeList = (texts: readonly string[]) => texts.map(code).join(', ');

/** Adds a capital letter and a full stop. */
export const sentence = (text: string) =>
  text.replace(/^[a-z](?=[a-z]*[ ,])/, (letter) => letter.toUpperCase()).replace(/\.?$/, '.');

export function table(header: readonly string[], rows: readonly (readonly string[])[]) {
  const line = (cells: readonly string[]) =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|').replace(/\s*\n\s*/g, ' ')).join(' | ')} |`;
  return [header, header.map(() => '---'), ...rows].map(line).join('\n');
}

/** Joins blocks to a page, and omits the empty ones. */
export const page = (title: string, blocks: readonly string[]) =>
  `${[notice, `# ${title}`, ...blocks].filter(Boolean).join('\n\n')}\n`;

/** Compares by code units, because the order of a locale differs between machines. */
export const compare = (a: string, b: string) => Number(a > b) - Number(a < b);

/**
 * Returns the anchor of a heading, as GitHub names it.
 * @param heading its text without markup
 */
export const anchorOf = (heading: string) =>
  heading
    .toLowerCase()
    .replace(/[^\p{L}\p{M}\p{N} _-]/gu, '')
    .replaceAll(' ', '-');
