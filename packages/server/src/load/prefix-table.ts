import { decodeUtf8Lossy, othersName, type PrefixRow } from '@quorate/api';
import { latin1FromBytes, latin1ToBytes, writeLatin1 } from '@quorate/base';
import { sumOf, Tally } from './tally.ts';

const slash = 0x2f;
/** A prefix has up to this number of folders. */
export const depthMax = 5;
export const prefixBytesMax = 128;
/** A prefix has up to this number of prefixes directly below it. Further keys count for the prefix itself. */
export const childrenMax = 256;
/** Light requests and prefixes below the second level may fill only a part, so that they displace no others. */
export const prefixesMax = 2048;

/** Counts the requests for the keys that have this prefix and no longer one in the table. */
export class Prefix extends Tally {
  readonly parent: Prefix | undefined;
  /** The part after the parent, as a latin1 string. */
  readonly part: string;
  readonly name: string;
  readonly depth: number;
  children: Map<string, Prefix> | undefined = undefined;
  /** Most requests have the same prefix as the request before them. Comparing it needs no string and no hash. */
  lastChild: Prefix | undefined = undefined;

  constructor(parent: Prefix | undefined, part: string, name: string) {
    super();
    this.parent = parent;
    this.part = part;
    this.name = name;
    this.depth = parent === undefined ? 0 : parent.depth + 1;
  }
}

/** Finds the prefixes of keys, as a tree of their folders. */
export class PrefixTable {
  /* The three kinds of names have separate roots, so that many of one kind leave space for the others. */
  private readonly folders = new Prefix(undefined, '', othersName);
  /** A key without a folder counts under its first letters, up to a digit. */
  private readonly shortened = new Prefix(undefined, '', othersName);
  private readonly whole = new Prefix(undefined, '', othersName);
  /** A parent comes before its children. */
  private all: Prefix[] = [];
  /** Has the results of {@link findWatched} in the current interval. */
  private readonly watched = new Map<string, Prefix>();
  private readonly scratch = new Uint8Array(prefixBytesMax);

  /** Returns the longest prefix of the key `bytes[start, end)` for which the table has space. */
  find(bytes: Uint8Array, start: number, end: number, isLight: boolean): Prefix {
    const last = Math.min(end, start + prefixBytesMax);
    let prefix = this.folders;
    let from = start;
    // A slash at the start belongs to the name, as in `/registry/`.
    for (let i = start + 1; i < last; i++) {
      if (bytes[i] !== slash) continue;
      const child = this.childOf(prefix, bytes, from, i + 1, isLight);
      if (child === undefined) return prefix;
      if (child.depth === depthMax) return child;
      prefix = child;
      from = i + 1;
    }
    if (from > start) return prefix;
    let cut = start + 1;
    while (cut < last && ((bytes[cut] as number) < 0x30 || (bytes[cut] as number) > 0x39)) cut++;
    const root = cut < end ? this.shortened : this.whole;
    return this.childOf(root, bytes, start, cut, isLight) ?? root;
  }

  /** Does the same for the latin1 key of a watcher, which comes again with each of its events. */
  findWatched(key: string): Prefix {
    const known = this.watched.get(key);
    if (known !== undefined) return known;
    const prefix = this.find(this.firstBytesOf(key), 0, key.length, false);
    if (key.length <= prefixBytesMax && this.watched.size < prefixesMax) this.watched.set(key, prefix);
    return prefix;
  }

  /** Returns the prefix itself, or the one that replaces it if it was removed. */
  findAgain(prefix: Prefix): Prefix {
    if (!prefix.isRemoved) return prefix;
    const { parent: former, part } = prefix;
    const parent = this.findAgain(former as Prefix);
    if (parent.depth + 1 < prefix.depth) return parent;
    return this.childOf(parent, this.firstBytesOf(part), 0, part.length, false) ?? parent;
  }

  /** Returns the rows of the current interval. Each row includes the rows below it. */
  rows(): PrefixRow[] {
    const sums = new Map<Prefix, Tally>();
    for (const prefix of this.all) {
      if (prefix.isEmpty) continue;
      for (let above = prefix; above.parent !== undefined; above = above.parent) {
        const sum = sums.getOrInsertComputed(above, () => new Tally());
        sum.add(prefix.requests, prefix.errors, prefix.loopMs, prefix.readBytes, prefix.writtenBytes);
      }
    }
    const others = this.roots.filter((root) => !root.isEmpty).map((root) => [root, root] as const);
    return [...sums, ...others].map(([{ name, parent }, sum]) => ({
      name,
      parent: parent?.parent === undefined ? '' : parent.name,
      ...sumOf([sum]),
    }));
  }

  /** Begins the next interval. Only the prefixes with these names stay. */
  restart(kept: ReadonlySet<string>): void {
    this.watched.clear();
    for (const prefix of [...this.roots, ...this.all]) {
      const { parent } = prefix;
      prefix.clear();
      prefix.lastChild = undefined;
      if (parent === undefined || (kept.has(prefix.name) && !parent.isRemoved)) continue;
      prefix.isRemoved = true;
      parent.children?.delete(prefix.part);
    }
    this.all = this.all.filter((prefix) => !prefix.isRemoved);
  }

  private get roots(): Prefix[] {
    return [this.folders, this.shortened, this.whole];
  }

  private childOf(parent: Prefix, bytes: Uint8Array, start: number, end: number, isLight: boolean): Prefix | undefined {
    const { lastChild } = parent;
    if (lastChild !== undefined && isText(lastChild.part, bytes, start, end)) return lastChild;
    const part = latin1FromBytes(bytes, start, end);
    const child = parent.children?.get(part) ?? this.add(parent, part, isLight);
    if (child !== undefined) parent.lastChild = child;
    return child;
  }

  private add(parent: Prefix, part: string, isLight: boolean): Prefix | undefined {
    const share = (isLight ? 0.75 : 1) * (parent.depth < 2 ? 1 : 0.5);
    parent.children ??= new Map();
    const { children } = parent;
    if (this.all.length >= prefixesMax * share || children.size >= childrenMax * (isLight ? 0.5 : 1)) return undefined;
    const child = new Prefix(parent, part, this.nameOf(parent, part));
    children.set(part, child);
    this.all.push(child);
    return child;
  }

  /** The result is valid until the next call. */
  private firstBytesOf(text: string): Uint8Array {
    writeLatin1(text.slice(0, prefixBytesMax), this.scratch, 0);
    return this.scratch;
  }

  private nameOf(parent: Prefix, part: string): string {
    const decoded = /[\x80-\xff]/.test(part) ? decodeUtf8Lossy(latin1ToBytes(part), 0, part.length) : part;
    // Different bytes that are not UTF-8 must give different names.
    const text = decoded.includes('\ufffd')
      ? part.replace(/[\x80-\xff]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16)}`)
      : decoded;
    if (parent.depth > 0) return parent.name + text;
    if (parent === this.shortened) return `${text}…`;
    return part === '\0' ? '(all keys)' : text;
  }
}

function isText(text: string, bytes: Uint8Array, start: number, end: number): boolean {
  if (text.length !== end - start) return false;
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) !== bytes[start + i]) return false;
  return true;
}
