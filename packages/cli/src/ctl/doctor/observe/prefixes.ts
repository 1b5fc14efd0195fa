import { type etcdserverpb, type KeyRange, prefixRangeEnd } from '@quorate/api';
import { type Failure, isFailure, type Prefixes, type PrefixSize } from '../observations.ts';

/** The report has so many prefixes on each level. */
const shownMax = 5;
/** A prefix of the second level is shown if it has this share of its parent. */
const childShareMin = 0.05;
const zeroByte = Buffer.from([0]);

export type Page = Pick<etcdserverpb.RangeResponse, 'kvs' | 'count' | 'more'>;

export interface SurveyOptions {
  readonly separator: Buffer;
  readonly pageKeys: number;
  /** Reads a page. All pages must be of one revision. */
  readonly read: (range: KeyRange, limit: number) => Promise<Page | Failure>;
  /** Returns the share of the allowed requests, bytes or time that is used up. */
  readonly spent: () => number;
}

/** The keys of a prefix, and the size of those that were read. */
interface Tally {
  readonly prefix: Buffer;
  keys: number;
  readKeys: number;
  readBytes: number;
}

interface Level {
  /** The entry with the prefix of the level itself has the keys that belong to no other entry. */
  readonly sizes: readonly PrefixSize[];
  readonly isPartial: boolean;
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0);
const largestOf = (sizes: readonly PrefixSize[]): PrefixSize[] =>
  sizes.toSorted((a, b) => b.bytes - a.bytes).slice(0, shownMax);

/** Finds the largest prefixes on two levels. The first level may use half of the budget. */
export async function surveyPrefixes(options: SurveyOptions): Promise<Prefixes | Failure> {
  const top = await readLevel(options, Buffer.alloc(0), 0.5);
  if (isFailure(top)) return top;
  let { isPartial } = top;
  const candidates = largestOf(top.sizes);
  const refined: PrefixSize[] = [];
  for (const [i, size] of candidates.entries()) {
    const spent = options.spent();
    const spentMax = spent + (1 - spent) / Math.min(2, candidates.length - i);
    const level = size.prefix.length === 0 ? undefined : await readLevel(options, Buffer.from(size.prefix), spentMax);
    if (level !== undefined) isPartial ||= isFailure(level) || level.isPartial;
    refined.push(level === undefined || isFailure(level) ? size : withChildren(size, level));
  }
  return { largest: largestOf(refined), keys: sum(top.sizes.map(({ keys }) => keys)), isPartial };
}

function withChildren(parent: PrefixSize, { sizes }: Level): PrefixSize {
  const bytes = parent.isEstimate ? sum(sizes.map((size) => size.bytes)) : parent.bytes;
  const children = sizes.filter(
    (size) => size.prefix.length > parent.prefix.length && size.bytes >= childShareMin * bytes,
  );
  const isEstimate = parent.isEstimate && sizes.some((size) => size.isEstimate);
  return { ...parent, bytes, isEstimate, children: largestOf(children) };
}

/**
 * Reads the prefixes directly below `parent`. It skips the rest of a prefix after a page of its keys. Each response counts all keys up to the
 * end of the range, so the next one tells how many were skipped.
 */
async function readLevel(options: SurveyOptions, parent: Buffer, spentMax: number): Promise<Level | Failure> {
  const { separator, pageKeys, read, spent } = options;
  const rangeEnd = prefixRangeEnd(parent);
  const own: Tally = { prefix: parent, keys: 0, readKeys: 0, readBytes: 0 };
  const tallies = [own];
  let [current, unread, isPartial] = [own, 0, true];
  let key: Uint8Array = parent.length === 0 ? zeroByte : parent;
  for (let isFirst = true; spent() < spentMax; isFirst = false) {
    const page = await read({ key, rangeEnd }, pageKeys);
    if (isFailure(page) && isFirst) return page;
    if (isFailure(page)) break;
    current.keys += Math.max(0, unread - page.count);
    for (const pair of page.kvs) {
      const name = Buffer.from(pair.key);
      // A separator at the start belongs to the name, as in `/registry/`.
      const cut = name.indexOf(separator, Math.max(1, parent.length));
      const prefix = name.subarray(0, cut + separator.length);
      if (cut < 0) current = own;
      else if (!current.prefix.equals(prefix)) {
        current = { prefix, keys: 0, readKeys: 0, readBytes: 0 };
        tallies.push(current);
      }
      current.keys++;
      current.readKeys++;
      current.readBytes += pair.key.length + pair.value.length;
    }
    unread = Math.max(0, page.count - page.kvs.length);
    const last = page.kvs.at(-1);
    isPartial = page.more && last !== undefined;
    if (!isPartial || last === undefined) break;
    const afterPrefix = prefixRangeEnd(current.prefix);
    const skips = current !== own && current.readKeys >= pageKeys && !zeroByte.equals(afterPrefix);
    key = skips ? afterPrefix : Buffer.concat([last.key, zeroByte]);
  }
  const readKeys = sum(tallies.map((tally) => tally.readKeys));
  if (isPartial && readKeys === 0) return { problem: 'the member is too slow' };
  const sizes = tallies.map(sizeOf);
  if (isPartial) {
    const bytes = own.readBytes + Math.round((unread * sum(tallies.map((tally) => tally.readBytes))) / readKeys);
    sizes[0] = { ...sizeOf(own), keys: own.keys + unread, bytes, isEstimate: true };
  }
  return { sizes: sizes.filter(({ keys }) => keys > 0), isPartial };
}

function sizeOf({ prefix, keys, readKeys, readBytes }: Tally): PrefixSize {
  const bytes = Math.round((readBytes * keys) / Math.max(1, readKeys));
  return { prefix, keys, bytes, isEstimate: keys > readKeys, children: [] };
}
