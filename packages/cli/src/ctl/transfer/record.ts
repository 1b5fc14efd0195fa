import { decodeUtf8, encodeBase64 } from '@quorate/api';
import type { KeyValue } from '@quorate/client';

/** A key in an exported file. Text is written as text, and other bytes as base64. */
export interface ExportedKey {
  readonly key?: string;
  readonly keyBase64?: string;
  readonly value?: string;
  readonly valueBase64?: string;
  /** Keys with the same lease expire together. It is the id of the lease in hexadecimal digits. */
  readonly lease?: string;
  /** The granted seconds of the lease. */
  readonly ttl?: number;
}

/** A key as bytes, ready to be written. */
export interface KeyRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease: { readonly id: string; readonly ttlSeconds: number } | undefined;
}

/** @param ttls the granted seconds of the leases by id; undefined to leave the leases out */
export function exportedKey(
  { key, keyBytes, value, lease }: KeyValue<Uint8Array>,
  ttls: ReadonlyMap<bigint, number> | undefined,
): ExportedKey {
  const text = decodeUtf8(value, 0, value.length);
  const ttl = lease === 0n ? undefined : ttls?.get(lease);
  return {
    ...(keyBytes === undefined ? { key } : { keyBase64: encodeBase64(keyBytes) }),
    ...(text === undefined ? { valueBase64: encodeBase64(value) } : { value: text }),
    ...(ttl === undefined ? {} : { lease: lease.toString(16), ttl }),
  };
}

/** An exported file is wrong. The message says where and why. */
export class RecordError extends Error {}

const names = ['key', 'keyBase64', 'value', 'valueBase64', 'lease', 'ttl'];

/** Checks a value that was read from a file. @param place names it in errors, for example `line 3` @throws RecordError */
export function readRecord(source: unknown, place: string): KeyRecord {
  const fail = (problem: string): RecordError => new RecordError(`${place}: ${problem}`);
  if (typeof source !== 'object' || source === null || Array.isArray(source))
    throw fail('it must be an object with key and value');
  const unknown = Object.keys(source).find((name) => !names.includes(name));
  if (unknown !== undefined) throw fail(`${JSON.stringify(unknown)} is none of ${names.join(', ')}`);
  const { key, keyBase64, value, valueBase64, lease, ttl } = source as Record<string, unknown>;
  const keyOfRecord = bytesOf('key', key, keyBase64, fail);
  if (keyOfRecord.length === 0) throw fail('the key is empty');
  return { key: keyOfRecord, value: bytesOf('value', value, valueBase64, fail), lease: leaseOf(lease, ttl, fail) };
}

type Fail = (problem: string) => RecordError;

function bytesOf(name: string, text: unknown, base64: unknown, fail: Fail): Uint8Array {
  if ((text === undefined) === (base64 === undefined)) throw fail(`it needs either ${name} or ${name}Base64`);
  if (text !== undefined) {
    if (typeof text === 'string') return Buffer.from(text);
    throw fail(
      `the ${name} must be text; write ${JSON.stringify(text === null ? '' : JSON.stringify(text))} with its quotes`,
    );
  }
  if (typeof base64 !== 'string' || !/^[\w+/-]*={0,2}$/.test(base64)) throw fail(`${name}Base64 is not base64`);
  return Buffer.from(base64, 'base64');
}

function leaseOf(id: unknown, ttl: unknown, fail: Fail): KeyRecord['lease'] {
  if (ttl === undefined && id === undefined) return undefined;
  if (typeof ttl !== 'number' || !Number.isInteger(ttl) || ttl <= 0) throw fail('ttl must be a number of seconds');
  return { id: String(id ?? ''), ttlSeconds: ttl };
}
