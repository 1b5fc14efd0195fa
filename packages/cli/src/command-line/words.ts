import { isUtf8 } from 'node:buffer';
import { existsSync, readFileSync } from 'node:fs';

// Keys and values are bytes, and the words of a command are strings. In a word that is not UTF-8, the lone surrogates
// U+DC80 to U+DCFF, which no text contains, stand for the bytes 0x80 to 0xff.

const surrogateBase = 0xdc00;
const argumentsFile = '/proc/self/cmdline';

export function wordOf(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();
  return bytes
    .toString('latin1')
    .replace(/[\x80-\xff]/g, (byte) => String.fromCharCode(surrogateBase + byte.charCodeAt(0)));
}

export function bytesOf(word: string): Buffer {
  // Latin-1 keeps the low byte of each character.
  return Buffer.from(word, /[\udc80-\udcff]/u.test(word) ? 'latin1' : 'utf8');
}

/** Returns the arguments of this process. Node.js replaces bytes that are not UTF-8, but Linux still has them. */
export function ownArguments(): string[] {
  const args = process.argv.slice(2);
  if (!args.some((arg) => arg.includes('\ufffd')) || !existsSync(argumentsFile)) return args;
  const all = readFileSync(argumentsFile, 'latin1').split('\0');
  return all.slice(-args.length - 1, -1).map((arg) => wordOf(Buffer.from(arg, 'latin1')));
}
