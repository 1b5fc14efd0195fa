import { realpath, stat } from 'node:fs/promises';
import { CleanupStack, silentLogger } from '@quorate/base';
import { Database, type DatabaseDeps, type WriteTransaction } from '@quorate/bbolt';
import { DataDirectory, layoutOfDatabase } from '@quorate/storage';
import { ExitError, exitCodes } from '../command-line/command.ts';
import type { FlagValues } from '../command-line/flag.ts';
import { failureText, isOperational, withExitCodes } from './failures.ts';

/** Returns how long a command waits for the lock of a database. */
export function lockTimeoutOf(flags: FlagValues): number {
  const timeoutMs = flags.durationMs('timeout');
  return timeoutMs === 0 ? Number.POSITIVE_INFINITY : timeoutMs;
}

/** @throws ExitError if the file does not exist */
export async function checkExists(path: string): Promise<void> {
  await withExitCodes(() => stat(path));
}

interface ToolOptions {
  readonly readOnly?: boolean;
  readonly lockTimeoutMs: number;
}

/** An open database. {@link close} also unlocks its data directory. */
export interface LockedDatabase<Opened> {
  readonly database: Opened;
  close(): Promise<void>;
}

/** Opens an existing database with `open`. If it is that of a data directory, this locks the directory first. */
export async function openInDirectory<Opened extends { close(): Promise<void> }>(
  { disk, clock, logger = silentLogger }: DatabaseDeps,
  path: string,
  options: ToolOptions,
  open: (options: ToolOptions & { readonly mustExist: true }) => Promise<Opened>,
): Promise<LockedDatabase<Opened>> {
  const layout = layoutOfDatabase(path) ?? layoutOfDatabase(await realpath(path));
  const opened = new CleanupStack();
  try {
    if (layout !== undefined) {
      const use = options.readOnly === true ? 'read' : 'change';
      opened.add(
        await DataDirectory.open({ disk, logger }, layout, { use, wait: { clock, timeoutMs: options.lockTimeoutMs } }),
      );
    }
    return { database: opened.add(await open({ ...options, mustExist: true })), close: () => opened.close() };
  } catch (error) {
    await opened.close();
    throw error;
  }
}

/** Does the same for tools that work on the buckets. */
export function openDatabase(
  deps: DatabaseDeps,
  path: string,
  options: ToolOptions,
): Promise<LockedDatabase<Database>> {
  return openInDirectory(deps, path, options, (all) => Database.open(deps, path, all));
}

/**
 * Opens a database of a member.
 * @throws ExitError with etcdutl's exit code, for example if the file is locked by a running member
 */
export async function openOrExit<Result>(path: string, open: () => Promise<Result>): Promise<Result> {
  try {
    return await open();
  } catch (error) {
    if (!isOperational(error)) throw error;
    throw new ExitError(exitCodes.badConnection, `failed to open database ${path}: ${failureText(error)}`, {
      cause: error,
    });
  }
}

/** Commits what `change` does, unless it fails or returns false. */
export async function changeDatabase(
  database: Database,
  change: (transaction: WriteTransaction) => boolean | Promise<boolean>,
): Promise<void> {
  const transaction = database.beginWrite();
  let isChanged = false;
  try {
    isChanged = await change(transaction);
  } finally {
    if (!isChanged) transaction.rollback();
  }
  if (isChanged) await transaction.commit();
}
