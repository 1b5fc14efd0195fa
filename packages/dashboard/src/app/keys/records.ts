import { type ByteString, fromText, toText } from '../../gateway/bytes.ts';
import type { KeyValue } from '../../gateway/keys.ts';

/** A key of an exported file, which has one JSON object in each line. */
export interface KeyRecord {
  readonly key: ByteString;
  readonly value: ByteString;
  /** Keys with the same lease expire together. */
  readonly lease?: { readonly id: string; readonly ttlSeconds: number } | undefined;
}

/** Returns the line of a key. Text is written as text, and other bytes as base64. */
export function formatRecord({ key, value }: Pick<KeyValue, 'key' | 'value'>): string {
  const keyText = toText(key);
  const valueText = toText(value);
  return JSON.stringify({
    ...(keyText === undefined ? { keyBase64: btoa(key) } : { key: keyText }),
    ...(valueText === undefined ? { valueBase64: btoa(value) } : { value: valueText }),
  });
}

/** Returns the text of a file in UTF-8, or in UTF-16 with a byte order mark. @throws Error for other encodings */
export function decodeFile(bytes: Uint8Array): string {
  const encoding = bytes[0] === 0xff ? 'utf-16le' : bytes[0] === 0xfe ? 'utf-16be' : 'utf-8';
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new Error('The file is not text in UTF-8 or UTF-16. Save it as UTF-8.');
  }
}

/** Reads an exported file. @throws Error that names the wrong line */
export function parseRecords(text: string): readonly KeyRecord[] {
  const records: KeyRecord[] = [];
  for (const [index, line] of text.split('\n').entries()) {
    if (line.trim() !== '') records.push(parseRecord(line, `Line ${index + 1}`));
  }
  return records;
}

function parseRecord(line: string, place: string): KeyRecord {
  let source: unknown;
  try {
    source = JSON.parse(line);
  } catch {
    throw new Error(`${place} is not JSON.`);
  }
  if (typeof source !== 'object' || source === null || Array.isArray(source))
    throw new Error(`${place} must be an object with key and value.`);
  const { lease, ttl } = source as Record<string, unknown>;
  const key = bytesOf(source as Record<string, unknown>, 'key', place);
  if (key === '') throw new Error(`${place} has an empty key.`);
  const value = bytesOf(source as Record<string, unknown>, 'value', place);
  if (ttl === undefined) return { key, value };
  if (typeof ttl !== 'number' || !Number.isInteger(ttl) || ttl <= 0)
    throw new Error(`${place}: ttl must be a number of seconds.`);
  return { key, value, lease: { id: String(lease ?? ''), ttlSeconds: ttl } };
}

function bytesOf(source: Record<string, unknown>, name: string, place: string): ByteString {
  const text = source[name];
  const base64 = source[`${name}Base64`];
  if ((text === undefined) === (base64 === undefined))
    throw new Error(`${place} needs either ${name} or ${name}Base64.`);
  if (typeof text === 'string') return fromText(text);
  if (typeof base64 !== 'string') throw new Error(`${place}: ${name} must be text.`);
  try {
    return atob(base64.replaceAll('-', '+').replaceAll('_', '/'));
  } catch {
    throw new Error(`${place}: ${name}Base64 is not base64.`);
  }
}
