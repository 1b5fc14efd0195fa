import { FileError } from './file-error.ts';

// A list of keys is streamed and can have any length. These limits apply to what is parsed as a whole: one entry of a
// list, or another document.

export const jsonMebibytesMax = 16;
export const yamlEntryMebibytesMax = 16;
/** Applies to `.env` files and to YAML that is not a list. */
export const documentMebibytesMax = 2;
export const valuesMax = 100_000;
/** The parser needs over 200 bytes for a token, and a key has about eight tokens. */
export const yamlTokensMax = 200_000;
export const depthMax = 100;
export const mebibyte = 1024 * 1024;

export function limitError(line: number, limit: number, unit: string): FileError {
  const amount = `${limit.toLocaleString('en')} ${unit}`;
  return new FileError(
    line,
    `this form is read as a whole and can have at most ${amount}; split the file, or use a list of entries with key and value`,
  );
}
