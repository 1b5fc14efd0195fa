export type TextPart =
  | { readonly kind: 'plain'; readonly text: string; readonly meaning?: undefined }
  /** `text` replaces the character, and `meaning` explains it, as in `U+202E right-to-left override`. */
  | { readonly kind: 'invisible'; readonly text: string; readonly meaning: string }
  /** `text` has the spaces themselves. An unusual space has a `label`, such as `U+00A0`. */
  | { readonly kind: 'spaces'; readonly text: string; readonly meaning: string; readonly label?: string };

/** Control characters, and characters that are invisible or change the direction of the text around them. */
const invisible = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u;

/** The other spaces of Unicode, the Hangul fillers and the blank Braille pattern all look like a space. */
const unusualSpace = /(?! )[\p{Zs}\u115f\u1160\u2800\u3164\uffa0]/u;

/** A reader overlooks spaces that are repeated, or that begin or end a name or one of its folders. */
const overlookedSpaces = / {2,}|(?<=^|\/) | (?=$|\/)/u;

const markedInLine = new RegExp(`${invisible.source}|${unusualSpace.source}|${overlookedSpaces.source}`, 'gu');
const markedInBlock = new RegExp(`(?![\\t\\n])${invisible.source}`, 'gu');

const names: Readonly<Record<string, string>> = {
  '\u00a0': 'no-break space',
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
  '\u202f': 'narrow no-break space',
  '\u2066': 'left-to-right isolate',
  '\u2067': 'right-to-left isolate',
  '\u2068': 'first strong isolate',
  '\u2069': 'pop directional isolate',
  '\u3000': 'ideographic space',
  '\ufeff': 'byte order mark',
};

function markedPart(text: string): TextPart {
  if (text.startsWith(' '))
    return { kind: 'spaces', text, meaning: text === ' ' ? '1 space' : `${text.length} spaces` };
  const code = text.codePointAt(0) ?? 0;
  const label = `U+${code.toString(16).toUpperCase().padStart(4, '0')}`;
  const meaning = names[text] === undefined ? label : `${label} ${names[text]}`;
  if (unusualSpace.test(text)) return { kind: 'spaces', text, meaning, label };
  return { kind: 'invisible', text: code < 0x20 ? String.fromCharCode(0x2400 + code) : label, meaning };
}

/**
 * Splits a text so that its invisible characters can be shown.
 * @param isLine also splits at tabs, line ends and the spaces that a reader would overlook, for a text on one line
 */
export function visibleParts(text: string, isLine: boolean): readonly TextPart[] {
  const parts: TextPart[] = [];
  let end = 0;
  for (const { 0: marked, index } of text.matchAll(isLine ? markedInLine : markedInBlock)) {
    if (index > end) parts.push({ kind: 'plain', text: text.slice(end, index) });
    parts.push(markedPart(marked));
    end = index + marked.length;
  }
  if (end < text.length) parts.push({ kind: 'plain', text: text.slice(end) });
  return parts;
}

/** Returns whether a user who reads a name can type it, because none of its characters needs a mark. */
export function canBeTyped(text: string): boolean {
  return text.search(markedInLine) === -1;
}
