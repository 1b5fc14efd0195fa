import type { LoadedModule } from './load-compiled.ts';

/** Loads the code of a member. scripts/bundling.ts replaces this function by one that keeps the compiled code. */
export async function loadServe(): Promise<LoadedModule<typeof import('./serve.ts')>> {
  return { exports: await import('./serve.ts'), saveCode: () => {} };
}
