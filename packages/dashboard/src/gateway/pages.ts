import { type ByteString, prefixRange } from './bytes.ts';
import type { Gateway } from './gateway.ts';
import { type KeyValue, keyValueOf } from './keys.ts';
import { permittedReader } from './readable-ranges.ts';

export interface PageOptions {
  /** The revision to read; 0 for the current state. */
  readonly revision: number;
  readonly keysOnly?: boolean;
  /** Leaves out the keys that the user may not read, instead of failing. */
  readonly permittedOnly?: boolean;
  readonly signal: AbortSignal;
}

export interface KeyPage {
  readonly entries: readonly KeyValue[];
  /** The number of keys after this page. */
  readonly remaining: number;
}

const firstPageKeys = 16;
const pageKeysMax = 10_000;
const pageBytes = 2 * 1024 * 1024;

/**
 * Reads all keys with a prefix at one revision. The size of the values in a page determines the number of keys in the
 * next one.
 */
export async function* readPages(
  gateway: Gateway,
  prefix: ByteString,
  { revision, keysOnly = false, permittedOnly = false, signal }: PageOptions,
): AsyncGenerator<KeyPage, void, undefined> {
  const request = { ...prefixRange(prefix), revision, keys_only: keysOnly, limit: firstPageKeys };
  const read = permittedOnly ? permittedReader(gateway, signal) : () => gateway.call('kv/range', request, { signal });
  for (;;) {
    const { kvs = [], more, count = '0', header } = await read(request);
    const entries = kvs.map(keyValueOf);
    yield { entries, remaining: Number(count) - entries.length };
    const last = entries.at(-1);
    if (!more || last === undefined) return;
    const bytes = entries.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    request.key = btoa(`${last.key}\0`);
    request.revision ||= Number(header?.revision ?? 0);
    request.limit = Math.min(pageKeysMax, Math.ceil(entries.length * Math.min(4, pageBytes / bytes)));
  }
}
