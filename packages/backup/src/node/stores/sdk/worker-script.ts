/** Returns the script of the thread. In a bundle, scripts/bundling.ts replaces it with the code of the module. */
export function workerScript(): string {
  return `import(${JSON.stringify(new URL('./credentials-worker.ts', import.meta.url))})`;
}
