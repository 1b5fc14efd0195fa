import { equalBytes, latin1FromBytes, utf8ToBytes } from '@quorate/base';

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

/** Letters, marks, numbers, punctuation, symbols and the ASCII space, which Go prints unchanged. */
const isPrintable = (character: string): boolean => /^[\p{L}\p{M}\p{N}\p{P}\p{S} ]$/u.test(character);

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** Returns the text of a byte string in double quotes, as Go prints it with `%q`. */
export function goQuote(value: Uint8Array | string): string {
  if (typeof value === 'string') return `"${quoteText(value)}"`;
  // Most values need no escapes. This saves `diff` a step for each character (`npm run bench -- --transfer`).
  const ascii = latin1FromBytes(value);
  if (!/[^ -~]|["\\]/.test(ascii)) return `"${ascii}"`;
  let quoted = '';
  for (let position = 0; position < value.length;) {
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
    if (character in goEscapes) quoted += goEscapes[character];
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
  const text = decoder.decode(character);
  // The decoder replaces invalid bytes, so only valid bytes are the encoding of their text.
  return equalBytes(utf8ToBytes(text), character) ? { text, length } : undefined;
}

/** Returns a name as it is, or in quotes if it has other characters than those of names. */
export function shownName(name: Uint8Array | string): string {
  const quoted = goQuote(name);
  return quoted.includes('\\') ? quoted : quoted.slice(1, -1);
}
