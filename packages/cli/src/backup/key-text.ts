import { decodeUtf8 } from '@quorate/api';
import { latin1FromBytes } from '@quorate/base';
import { hexEscaped } from '../command-line/go-text.ts';
import { bytesOf } from '../command-line/words.ts';

/** Matches only the escapes that `keyText` writes, because keys such as the names of systemd contain `\x2d` as text. */
const escapePattern = /\\x([0189a-f][\da-f]|5c|7f)/g;

/** Converts bytes that are no text, and characters that a terminal would obey, to escapes that `prefixOf` reads. */
export function keyText(key: Uint8Array): string {
  const text = decodeUtf8(key, 0, key.length);
  const plain = (text ?? latin1FromBytes(key)).replace(escapePattern, '\\x5cx$1');
  return text === undefined
    ? plain.replace(/[^ -~]/g, (byte) => hexEscaped(Buffer.from(byte, 'latin1')))
    : plain.replace(/\p{Cc}|\p{Bidi_Control}/gu, (character) => hexEscaped(Buffer.from(character)));
}

/** Returns the bytes of an argument. It may have them as they are, as for `ctl`, or as the escapes of `keyText`. */
export function prefixOf(argument = ''): Buffer {
  const byteOf = (_escape: string, digits: string) => String.fromCharCode(Number.parseInt(digits, 16));
  return Buffer.from(bytesOf(argument).toString('latin1').replace(escapePattern, byteOf), 'latin1');
}
