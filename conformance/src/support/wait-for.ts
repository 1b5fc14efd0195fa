import { waitUntil } from '@quorate/harness';

/** Repeats `probe` until it finds a value, and returns that value. */
export async function waitFor<Value>(
  what: string,
  timeoutMs: number,
  probe: () => Promise<Value | undefined>,
  everyMs?: number,
): Promise<Value> {
  let value: Value | undefined;
  const isFound = async () => {
    value = await probe();
    return value !== undefined;
  };
  await waitUntil(what, timeoutMs, isFound, everyMs);
  return value as Value;
}
