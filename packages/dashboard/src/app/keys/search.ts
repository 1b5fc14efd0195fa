import { type ByteString, toText } from '../../gateway/bytes.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import { type PageOptions, readPages } from '../../gateway/pages.ts';

export interface SearchProgress {
  readonly matches: readonly ByteString[];
  readonly searched: number;
  readonly total: number;
}

/** A search ends at this number of matches. */
export const matchesMax = 200;

/**
 * Finds the keys with a prefix whose name or value contains a text, without regard to case. The cluster has no such
 * request, so this reads all of them. It reports after each page.
 */
export async function* searchKeys(
  gateway: Gateway,
  prefix: ByteString,
  text: string,
  options: PageOptions,
): AsyncGenerator<SearchProgress, void, undefined> {
  const wanted = text.toLowerCase();
  // ASCII needs no decoding. Bytes that are not UTF-8, such as protobuf, may contain ASCII too.
  const contains = (bytes: ByteString): boolean =>
    ((/[\x80-\xff]/.test(bytes) && toText(bytes)) || bytes).toLowerCase().includes(wanted);
  let matches: readonly ByteString[] = [];
  let searched = 0;
  for await (const { entries, remaining } of readPages(gateway, prefix, { ...options, permittedOnly: true })) {
    const found = entries.filter(({ key, value }) => contains(key) || contains(value));
    matches = [...matches, ...found.map(({ key }) => key)].slice(0, matchesMax);
    searched += entries.length;
    yield { matches, searched, total: searched + remaining };
    if (matches.length === matchesMax) return;
  }
}
