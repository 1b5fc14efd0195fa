import { printable } from './printable.ts';

/** Quotes text as one word of a POSIX shell. Control characters become text such as `\x1b`. */
export function shellWord(text: string): string {
  return /^[\w.,/:@-]+$/.test(text) ? text : `'${printable(text).replaceAll("'", "'\\''")}'`;
}
