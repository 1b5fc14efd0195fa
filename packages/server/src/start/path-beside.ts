import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/**
 * Resolves a path from the folder of a module. Turbopack and webpack treat a `URL` that is relative to the module as an
 * import, and fail if they cannot find its file.
 */
export function pathBeside(moduleUrl: string, path: string): string {
  return join(dirname(fileURLToPath(moduleUrl)), path);
}
