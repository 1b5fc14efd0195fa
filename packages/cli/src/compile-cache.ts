import nodeModule from 'node:module';
import { fileURLToPath } from 'node:url';

/** The functions of newer versions of Node.js: `enableCompileCache` since 22.8, `flushCompileCache` since 22.10. */
interface CompileCache {
  enableCompileCache?(directory: string): unknown;
  flushCompileCache?(): void;
}
const newer = nodeModule as CompileCache & typeof nodeModule;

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

/** Writes new compiled code. Node.js does it only when a process ends by itself, and a signal ends a member. */
export function saveCompileCache(): void {
  newer.flushCompileCache?.();
}
