import { CleanupStack, noMetrics, silentLogger } from '@quorate/base';
import { hashKeys } from '@quorate/state-machine';
import { type DataDirectoryLayout, type Entry, salvageEntries } from '@quorate/storage';
import { type Contents, damageShownBy } from '../directory/read-contents.ts';
import type { RepairConfig } from '../repair-config.ts';
import { LogReplay } from './log-replay.ts';
import type { RebuildDeps } from './rebuild-database.ts';

/**
 * Loads the database as a start does, which finds invalid records in intact pages. Then it applies the entries after
 * the last checkpoint in memory, because after a crash the database alone lacks the last seconds.
 * @returns the contents with that damage, or with the newest keys if the database lacks writes
 */
export async function loadKeys(
  deps: RebuildDeps,
  config: RepairConfig,
  layout: DataDirectoryLayout,
  contents: Contents,
): Promise<Contents> {
  const { database, damage, last, committedIndex } = contents;
  if (database === undefined || damage !== undefined) return contents;
  let isLoaded = false;
  try {
    return await withLoadedDatabase(deps, config, layout.database, async (replay) => {
      isLoaded = true;
      if ((last?.index ?? 0) <= database.appliedIndex) return contents;
      const { store } = replay;
      const entries = await laterEntries(deps, layout, database.appliedIndex);
      const apply = (part: readonly Entry[]) => {
        for (const entry of part) replay.apply(entry);
        return store.currentRevision;
      };
      const committedRevision = apply(entries.filter(({ index }) => index <= committedIndex));
      const hash = store.compactRevision > 0 ? undefined : await hashKeys(store, 0);
      const committed = {
        revision: committedRevision,
        compactRevision: Math.max(0, store.compactRevision),
        ...(typeof hash === 'object' && { hashOfRecords: hash.hash }),
      };
      const revision = apply(entries.filter(({ index }) => index > committedIndex));
      return { ...contents, newest: { count: store.keyCount, revision, committed } };
    });
  } catch (error) {
    // A start reports an entry that cannot be applied.
    return isLoaded ? contents : { ...contents, damage: damageShownBy(error) };
  }
}

const quietly = ({ disk, clock, random }: RebuildDeps) => ({
  disk,
  clock,
  random,
  logger: silentLogger,
  metrics: noMetrics,
  onFatal: () => {},
});

/** Opens a database without changing it. The entries that `use` applies stay in memory. */
export async function withLoadedDatabase<Result>(
  deps: RebuildDeps,
  config: RepairConfig,
  path: string,
  use: (replay: LogReplay) => Promise<Result>,
): Promise<Result> {
  const opened = new CleanupStack();
  try {
    const backend = opened.add(await config.openDatabase(quietly(deps), path, { readOnly: true }));
    const replay = opened.add(await LogReplay.open(deps, config, backend), (one) => {
      // A compaction waits for a commit, which never comes.
      backend.abandon();
      return one.close();
    });
    return await use(replay);
  } finally {
    await opened.close();
  }
}

/** Returns the entries of the log after an index. */
export const laterEntries = async (deps: RebuildDeps, { wal }: DataDirectoryLayout, index: number) =>
  (await salvageEntries(quietly(deps), wal, index)).entries;
