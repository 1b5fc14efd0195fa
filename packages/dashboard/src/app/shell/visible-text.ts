export interface TextPart {
  readonly text: string;
  /** What an invisible character is, for example `U+202E right-to-left override`; undefined for plain text. */
  readonly meaning?: string;
}

/** Control characters, and characters that are invisible or change the direction of the text around them. */
const invisible = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

const names: Readonly<Record<string, string>> = {
  '\u061c': 'Arabic letter mark',
  '\u200b': 'zero width space',
  '\u200c': 'zero width non-joiner',
  '\u200d': 'zero width joiner',
  '\u200e': 'left-to-right mark',
  '\u200f': 'right-to-left mark',
  '\u2028': 'line separator',
  '\u2029': 'paragraph separator',
  '\u202a': 'left-to-right embedding',
  '\u202b': 'right-to-left embedding',
  '\u202c': 'pop directional formatting',
  '\u202d': 'left-to-right override',
  '\u202e': 'right-to-left override',
  '\u2066': 'left-to-right isolate',
  '\u2067': 'right-to-left isolate',
  '\u2068': 'first strong isolate',
  '\u2069': 'pop directional isolate',
  '\ufeff': 'byte order mark',
};

/**
 * Splits a text so that its invisible characters can be shown.
 * @param isLine shows tabs and line ends too, for a text on one line
 */
export function visibleParts(text: string, isLine: boolean): readonly TextPart[] {
  const parts: TextPart[] = [];
  let end = 0;
  for (const { 0: character, index } of text.matchAll(invisible)) {
    if (!isLine && (character === '\t' || character === '\n')) continue;
    if (index > end) parts.push({ text: text.slice(end, index) });
    const code = character.codePointAt(0) ?? 0;
    const label = `U+${code.toString(16).toUpperCase().padStart(4, '0')}`;
    const meaning = names[character] === undefined ? label : `${label} ${names[character]}`;
    parts.push({ text: code < 0x20 ? String.fromCharCode(0x2400 + code) : label, meaning });
    end = index + character.length;
  }
  if (end < text.length) parts.push({ text: text.slice(end) });
  return parts;
}
