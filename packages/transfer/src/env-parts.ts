import { FileError } from './file-error.ts';
import { limitError, valuesMax } from './limits.ts';
import { addField, emptyMap, type Part } from './syntax-node.ts';
import type { TextBuffer } from './text-buffer.ts';
import type { Warnings } from './warnings.ts';

/** Matches a line of a `.env` file up to its equals sign. */
export const assignment = /^[ \t]*(?:export[ \t]+)?([\p{L}\p{N}_./-]+)[ \t]*=/u;

const restOfLine = /^[ \t]*(?:#[^\n]*)?(?:\n|$)/;
const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '"': '"', '\\': '\\', $: '$' };

/** Reads a `.env` file. The usual libraries skip the lines that they cannot parse, which would lose keys. */
export async function* envParts(buffer: TextBuffer, warnings: Warnings): AsyncGenerator<Part> {
  await buffer.readToEnd();
  const node = emptyMap(1);
  while (buffer.text !== '') {
    if (takeMatch(buffer, restOfLine) !== null) continue;
    const { line } = buffer;
    const name = takeMatch(buffer, assignment)?.[1];
    if (name === undefined) throw new FileError(line, 'a line of a .env file must be NAME=VALUE or a comment');
    const text = takeValue(buffer, () => warnings.add('escapes', name));
    if (/\$[{A-Z_]/.test(text)) warnings.add('variable', name);
    addField(node, name, { type: 'scalar', line, text });
    if (node.fields.size > valuesMax) throw limitError(line, valuesMax, 'values');
  }
  yield { role: 'variables', node };
}

function takeValue(buffer: TextBuffer, onEscapes: () => void): string {
  const quote = takeMatch(buffer, /^[ \t]*(["'])/)?.[1];
  if (quote === undefined)
    return buffer.take(buffer.text.search(/[ \t]#|\n|$/)).replace(/^[ \t]+|(?<![ \t])[ \t]+$/g, '');
  const { line } = buffer;
  const text = takeMatch(buffer, quote === '"' ? /^([^"\\]*(?:\\.[^"\\]*)*)"/s : /^([^']*)'/)?.[1];
  if (text === undefined) throw new FileError(line, 'the value has no closing quote');
  if (takeMatch(buffer, restOfLine) === null) throw new FileError(line, 'text follows the closing quote of the value');
  if (quote === "'") return text;
  // A path of Windows, such as C:\new, can consist of valid escapes.
  if (/\\[nrt\\]/.test(text)) onEscapes();
  return text.replace(/\\(.)/gs, (sequence, letter: string) => {
    const character = escapes[letter];
    if (character !== undefined) return character;
    throw new FileError(line, `${sequence} is no escape; single quotes keep all backslashes`);
  });
}

function takeMatch(buffer: TextBuffer, pattern: RegExp): RegExpExecArray | null {
  const match = pattern.exec(buffer.text);
  buffer.take(match?.[0].length ?? 0);
  return match;
}
