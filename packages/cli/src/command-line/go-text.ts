import { goEscapes } from '@quorate/text-formats';
import { ByteText } from './byte-text.ts';
import { bytesOf } from './words.ts';

export { goQuote, shownName } from '@quorate/text-formats';

const unescaped = new Map(Object.entries(goEscapes).map(([character, escaped]) => [escaped.slice(1), character]));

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
export const hexEscaped = (bytes: Uint8Array): string => new ByteText().hex(bytes).toString();

/** Returns an id as etcd prints leases: 16 hexadecimal digits. A negative id has a sign. */
export function hexId(id: bigint): string {
  return id < 0n ? `-${(-id).toString(16).padStart(15, '0')}` : id.toString(16).padStart(16, '0');
}
