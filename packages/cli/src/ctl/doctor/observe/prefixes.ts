import { type etcdserverpb, type KeyRange, prefixRangeEnd } from '@quorate/api';
import { type Failure, isFailure, type Prefixes, type PrefixSize } from '@quorate/doctor';

/** The report has so many prefixes on each level. */
const shownMax = 5;
/** A prefix of the second level is shown if it has this share of its parent. */
const childShareMin = 0.05;
const zeroByte = Buffer.from([0]);
const afterDigits = Buffer.from(':');

export type Page = Pick<etcdserverpb.RangeResponse, 'kvs' | 'count' | 'more'>;

export interface SurveyOptions {
  readonly separator: Buffer;
  readonly pageKeys: number;
  /** Reads a page. All pages must be of one revision. */
  readonly read: (range: KeyRange, limit: number) => Promise<Page | Failure>;
  /** Returns the share of the allowed requests, bytes or time that is used up. */
  readonly spent: () => number;
}

interface Group {
  readonly prefix: Buffer;
  readonly isNumbered: boolean;
}

/** The keys of a prefix, and the size of those that were read. */
interface Tally extends Group {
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
    const prefix = Buffer.from(size.prefix);
    const level = isFolder(prefix, options.separator) ? await readLevel(options, prefix, spentMax) : undefined;
    if (level !== undefined) isPartial ||= isFailure(level) || level.isPartial;
    refined.push(level === undefined || isFailure(level) ? size : withChildren(size, level));
  }
  const sizes = [...refined, ...top.sizes.filter((size) => !candidates.includes(size))];
  const totalOf = (name: 'keys' | 'bytes'): number => sum(sizes.map((size) => size[name]));
  return { largest: largestOf(refined), keys: totalOf('keys'), bytes: totalOf('bytes'), isPartial };
}

const isFolder = (prefix: Buffer, separator: Buffer): boolean => prefix.includes(separator, 1);

/**
 * Groups keys as the log of the autopilot does: by their folder, and without any folder by their first letters, up to a
 * digit.
 */
function groupOf(key: Buffer, parent: Buffer, separator: Buffer): Group {
  // A separator at the start belongs to the name, as in `/registry/`.
  const cut = key.indexOf(separator, Math.max(1, parent.length));
  if (cut >= 0) return { prefix: key.subarray(0, cut + separator.length), isNumbered: false };
  if (parent.length > 0) return { prefix: parent, isNumbered: false };
  const digit = key.findIndex((byte, i) => i > 0 && byte >= 0x30 && byte <= 0x39);
  return { prefix: digit < 0 ? key : key.subarray(0, digit), isNumbered: digit >= 0 };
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
 * Reads the prefixes directly below `parent`. It skips the rest of a prefix after a page of its keys. Each response
 * counts all keys up to the end of the range, so the next one tells how many were skipped.
 */
async function readLevel(options: SurveyOptions, parent: Buffer, spentMax: number): Promise<Level | Failure> {
  const { separator, pageKeys, read, spent } = options;
  const rangeEnd = prefixRangeEnd(parent);
  const byGroup = new Map<string, Tally>();
  const tallyOf = (group: Group): Tally => {
    const name = `${group.isNumbered} ${group.prefix.toString('latin1')}`;
    const tally = byGroup.getOrInsertComputed(name, () => ({ ...group, keys: 0, readKeys: 0, readBytes: 0 }));
    return tally;
  };
  const own = tallyOf({ prefix: parent, isNumbered: false });
  let [current, unread, isPartial] = [own, 0, true];
  let key: Uint8Array = parent.length === 0 ? zeroByte : parent;
  for (let isFirst = true; spent() < spentMax; isFirst = false) {
    const page = await read({ key, rangeEnd }, pageKeys);
    if (isFailure(page) && isFirst) return page;
    if (isFailure(page)) break;
    current.keys += Math.max(0, unread - page.count);
    for (const pair of page.kvs) {
      current = tallyOf(groupOf(Buffer.from(pair.key), parent, separator));
      current.keys++;
      current.readKeys++;
      current.readBytes += pair.key.length + pair.value.length;
    }
    unread = Math.max(0, page.count - page.kvs.length);
    const last = page.kvs.at(-1);
    isPartial = page.more && last !== undefined;
    if (!isPartial || last === undefined) break;
    const afterPrefix = current.isNumbered
      ? Buffer.concat([current.prefix, afterDigits])
      : prefixRangeEnd(current.prefix);
    const isGroup = current !== own && (current.isNumbered || isFolder(current.prefix, separator));
    const skips = isGroup && current.readKeys >= pageKeys && !zeroByte.equals(afterPrefix);
    key = skips ? afterPrefix : Buffer.concat([last.key, zeroByte]);
  }
  const tallies = [...byGroup.values()];
  const readKeys = sum(tallies.map((tally) => tally.readKeys));
  if (isPartial && readKeys === 0) return { problem: 'the member is too slow' };
  const sizes = tallies.map(sizeOf);
  if (isPartial) {
    const bytes = own.readBytes + Math.round((unread * sum(tallies.map((tally) => tally.readBytes))) / readKeys);
    sizes[0] = { ...sizeOf(own), keys: own.keys + unread, bytes, isEstimate: true };
  }
  return { sizes: sizes.filter(({ keys }) => keys > 0), isPartial };
}

function sizeOf({ prefix, isNumbered, keys, readKeys, readBytes }: Tally): PrefixSize {
  const bytes = Math.round((readBytes * keys) / Math.max(1, readKeys));
  return { prefix, isNumbered, keys, bytes, isEstimate: keys > readKeys, children: [] };
}
