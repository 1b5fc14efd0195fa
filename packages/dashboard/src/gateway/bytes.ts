import { attempt } from '@quorate/base';

/**
 * Bytes as a string with one character for each byte. Keys and values are held in this form: it compares like bytes,
 * works as a key of a Map, and `atob` and `btoa` convert it.
 */
export type ByteString = string;

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const blockBytes = 8_192;

export function fromBytes(bytes: Uint8Array): ByteString {
  const blocks: string[] = [];
  for (let offset = 0; offset < bytes.length; offset += blockBytes) {
    blocks.push(String.fromCharCode(...bytes.subarray(offset, offset + blockBytes)));
  }
  return blocks.join('');
}

export function toBytes(string: ByteString): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(string.length);
  for (let i = 0; i < string.length; i++) bytes[i] = string.charCodeAt(i);
  return bytes;
}

export function fromText(text: string): ByteString {
  return fromBytes(encoder.encode(text));
}

/** Returns undefined if the bytes are not valid UTF-8. */
export function toText(string: ByteString): string | undefined {
  return attempt(() => decoder.decode(toBytes(string)));
}

function escapeBytes(bytes: ByteString): string {
  return Array.from(bytes, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`).join('');
}

/** Returns a name for people. Bytes that are not UTF-8 become `\xNN`. */
export function displayName(string: ByteString): string {
  return toText(string) ?? string.replace(/[^\x20-\x7e]/g, escapeBytes);
}

/** An input drops line ends, and does not show the other control characters. */
function needsEscapes(key: ByteString): boolean {
  const text = toText(key);
  return text === undefined || /\p{Cc}/u.test(text);
}

/**
 * Returns the text with which a user edits a key in an input. If the key has control characters or is not UTF-8, these
 * bytes and all backslashes become `\xNN`.
 */
export function toEditedName(key: ByteString): string {
  const text = toText(key);
  if (text === undefined) return key.replace(/[^\x20-\x7e]|\\/g, escapeBytes);
  return needsEscapes(key) ? text.replace(/[\p{Cc}\\]/gu, (character) => escapeBytes(fromText(character))) : text;
}

/**
 * Returns the bytes of a name that the user has made from `toEditedName(original)`. Escapes count only if that name
 * needed them.
 */
export function fromEditedName(name: string, original: ByteString): ByteString {
  const bytes = fromText(name);
  if (!needsEscapes(original)) return bytes;
  return bytes.replace(/\\x([0-9a-fA-F]{2})/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 16)));
}

/** Returns the start of a value as text, with `…` if more follows. It does not end within a character. */
export function preview(string: ByteString, bytesMax: number): string {
  let end = Math.min(bytesMax, string.length);
  while (end < string.length && end > 0 && (string.charCodeAt(end) & 0xc0) === 0x80) end--;
  return displayName(string.slice(0, end)) + (end < string.length ? '…' : '');
}

/**
 * Returns the first key after all keys with this prefix. For an empty prefix it is `\0`, which means the end of all
 * keys.
 */
export function prefixEnd(prefix: ByteString): ByteString {
  for (let i = prefix.length - 1; i >= 0; i--) {
    const byte = prefix.charCodeAt(i);
    if (byte < 0xff) return prefix.slice(0, i) + String.fromCharCode(byte + 1);
  }
  return '\0';
}

/** A range of keys as requests contain it. An empty prefix means all keys. */
export function prefixRange(prefix: ByteString): { readonly key: string; readonly range_end: string } {
  return { key: btoa(prefix || '\0'), range_end: btoa(prefixEnd(prefix)) };
}
