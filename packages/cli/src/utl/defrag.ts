import { chown, stat } from 'node:fs/promises';
import { NodeClock } from '@quorate/base/node';
import { layoutOf, openBackend } from '@quorate/storage';
import { checkDatabaseVersion } from 'quorate/parts';
import { ExitError, exitCodes, type Invocation } from '../command-line/command.ts';
import { Progress } from '../command-line/progress.ts';
import { consoleLog } from './console-log.ts';
import { CountingDisk } from './counting-disk.ts';
import { checkExists, lockTimeoutOf, openInDirectory, openOrExit } from './database-file.ts';
import { failureText } from './failures.ts';

/** Rewrites the database of a stopped member without its free pages. */
export async function defrag({ program, flags }: Invocation): Promise<void> {
  const dataDir = flags.text('data-dir');
  const failed = (reason: string, cause: unknown): never => {
    throw new ExitError(exitCodes.failure, `Failed to defragment etcd data[${dataDir}] (${reason})`, { cause });
  };
  const path = layoutOf(dataDir).database;
  await checkExists(path).catch((error: Error) => failed(error.message, error));
  const clock = new NodeClock();
  const progress = new Progress(program.stderr, 'writing');
  const disk = new CountingDisk('written', progress);
  const deps = { disk, clock, logger: consoleLog(program, 'defrag') };
  const { database: backend, close } = await openOrExit(path, () =>
    openInDirectory(deps, path, { lockTimeoutMs: lockTimeoutOf(flags) }, (options) =>
      openBackend(deps, path, { ...options, checkContent: checkDatabaseVersion, onFatal: () => {} }),
    ),
  );
  try {
    disk.expectedBytes = backend.sizeInUse();
    const { uid, gid } = await stat(path);
    await backend.defragment();
    // The user of the member could not open a new file of root.
    if (process.geteuid?.() === 0 && uid !== 0) await chown(path, uid, gid);
  } catch (error) {
    failed(failureText(error), error);
  } finally {
    progress.end();
    await close();
  }
}
