/**
 * Runs a step of a scenario, and prints its result. @template T
 * @param {string} name
 * @param {() => Promise<T>} action
 */
export async function step(name, action) {
  const startMs = performance.now();
  const result = await action().catch((error) => {
    console.log(`FAILED       ${name}`);
    throw error;
  });
  console.log(`ok ${((performance.now() - startMs) / 1000).toFixed(1).padStart(6)} s  ${name}`);
  return result;
}
