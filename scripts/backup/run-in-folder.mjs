// Gives a scenario a temporary folder, and ends its processes however it ends.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CleanupStack } from '@quorate/base';

/**
 * Prints the summary of the scenario and exits. The folder stays after a failure.
 * @param {string} name @param {(folder: string, cleanup: CleanupStack) => Promise<string>} scenario
 */
export async function runInFolder(name, scenario) {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-backup-'));
  const cleanup = new CleanupStack();
  /** @type {Promise<never>} */
  const interruption = new Promise((_, reject) => {
    for (const event of ['SIGINT', 'SIGTERM', 'SIGHUP', 'uncaughtException']) process.on(event, reject);
  });
  try {
    console.log(`${name}: ${await Promise.race([scenario(folder, cleanup), interruption])}`);
  } catch (error) {
    console.error(error);
    console.error(`${name}: failed. The logs and directories are in ${folder}`);
    process.exitCode = 1;
  }
  await cleanup.closeAll(console.error);
  if (process.exitCode !== 1) rmSync(folder, { recursive: true });
  process.exit();
}
