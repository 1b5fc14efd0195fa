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
  const { disk, clock, random } = deps;
  const quiet = { disk, clock, random, logger: silentLogger, metrics: noMetrics, onFatal: () => {} };
  const opened = new CleanupStack();
  let isLoaded = false;
  try {
    const backend = opened.add(await config.openDatabase(quiet, layout.database, { readOnly: true }));
    const replay = opened.add(await LogReplay.open(deps, config, backend), (one) => {
      // A compaction waits for a commit, which never comes.
      backend.abandon();
      return one.close();
    });
    isLoaded = true;
    if ((last?.index ?? 0) <= database.appliedIndex) return contents;
    const { store } = replay;
    const { entries } = await salvageEntries(quiet, layout.wal, database.appliedIndex);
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
  } catch (error) {
    // A start reports an entry that cannot be applied.
    return isLoaded ? contents : { ...contents, damage: damageShownBy(error) };
  } finally {
    await opened.close();
  }
}
