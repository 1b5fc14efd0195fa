import { isUtf8 } from 'node:buffer';
import { latin1FromBytes } from '@quorate/base';
import { bytesOf } from './words.ts';

const escapes: Readonly<Record<string, string>> = {
  '\x07': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\v': '\\v',
  '"': '\\"',
  '\\': '\\\\',
};

/** Letters, marks, numbers, punctuation, symbols and the ASCII space, which Go prints unchanged. */
const isPrintable = (character: string): boolean => /^[\p{L}\p{M}\p{N}\p{P}\p{S} ]$/u.test(character);

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Returns the text of a byte string in double quotes, as Go prints it with `%q`. */
export function goQuote(value: Uint8Array | string): string {
  if (typeof value === 'string') return `"${quoteText(value)}"`;
  // Most values need no escapes. This saves `diff` a step for each character (`npm run bench -- --transfer`).
  const ascii = latin1FromBytes(value);
  if (!/[^ -~]|["\\]/.test(ascii)) return `"${ascii}"`;
  let quoted = '';
  for (let position = 0; position < value.length; ) {
    const character = decodeCharacter(value, position);
    if (character === undefined) {
      quoted += `\\x${(value[position] as number).toString(16).padStart(2, '0')}`;
      position++;
    } else {
      quoted += quoteText(character.text);
      position += character.length;
    }
  }
  return `"${quoted}"`;
}

function quoteText(text: string): string {
  let quoted = '';
  for (const character of text) {
    const code = character.codePointAt(0) as number;
    if (character in escapes) quoted += escapes[character];
    else if (isPrintable(character)) quoted += character;
    else if (code < 0x80) quoted += `\\x${code.toString(16).padStart(2, '0')}`;
    else if (code < 0x10000) quoted += `\\u${code.toString(16).padStart(4, '0')}`;
    else quoted += `\\U${code.toString(16).padStart(8, '0')}`;
  }
  return quoted;
}

function decodeCharacter(bytes: Uint8Array, start: number): { text: string; length: number } | undefined {
  const first = bytes[start] as number;
  const length = first < 0x80 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  if (start + length > bytes.length) return undefined;
  const character = bytes.subarray(start, start + length);
  return isUtf8(character) ? { text: decoder.decode(character), length } : undefined;
}

const unescaped = new Map(Object.entries(escapes).map(([character, escaped]) => [escaped.slice(1), character]));

/**
 * Reads a text in double quotes with Go's escapes at the start of `source`.
 * @returns the bytes, because `\xff` is one byte, and the rest of the source; undefined if there is no such text
 */
export function goUnquote(source: string): { readonly value: Buffer; readonly rest: string } | undefined {
  const match = /^"((?:[^"\\]|\\.)*)"/s.exec(source);
  if (match === null) return undefined;
  const parts: Buffer[] = [];
  const token = /\\(?:x([\da-fA-F]{2})|u([\da-fA-F]{4})|U([\da-fA-F]{8})|([0-7]{3})|([abfnrtv"\\]))|[^\\]+|\\/gy;
  for (const [text, byte, short, long, octal, letter] of (match[1] as string).matchAll(token)) {
    if (text === '\\') return undefined;
    if (byte !== undefined) parts.push(Buffer.from([Number.parseInt(byte, 16)]));
    else if (octal !== undefined) parts.push(Buffer.from([Number.parseInt(octal, 8)]));
    else if (letter !== undefined) parts.push(Buffer.from(unescaped.get(letter) as string));
    else if (short === undefined && long === undefined) parts.push(bytesOf(text));
    else parts.push(Buffer.from(String.fromCodePoint(Number.parseInt(short ?? (long as string), 16))));
  }
  return { value: Buffer.concat(parts), rest: source.slice(match[0].length) };
}

/** Returns bytes as `\x66\x6f`. */
export function hexEscaped(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    .toString('hex')
    .replace(/../g, (pair) => `\\x${pair}`);
}

/** Returns an id as etcd prints leases: 16 hexadecimal digits. A negative id has a sign. */
export function hexId(id: bigint): string {
  return id < 0n ? `-${(-id).toString(16).padStart(15, '0')}` : id.toString(16).padStart(16, '0');
}

/** Returns a name as it is, or in quotes if it has other characters than those of names. */
export function shownName(name: Uint8Array): string {
  const quoted = goQuote(name);
  return quoted.includes('\\') ? quoted : quoted.slice(1, -1);
}
