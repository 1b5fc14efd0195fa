import { type ContentComparison, DecodeError, type History, sharedRevision } from '@quorate/api';
import { type Clock, CodedError, crc32c, equalBytes } from '@quorate/base';
import { Database, type DatabaseDeps, Slice } from '@quorate/bbolt';
import { isRestoreMarker, KeyValueFields, type MvccStore } from '@quorate/state-machine';
import { type BackendReader, CommittedReader, type RecordSample } from '@quorate/storage';
import { compactRevisionOf, currentRevisionOf, descentOf } from './database-overview.ts';
import { KeySet } from './key-set.ts';

/** The records of one copy of the data. */
export interface Records {
  readonly history: Required<Pick<History, 'descent'>> & { readonly revision: number };
  readonly compactRevision: number;
  readonly reader: Pick<BackendReader, 'get' | 'getRevision' | 'scanRevisions'>;
}

/**
 * Compares two copies up to the last revision that both can share. In one history, a copy has each record of the other
 * copy, unless its own compaction has removed that record. The comparison needs no record of Quorate, so it also works
 * for etcd's data.
 */
export async function compareContents(clock: Clock, one: Records, other: Records): Promise<ContentComparison> {
  const revision = sharedRevision(one.history, other.history);
  const common = await findRecords(clock, one, other, revision);
  if (common === 'different' || (await findRecords(clock, other, one, revision)) === 'different') return 'different';
  if (common === 0) return 'unknown';
  return Math.max(one.compactRevision, other.compactRevision) <= revision ? 'equal' : 'overlapping';
}

/** Looks for the records of `own` up to a revision in `other`. @returns the number of the puts that both have */
async function findRecords(
  clock: Clock,
  own: Records,
  other: Records,
  revision: number,
): Promise<number | 'different'> {
  const [fields, slice] = [new KeyValueFields(), new Slice(clock)];
  // The other copy lacks the value that these keys have at its compaction. A compaction never removes such a value.
  const lacking = new KeySet();
  let [common, isDifferent] = [0, false];
  for (let next: readonly [main: number, sub: number] | undefined = [0, 0]; next !== undefined;) {
    const [fromMain, fromSub]: readonly [number, number] = next;
    next = undefined;
    own.reader.scanRevisions(fromMain, fromSub, revision + 1, (main, sub, isTombstone, record) => {
      if (isRestoreMarker(record)) return true;
      const { keyStart, keyEnd } = fields.read(record);
      const found = other.reader.getRevision(main, sub, isTombstone);
      isDifferent = found === undefined ? main > other.compactRevision : !equalBytes(found, record);
      if (isDifferent) return false;
      if (found !== undefined && !isTombstone) common++;
      if (found === undefined && !isTombstone) lacking.add(record, keyStart, keyEnd);
      else if (main <= other.compactRevision) lacking.delete(record, keyStart, keyEnd);
      if (slice.spent()) next = [main, sub + 1];
      return next === undefined;
    });
    if (next !== undefined) await slice.rest();
  }
  // If the other copy has compacted later revisions, a later write may have replaced the value.
  const isComplete = other.compactRevision <= revision;
  return isDifferent || (isComplete && lacking.size > 0) ? 'different' : common;
}

/** Compares a copy with some records of another copy. */
export function compareSamples(
  { history, compactRevision, reader }: Records,
  samples: readonly RecordSample[],
): ContentComparison {
  const matches = samples.flatMap(([main, sub, checksum]) => {
    const record = reader.getRevision(main, sub);
    if (record !== undefined) return crc32c(0, record) === checksum;
    return main > compactRevision && main <= history.revision ? false : [];
  });
  if (matches.length === 0) return 'unknown';
  return matches.includes(false) ? 'different' : 'overlapping';
}

export const recordsOfStore = (store: MvccStore): Records => ({
  history: { descent: store.descent, revision: store.currentRevision },
  compactRevision: store.compactRevision,
  reader: store.backend,
});

/** Opens a database file or a snapshot without changing it. */
export async function withRecords<Result>(
  deps: DatabaseDeps,
  path: string,
  use: (records: Records) => Promise<Result>,
): Promise<Result> {
  const database = await Database.open(deps, path, { readOnly: true, lockTimeoutMs: 0 });
  try {
    using transaction = database.beginRead();
    const history = { descent: descentOf(transaction), revision: currentRevisionOf(transaction) };
    const compactRevision = compactRevisionOf(transaction) ?? 0;
    return await use({ history, compactRevision, reader: new CommittedReader(transaction) });
  } finally {
    await database.close();
  }
}

/** The facts about two database files, for `relateHistories`. */
export interface ComparedFiles {
  readonly histories: readonly [History, History];
  readonly contents: ContentComparison;
}

/** Returns undefined if a file is missing or damaged. */
export function compareFiles(deps: DatabaseDeps, path: string, otherPath: string): Promise<ComparedFiles | undefined> {
  const compare = async (one: Records, other: Records): Promise<ComparedFiles> => ({
    histories: [one.history, other.history],
    contents: await compareContents(deps.clock, one, other),
  });
  return withRecords(deps, path, (one) => withRecords(deps, otherPath, (other) => compare(one, other))).catch(
    (error: unknown) => {
      if (error instanceof CodedError || error instanceof DecodeError) return undefined;
      throw error;
    },
  );
}
