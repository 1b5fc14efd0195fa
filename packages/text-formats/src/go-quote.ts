import { allocateUnsafe, latin1FromBytes } from '@quorate/base';

export const goEscapes: Readonly<Record<string, string>> = {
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

/**
 * Go prints letters, marks, numbers, punctuation, symbols and the ASCII space unchanged. The pattern stands in a
 * function, because V8 needs milliseconds to create it.
 */
const escapeText = (text: string): string => text.replace(/[^\p{L}\p{M}\p{N}\p{P}\p{S} ]|["\\]/gu, escapeOf);

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
const quote = 0x22;
const backslash = 0x5c;

/** Returns the text of a byte string in double quotes, as Go prints it with `%q`. */
export function goQuote(value: Uint8Array | string): string {
  if (typeof value === 'string') return `"${escapeText(value)}"`;
  // Most values need no escapes. This saves `diff` a buffer for each of them (`npm run bench -- --transfer`).
  const ascii = latin1FromBytes(value);
  if (!/[^ -~]|["\\]/.test(ascii)) return `"${ascii}"`;
  const target = allocateUnsafe(goQuotedBytesMax(value.length));
  return decoder.decode(target.subarray(0, writeGoQuoted(value, target, 0)));
}

/** Returns the space that `writeGoQuoted` needs for a byte string of this length. */
export const goQuotedBytesMax = (length: number): number => 4 * length + 2;

/** Writes the result of `goQuote` as UTF-8 at `position`, and returns the position after it. */
export function writeGoQuoted(value: Uint8Array, target: Uint8Array, position: number): number {
  let end = position;
  target[end++] = quote;
  for (let i = 0; i < value.length;) {
    const byte = value[i] as number;
    if (byte >= 0x20 && byte < 0x7f && byte !== quote && byte !== backslash) {
      target[end++] = byte;
      i++;
      continue;
    }
    const code = byte < 0x80 ? byte : decodeCharacter(value, i);
    if (code === invalid) {
      end = writeHexEscape(byte, target, end);
      i++;
      continue;
    }
    const next = i + (code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4);
    const escaped = cachedEscapeOf(code);
    if (escaped === '') while (i < next) target[end++] = value[i++] as number;
    else for (let j = 0; j < escaped.length; j++) target[end++] = escaped.charCodeAt(j);
    i = next;
  }
  target[end++] = quote;
  return end;
}

/** Writes a byte as `\x6f` at `position`, and returns the position after it. */
export function writeHexEscape(byte: number, target: Uint8Array, position: number): number {
  target[position] = backslash;
  target[position + 1] = 0x78;
  target[position + 2] = hexDigit(byte >>> 4);
  target[position + 3] = hexDigit(byte & 15);
  return position + 4;
}

/** Returns the code of a digit. It has no branch, because the processor cannot predict the digits of binary values. */
function hexDigit(value: number): number {
  return 0x30 + value + (((9 - value) >> 31) & 0x27);
}

function escapeOf(character: string): string {
  const code = character.codePointAt(0) as number;
  const [letter, digits] = code < 0x80 ? ['x', 2] : code < 0x10000 ? ['u', 4] : ['U', 8];
  return goEscapes[character] ?? `\\${letter}${code.toString(16).padStart(digits, '0')}`;
}

/** The escapes of the characters that have occurred, because the regular expression is slow. */
const cachedEscapes = new Map<number, string>();
const cachedEscapesMax = 16_384;

/** Returns the escape of a character, or an empty text if it needs none. */
function cachedEscapeOf(code: number): string {
  let escaped = cachedEscapes.get(code);
  if (escaped === undefined) {
    const character = String.fromCodePoint(code);
    escaped = escapeText(character);
    if (escaped === character) escaped = '';
    if (cachedEscapes.size < cachedEscapesMax) cachedEscapes.set(code, escaped);
  }
  return escaped;
}

const invalid = -1;

/** Returns the character of two to four bytes at `start`, or `invalid` if the bytes are not UTF-8 (RFC 3629). */
function decodeCharacter(bytes: Uint8Array, start: number): number {
  const first = bytes[start] as number;
  const length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  if (first < 0xc2 || first > 0xf4 || start + length > bytes.length) return invalid;
  let code = first & (0x7f >>> length);
  for (let i = start + 1; i < start + length; i++) {
    const byte = bytes[i] as number;
    if ((byte & 0xc0) !== 0x80) return invalid;
    code = (code << 6) | (byte & 0x3f);
  }
  const isOverlong = code < (length === 2 ? 0x80 : length === 3 ? 0x800 : 0x10000);
  return isOverlong || code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff) ? invalid : code;
}

/** Returns a name as it is, or in quotes if it has other characters than those of names. */
export function shownName(name: Uint8Array | string): string {
  const quoted = goQuote(name);
  return quoted.includes('\\') ? quoted : quoted.slice(1, -1);
}
