import { type ByteString, toText } from '../../gateway/bytes.ts';
import { formatJson, type JsonNode, parseJson } from './json.ts';
import { type KubernetesObject, readKubernetesObject } from './kubernetes.ts';

/** A value as what it is. */
export type Content =
  | { readonly kind: 'empty' }
  | { readonly kind: 'text' | 'yaml'; readonly text: string }
  | { readonly kind: 'json'; readonly text: string; readonly node: JsonNode }
  | { readonly kind: 'kubernetes'; readonly object: KubernetesObject }
  | { readonly kind: 'bytes' };

export const contentNames: Readonly<Record<Content['kind'], string>> = {
  empty: 'Empty',
  text: 'Text',
  yaml: 'YAML',
  json: 'JSON',
  kubernetes: 'Kubernetes object',
  bytes: 'Bytes',
};

const yamlLine = /^\s*(?:- )*(?:[\w."'/ -]+:(?:\s|$)|- |---$|\.\.\.$)/;
const yamlLinesChecked = 50;

export function isYaml(text: string): boolean {
  const lines = text
    .slice(0, 10_000)
    .split('\n')
    .filter((line) => line.trim() !== '' && !line.trim().startsWith('#'))
    .slice(0, yamlLinesChecked);
  const fitting = lines.filter((line) => yamlLine.test(line)).length;
  // Blocks of text inside YAML do not look like it, so most of the lines are enough.
  return lines.length >= 2 && yamlLine.test(lines[0] ?? '') && fitting >= lines.length * 0.6;
}

export function contentOf(value: ByteString): Content {
  if (value === '') return { kind: 'empty' };
  const object = readKubernetesObject(value);
  if (object !== undefined) return { kind: 'kubernetes', object };
  const text = toText(value);
  if (text === undefined || text.includes('\0')) return { kind: 'bytes' };
  // A single number or word is JSON too, but people take it for text.
  const node = /^\s*[{[]/.test(text) ? parseJson(text) : undefined;
  if (node !== undefined) return { kind: 'json', text, node };
  return { kind: isYaml(text) ? 'yaml' : 'text', text };
}

/** Returns lines whose differences are easy to read: JSON is formatted, and bytes are hexadecimal digits. */
export function comparableText(value: ByteString): string {
  const content = contentOf(value);
  switch (content.kind) {
    case 'empty':
      return '';
    case 'text':
    case 'yaml':
      return content.text;
    case 'json':
      return formatJson(content.node);
    case 'kubernetes':
      return `${content.object.apiVersion} ${content.object.kind}\n${formatJson(content.object.content)}`;
    case 'bytes':
      return hexText(value);
    default:
      return content satisfies never;
  }
}

const hexText = (value: ByteString): string =>
  hexLines(value, 0, value.length)
    .map(({ digits }) => digits)
    .join('\n');

/**
 * Returns both values in the most readable form that shows a difference. Formatting hides some, such as those in white
 * space.
 */
export function comparableTexts(before: ByteString, after: ByteString): readonly [string, string] {
  for (const convert of [comparableText, toText]) {
    const [a, b] = [convert(before), convert(after)];
    if (a !== undefined && b !== undefined && a !== b) return [a, b];
  }
  return [hexText(before), hexText(after)];
}

export interface HexLine {
  readonly offset: string;
  readonly digits: string;
  readonly characters: string;
}

const bytesPerLine = 16;

export function hexLines(bytes: ByteString, start: number, end: number): readonly HexLine[] {
  const lines: HexLine[] = [];
  for (let offset = start; offset < Math.min(end, bytes.length); offset += bytesPerLine) {
    const part = bytes.slice(offset, offset + bytesPerLine);
    lines.push({
      offset: offset.toString(16).padStart(8, '0'),
      digits: Array.from(part, (byte) => byte.charCodeAt(0).toString(16).padStart(2, '0')).join(' '),
      characters: part.replace(/[^\x20-\x7e]/g, '·'),
    });
  }
  return lines;
}
