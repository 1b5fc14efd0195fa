import type { ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';

const children = new Set<ChildProcess>();
const scratchDirs = new Set<string>();
const removeAll = (): void => cleanUp(false);

/** The listener comes late, so that an earlier listener of the program can keep the files. */
function cleanUpAtExit(): void {
  if (!process.listeners('exit').includes(removeAll)) process.on('exit', removeAll);
}

export function killAtEnd(child: ChildProcess): void {
  cleanUpAtExit();
  children.add(child);
  child.once('close', () => children.delete(child));
}

/** Creates a directory below the system's temporary directory. The end of the run removes it. */
export function scratchDir(purpose: string): string {
  cleanUpAtExit();
  const directory = mkdtempSync(join(tmpdir(), `quorate-${purpose}-`));
  scratchDirs.add(directory);
  return directory;
}

export function removeScratchDir(directory: string): void {
  // A process that was just killed may still create a file.
  rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
  scratchDirs.delete(directory);
}

/**
 * Runs `work`, and then removes the scratch directories that were created meanwhile, because each server allocates
 * about 128 MB. No other work may run at the same time.
 */
export async function withScratchDirs(keepFiles: boolean, work: () => Promise<unknown>): Promise<void> {
  const earlier = new Set(scratchDirs);
  await work();
  if (keepFiles) return;
  for (const directory of scratchDirs) if (!earlier.has(directory)) removeScratchDir(directory);
}

/** Kills all child processes and removes the scratch directories. */
export function cleanUp(keepFiles: boolean): void {
  for (const child of children) child.kill('SIGKILL');
  for (const directory of scratchDirs) {
    if (keepFiles) console.log(`kept ${directory}`);
    else removeScratchDir(directory);
  }
  scratchDirs.clear();
}

if (/\.test\.(?:ts|mjs)$/.test(process.argv[1] ?? '')) {
  // A running child would keep the process of the test from its exit.
  after(() => {
    for (const child of children) child.kill('SIGKILL');
  });
  // The test runner ends a test file with a signal, which alone causes no exit event.
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130));
}
