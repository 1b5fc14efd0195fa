// Finds the Markdown pages of the repository and wraps their prose. As a program it rewrites the pages, for
// `npm run format`.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './checkout.ts';

export const columnsMax = 120;
const builtFolders = new Set(['node_modules', 'dist', 'target', 'results', 'code-cache', 'simulator-failures']);

/** The indentation, the marks of quotes and the mark of a list item. */
const linePrefix = /^( *(?:> ?)*)((?:[-+*]|\d+[.)]) +)?/;
/** Headings, tables, rules and definitions of links must stay on their line. */
const fixedLine = /^(?:#+(?: |$)|\||[-=*_ ]+$|\[[^\]]+\]: )/;
/** A word that could begin a list, a heading, a quote, a table, a fence, a rule or HTML at the start of a line. */
const blockStart = /^(?:[-+*=_#]+$|\d+[.)]$|[>|<]|```|~~~)/;
/** A word goes on through the spaces of code spans and links. */
const word = /(?:(`+).*?\1|\[[^\]]*\]\([^)]*\)|\{@link [^}]*\}|[^ ])+/g;

/**
 * Returns the paths of all files and folders that are not hidden or built, relative to the repository and with slashes.
 */
export function repositoryPaths(folder = ''): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    if (entry.name.startsWith('.') || builtFolders.has(entry.name)) return [];
    const path = `${folder}${entry.name}`;
    return entry.isDirectory() ? [path, ...repositoryPaths(`${path}/`)] : [path];
  });
}

/** Fills the lines of a paragraph or list item anew if one of them is too long and can be broken. */
function fill(lines: string[]) {
  const textOf = (line: string) => line.replace(linePrefix, '');
  if (!lines.some((line) => line.length > columnsMax && piecesOf(textOf(line)).length > 1)) return lines;
  const [first, indentation, mark = ''] = linePrefix.exec(lines[0] ?? '') ?? [''];
  const filled = fillLines(lines.map(textOf).join(' '), first, `${indentation}${' '.repeat(mark.length)}`);
  if (lines.at(-1)?.endsWith('  ')) filled[filled.length - 1] += '  ';
  return filled;
}

/**
 * Breaks text into lines.
 * @param first precedes the first line
 * @param indent precedes the others
 */
export function fillLines(text: string, first: string, indent: string) {
  const [head = '', ...rest] = piecesOf(text);
  const filled = [`${first}${head}`];
  for (const piece of rest) {
    const longer = `${filled.at(-1)} ${piece}`;
    if (longer.length <= columnsMax) filled[filled.length - 1] = longer;
    else filled.push(`${indent}${piece}`);
  }
  return filled;
}

/** Splits text at the spaces where a line break does not change its meaning. */
function piecesOf(text: string) {
  const pieces: string[] = [];
  for (const one of text.match(word) ?? []) {
    const mustJoin = pieces.length > 0 && (blockStart.test(one) || pieces.at(-1)?.endsWith('\\'));
    pieces.push(mustJoin ? `${pieces.pop()} ${one}` : one);
  }
  return pieces;
}

/**
 * Wraps the paragraphs and list items that have a line above the limit. Code, tables, headings and HTML stay as they
 * are.
 */
export function wrap(page: string) {
  const output = [];
  let paragraph: string[] = [];
  /** Matches the line that ends the current fence or block of HTML. */
  let blockEnd: RegExp | undefined;
  /** The column at which the text of the current list item begins. */
  let listColumn = 0;
  const endParagraph = () => {
    output.push(...fill(paragraph));
    paragraph = [];
  };
  for (const line of page.split('\n')) {
    if (blockEnd !== undefined) {
      if (blockEnd.test(line)) blockEnd = undefined;
      output.push(line);
      continue;
    }
    const [prefix, indentation = '', mark] = linePrefix.exec(line) ?? [''];
    const text = line.slice(prefix.length);
    const isCode = paragraph.length === 0 && line.search(/\S/) >= listColumn + 4;
    if (!isCode && text !== '') {
      if (mark !== undefined) listColumn = prefix.length;
      else if (paragraph.length === 0 && indentation === '') listColumn = 0;
      const [fence] = /^(?:`{3,}(?!.*`)|~{3,})/.exec(text) ?? [];
      if (fence !== undefined) blockEnd = new RegExp(`^[ >]*${fence}+ *$`);
      else if (/^<(?:!|\/?[a-z]+[ />])/i.test(text)) blockEnd = /^ *$/;
    }
    const isProse = !isCode && text !== '' && blockEnd === undefined && !fixedLine.test(text);
    const beginsQuote = indentation.includes('>') && !/^ *>/.test(paragraph[0] ?? '');
    if (!isProse || mark !== undefined || beginsQuote) endParagraph();
    if (isProse) paragraph.push(line);
    else output.push(line);
    // Two spaces or a backslash at the end force a line break.
    if (/(?: {2}|\\)$/.test(line)) endParagraph();
  }
  endParagraph();
  return output.join('\n');
}

if (import.meta.main) {
  for (const path of repositoryPaths().filter((one) => one.endsWith('.md'))) {
    const page = readFileSync(join(root, path), 'utf8');
    if (wrap(page) !== page) writeFileSync(join(root, path), wrap(page));
  }
}
