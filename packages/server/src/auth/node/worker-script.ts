/**
 * Returns the script of the worker thread. Node.js refuses a file in its place under `--input-type`. In a bundle,
 * scripts/bundling.ts replaces it with the code of the module, because a program that bundles the member again has no
 * such file.
 */
export function workerScript(): string {
  return `import(${JSON.stringify(new URL('./bcrypt-worker.ts', import.meta.url))})`;
}
