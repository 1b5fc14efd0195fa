/** The content of an entry, with the numbers of the protocol's `EntryType`. */
export const EntryType = {
  /**
   * Data of the application. An empty entry is the first entry of a leader's term, or replaces a configuration change
   * that was not allowed.
   */
  Normal: 0,
  /** A change of one node, encoded by `encodeConfChange`. */
  ConfChange: 1,
  /** A change of several nodes, encoded by `encodeConfChangeV2`. */
  ConfChangeV2: 2,
} as const;
export type EntryType = (typeof EntryType)[keyof typeof EntryType];

const entryTypeNames = ['EntryNormal', 'EntryConfChange', 'EntryConfChangeV2'] as const;

/** Returns the protocol's name of a type: `EntryNormal`, `EntryConfChange`, `EntryConfChangeV2`. */
export function entryTypeName(type: EntryType): string {
  return entryTypeNames[type] ?? String(type);
}

/**
 * One entry of the replicated log. Once an entry has an index, raft shares the object without copying, and the entry
 * must not change.
 */
export interface Entry {
  /** The term of the leader that created the entry. A safe integer. */
  readonly term: number;
  /** The position in the log, beginning with 1. A safe integer. */
  readonly index: number;
  /** The kind of `data`. */
  readonly type: EntryType;
  /**
   * The data, which raft reads only in configuration changes. The log keeps the bytes without copying, so the bytes
   * must not change.
   */
  readonly data: Uint8Array;
}

/** A proposed entry. By default it is a normal entry without data. Raft adds term and index. */
export type EntryInit = Partial<Entry>;

/** An empty array. */
export const emptyBytes: Uint8Array = new Uint8Array(0);

/** Creates an entry. Raft creates all entries with this function, so that they have the same hidden class in V8. */
export function createEntry(term: number, index: number, type: EntryType, data: Uint8Array): Entry {
  return { term, index, type, data };
}

/** Returns the length of a protobuf varint. */
function varintSize(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  if (value < 0x20_0000) return 3;
  if (value < 0x1000_0000) return 4;
  let size = 5;
  for (let remaining = Math.floor(value / 0x8_0000_0000); remaining > 0; remaining = Math.floor(remaining / 0x80))
    size++;
  return size;
}

/**
 * Returns the size of the entry in protobuf. The size limits for entries use this size. The encoding always contains
 * the term and the index. It omits the type of a normal entry, and omits empty data.
 */
export function entrySize(entry: Entry): number {
  const length = entry.data.length;
  return (
    2 +
    varintSize(entry.term) +
    varintSize(entry.index) +
    (entry.type === EntryType.Normal ? 0 : 2) +
    (length === 0 ? 0 : 1 + varintSize(length) + length)
  );
}

/** Returns the protobuf size of all entries together, without the tags around them. */
export function entriesSize(entries: readonly Entry[]): number {
  let size = 0;
  for (let i = 0; i < entries.length; i++) size += entrySize(entries[i] as Entry);
  return size;
}

/** Returns the size of the data only. The limits for uncommitted entries and for messages in flight use this size. */
export function payloadsSize(entries: readonly Entry[]): number {
  let size = 0;
  for (let i = 0; i < entries.length; i++) size += (entries[i] as Entry).data.length;
  return size;
}

/**
 * Returns how many entries of `entries[start, end)` fit into `maxSize` bytes. The result is at least 1 unless the range
 * is empty, so that an entry above the limit is still sent alone.
 */
export function countWithinSize(entries: readonly Entry[], start: number, end: number, maxSize: number): number {
  if (maxSize === Number.POSITIVE_INFINITY || end <= start) return Math.max(0, end - start);
  let size = entrySize(entries[start] as Entry);
  let i = start + 1;
  for (; i < end; i++) {
    size += entrySize(entries[i] as Entry);
    if (size > maxSize) break;
  }
  return i - start;
}
