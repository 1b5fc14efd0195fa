import nodeModule from 'node:module';
import { fileURLToPath } from 'node:url';

/** Node.js has this function from version 22.8 on. */
const newer = nodeModule as { enableCompileCache?(directory: string): unknown };

/** The folder is beside that of the program. */
export const cacheFolder: string = fileURLToPath(new URL('../code-cache', import.meta.url));

/**
 * Keeps compiled code beside the program, so that the next start need not compile it. This has no effect where the user
 * may not write there. The folder for temporary files would be wrong, because other users could put code there that
 * this process would run.
 */
export function useCompileCache(): void {
  newer.enableCompileCache?.(cacheFolder);
}
