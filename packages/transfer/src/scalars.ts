import { decodeBase64, utf8Length, writeUtf8 } from '@quorate/api';
import { FileError } from './file-error.ts';
import type { SyntaxNode } from './syntax-node.ts';

/** @param name names the value in errors */
export function textOf(name: string, node: SyntaxNode): string {
  if (node.type === 'scalar') return node.text;
  if (node.type !== 'null') throw new FileError(node.line, `the ${name} must be text; put it in quotes`);
  const problem = node.text === '' ? 'missing' : node.text;
  throw new FileError(node.line, `the ${name} is ${problem}; put it in quotes, or write "" for an empty one`);
}

export function utf8Of(text: string, line: number): Uint8Array {
  if (/\p{Surrogate}/u.test(text)) throw new FileError(line, 'half of a surrogate pair cannot be stored as UTF-8');
  const bytes = new Uint8Array(utf8Length(text));
  writeUtf8(text, bytes.length, bytes, 0);
  return bytes;
}

/** Requires the padding, because base64 without it looks like base64 that is cut. */
export function base64Of(name: string, node: SyntaxNode): Uint8Array {
  const text = textOf(name, node).replace(/[\r\n]/g, '');
  if (text.length % 4 !== 0 && /^[\w+/-]*=?$/.test(text))
    throw new FileError(node.line, `${name} is cut or lacks its padding: the length of base64 is a multiple of 4`);
  const bytes = decodeBase64(text);
  if (bytes === undefined) throw new FileError(node.line, `${name} is not base64`);
  return bytes;
}
