import { utf8ToBytes } from '@quorate/base';
import { printable } from './printable.ts';

/**
 * Quotes text as one word of a POSIX shell. A terminal would obey control characters, so they become escapes in the
 * form `$'\033'`, which bash and zsh read.
 */
export function shellWord(text: string): string {
  if (/^[\w.,/:@-]+$/.test(text)) return text;
  if (printable(text) === text) return `'${text.replaceAll("'", "'\\''")}'`;
  const characters = [...text.replace(/['\\]/g, '\\$&')];
  return `$'${characters.map((one) => (printable(one) === one ? one : octalEscapes(one))).join('')}'`;
}

const octalEscapes = (character: string): string =>
  [...utf8ToBytes(character)].map((byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');
