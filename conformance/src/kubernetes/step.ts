/** Runs a step of a long scenario, and prints its result at once. */
export async function step<T>(name: string, action: () => Promise<T>): Promise<T> {
  const startMs = performance.now();
  const result = await action().catch((error) => {
    console.log(`FAILED       ${name}`);
    throw error;
  });
  console.log(`ok ${((performance.now() - startMs) / 1000).toFixed(1).padStart(6)} s  ${name}`);
  return result;
}
