/** Returns the script of the thread. In a bundle, scripts/bundling.mjs replaces it with the code of the module. */
export function workerScript(): string {
  return `import(${JSON.stringify(new URL('./credentials-worker.js', import.meta.url))})`;
}
