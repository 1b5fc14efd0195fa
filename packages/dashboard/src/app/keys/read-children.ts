import { type ByteString, prefixEnd } from '../../gateway/bytes.ts';
import type { RangeResponse } from '../../gateway/messages.ts';
import type { RangeReader } from '../../gateway/readable-ranges.ts';

export type Child =
  | { readonly kind: 'key'; readonly key: ByteString }
  | { readonly kind: 'folder'; readonly prefix: ByteString; readonly count: number };

export interface ChildPage {
  readonly children: readonly Child[];
  /** The first key after this page; undefined at the end of the folder. */
  readonly next: ByteString | undefined;
  /** The revision that the page was read at. */
  readonly revision: number;
}

export interface ReadChildrenOptions {
  /** Text between the names of folders; empty for a flat list. */
  readonly separator: ByteString;
  /** The revision to read; 0 for the current state. */
  readonly revision: number;
  readonly limit: number;
  /** The `next` of the page before. */
  readonly from?: ByteString | undefined;
  /** Called with what is found so far, before each further request. */
  readonly onFound?: (children: readonly Child[]) => void;
}

const keysPerRequestMin = 8;
const keysPerRequestMax = 256;

/**
 * Returns the folder of a key below a prefix, or undefined if the key is directly there. Separators at the start belong
 * to the name.
 */
export function folderOf(key: ByteString, prefix: ByteString, separator: ByteString): ByteString | undefined {
  if (separator === '') return undefined;
  let start = prefix.length;
  while (key.startsWith(separator, start)) start += separator.length;
  const end = key.indexOf(separator, start);
  return end < 0 ? undefined : key.slice(0, end + separator.length);
}

/** Returns the keys and folders directly below a prefix, from sorted keys. */
function groupKeys(keys: readonly ByteString[], prefix: ByteString, separator: ByteString): Child[] {
  const children: Child[] = [];
  for (let i = 0; i < keys.length;) {
    const key = keys[i] as ByteString;
    const folder = folderOf(key, prefix, separator);
    const start = i++;
    if (folder === undefined) {
      children.push({ kind: 'key', key });
      continue;
    }
    while (i < keys.length && keys[i]?.startsWith(folder)) i++;
    children.push({ kind: 'folder', prefix: folder, count: i - start });
  }
  return children;
}

/**
 * Reads a page of the keys and folders below a prefix. It reads a few keys of each folder only and continues after it,
 * so the time depends on the number of children and not on the number of keys. Each response tells how many keys
 * follow; the difference is the size of a folder.
 */
export async function readChildren(
  read: RangeReader,
  prefix: ByteString,
  { separator, revision, limit, from = prefix, onFound = () => {} }: ReadChildrenOptions,
): Promise<ChildPage> {
  const end = prefixEnd(prefix);
  const children: Child[] = [];
  // All requests read the same revision, otherwise the numbers would not fit together.
  let readRevision = revision;
  let cursor = from || '\0';
  let keysPerRequest = 64;
  /** The folder that the last request ended in, with the number of keys from its start on. */
  let open: { readonly prefix: ByteString; readonly countFromStart: number } | undefined;
  for (;;) {
    const request = { key: btoa(cursor), range_end: btoa(end), limit: keysPerRequest, keys_only: true };
    const isPast = cursor === '' || (end !== '\0' && cursor >= end);
    const response: RangeResponse = isPast ? {} : await read({ ...request, revision: readRevision });
    if (readRevision === 0) readRevision = Number(response.header?.revision ?? 0);
    const keys = (response.kvs ?? []).map(({ key = '' }) => atob(key));
    const total = Number(response.count ?? 0);
    if (open !== undefined) children.push({ kind: 'folder', prefix: open.prefix, count: open.countFromStart - total });
    open = undefined;
    const found = groupKeys(keys, prefix, separator);
    const last = found.at(-1);
    const hasMore = total > keys.length;
    if (hasMore && last?.kind === 'folder') {
      found.pop();
      open = { prefix: last.prefix, countFromStart: total - keys.length + last.count };
    }
    children.push(...found);
    const afterKeys = hasMore ? `${keys.at(-1)}\0` : undefined;
    if (children.length >= limit) {
      const next = startOf(children[limit]) ?? open?.prefix ?? afterKeys;
      return { children: children.slice(0, limit), next, revision: readRevision };
    }
    if (afterKeys === undefined) return { children, next: undefined, revision: readRevision };
    onFound([...children]);
    cursor = open === undefined ? afterKeys : keyAfter(open.prefix);
    // Keys of a folder that is skipped are read for nothing, so fewer are read next time.
    keysPerRequest = open === undefined ? Math.min(keysPerRequest * 4, keysPerRequestMax) : keysPerRequestMin;
  }
}

export function startOf(child: Child | undefined): ByteString | undefined {
  return child?.kind === 'key' ? child.key : child?.prefix;
}

/** Returns the first key after a folder; empty if no key can follow. */
function keyAfter(folder: ByteString): ByteString {
  const end = prefixEnd(folder);
  return end === '\0' ? '' : end;
}
