import { hasCode, silentLogger } from '@quorate/base';
import { type DataDirectoryLayout, readInstanceRecord, touchDirectory } from '@quorate/storage';
import { checkDatabaseVersion } from '../directory/newer-data.ts';
import { type Contents, readContents } from '../directory/read-contents.ts';
import type { RepairConfig } from '../repair-config.ts';
import { examineFiles } from './examine-files.ts';
import { planHealing } from './plan-healing.ts';
import { type RebuildDeps, rebuildDatabase } from './rebuild-database.ts';

/**
 * Finds out whether a start would heal the files, and changes none of them. Only the replay shows that for a database,
 * so this writes one to `staged`.
 * @returns the contents after the healing
 */
export async function tryHealing(
  given: RebuildDeps,
  config: RepairConfig,
  { layout, place }: { readonly layout: DataDirectoryLayout; readonly place: 'log' | 'database' },
  staged: DataDirectoryLayout,
): Promise<Contents | undefined> {
  const deps = { ...given, logger: silentLogger, checkDatabaseVersion };
  try {
    const files = await examineFiles(deps, layout);
    const plan = planHealing(files, place);
    const hasIds = (files.log.metadata ?? (await readInstanceRecord(deps.disk, layout))) !== undefined;
    if (plan.kind === 'impossible' || !hasIds) return undefined;
    let database = plan.bases.length === 0 ? layout.database : undefined;
    for (const base of plan.bases) {
      await touchDirectory(deps.disk, staged.snap);
      const rebuild = { files, base, path: staged.database, walDirectory: layout.wal };
      if (database === undefined && (await rebuildDatabase(deps, config, rebuild).catch(ignoreFailure)))
        database = staged.database;
    }
    if (database === undefined) return undefined;
    const contents = await readContents(deps, { ...layout, database });
    const { lastIndex: index, hardState } = files.log.end;
    if (contents.database === undefined) return undefined;
    const last = { index, term: files.log.end.termAt(index) ?? contents.database.appliedTerm };
    const committedIndex = Math.max(contents.committedIndex, hardState?.commit ?? 0);
    return { ...contents, damage: undefined, last, committedIndex };
  } catch (error) {
    return ignoreFailure(error);
  } finally {
    await deps.disk.removeAll(staged.root);
  }
}

/** A start gives up after any failure of a healing. */
function ignoreFailure(error: unknown): undefined {
  if (hasCode(error, 'io/stopped')) throw error;
  return undefined;
}
