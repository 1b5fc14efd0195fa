import { mkdirSync, rmSync, statSync } from 'node:fs';
import nodeModule from 'node:module';
import { fileURLToPath } from 'node:url';

/** Deno lacks this function. */
const newer = nodeModule as { enableCompileCache?(directory: string): unknown };

const writableByOthers = 0o022;

/**
 * Returns the folder for compiled code, which is beside that of the program. Whoever may write there can run code in
 * this process. So the folder for temporary files would be wrong, and so would a folder that more users may write to
 * than to that of the program.
 */
export function openCacheFolder(programFolder = new URL('.', import.meta.url)): string | undefined {
  const folder = fileURLToPath(new URL('../code-cache', programFolder));
  try {
    const mode = statSync(folder, { throwIfNoEntry: false })?.mode;
    const isExposed = ((mode ?? 0) & ~statSync(programFolder).mode & writableByOthers) !== 0;
    if (isExposed) rmSync(folder, { recursive: true });
    if (mode === undefined || isExposed) mkdirSync(folder, { mode: 0o755 });
    return folder;
  } catch {
    return undefined;
  }
}

/** Keeps compiled code, so that the next start need not compile it. This has no effect where the user may not write. */
export function useCompileCache(): void {
  const folder = newer.enableCompileCache && openCacheFolder();
  if (folder === undefined) return;
  // Node.js creates a folder of its own inside.
  const mask = process.umask(0o077);
  newer.enableCompileCache?.(folder);
  process.umask(mask);
}
