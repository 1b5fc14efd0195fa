// Wraps the comments of the sources at the width of the code, which the formatter does not do. As a program it rewrites
// the sources, for `npm run format`.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './checkout.ts';
import { columnsMax, fillLines, repositoryPaths } from './pages.ts';

const commentLine = /^( *(?:\/\/| \*) )(\S.*)$/;
/** The text of a line that begins a paragraph: a tag of JSDoc or an item of a list. */
const paragraphStart = /^(?:@|(?:-|\d+\.) )/;
/** Directives of tools, tables and drawings must stay on their line. */
const fixedText = /^(?:biome-ignore|@ts-|```|[|+])|\S {2}/;
/** After a shorter line the author has begun a new paragraph. */
const fullLineMin = 100;

export const sourcePaths = () =>
  repositoryPaths().filter((path) => /\.(?:tsx?|mjs)$/.test(path) && !path.includes('/generated/'));

/** Gives a long JSDoc comment of one line a line for its text and for each tag. */
function expand(line: string, indent: string, text: string) {
  if (line.length <= columnsMax) return line;
  const body = text.split(/ (?=@(?:param|returns|throws|deprecated|type)\b)/).map((part) => ` * ${part}`);
  return ['/**', ...body, ' */'].map((part) => `${indent}${part}`).join('\n');
}

export function wrapComments(source: string) {
  const lines = source.replace(/^( *)\/\*\* ((?:(?!\*\/).)*) \*\/$/gm, expand).split('\n');
  const output = [];
  let isInFence = false;
  for (let start = 0, end = 1; start < lines.length; start = end++) {
    const [, prefix = '', first] = commentLine.exec(lines[start] ?? '') ?? [];
    if (first?.startsWith('```')) isInFence = !isInFence;
    if (first === undefined || isInFence || fixedText.test(first)) {
      output.push(lines[start]);
      continue;
    }
    const indent = `${prefix}${' '.repeat(/^(?:-|\d+\.) /.exec(first)?.[0].length ?? 0)}`;
    const texts = [first];
    for (; lines[end]?.startsWith(indent) && (lines[end - 1] ?? '').length >= fullLineMin; end++) {
      const text = (lines[end] ?? '').slice(indent.length);
      if (!/^\S/.test(text) || paragraphStart.test(text) || fixedText.test(text)) break;
      texts.push(text);
    }
    const paragraph = lines.slice(start, end);
    const fits = paragraph.every((line) => line.length <= columnsMax);
    output.push(...(fits ? paragraph : fillLines(texts.join(' '), prefix, indent)));
  }
  return output.join('\n');
}

if (import.meta.main) {
  for (const path of sourcePaths()) {
    const source = readFileSync(join(root, path), 'utf8');
    if (wrapComments(source) !== source) writeFileSync(join(root, path), wrapComments(source));
  }
}
