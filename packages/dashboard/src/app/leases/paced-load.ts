import { useEffect, useRef, useState } from 'preact/hooks';
import { timeShareMax } from '../keys/request-budget.ts';
import { type Loading, useLoad } from '../shell/load.tsx';

export const refreshMsMin = 10_000;
const refreshMsMax = 300_000;

/**
 * Loads a value at an interval. A slow load is repeated less often, to limit the load on the cluster.
 * @param inputs a change loads at once. The old value stays until then, so that a changing list does not flicker
 */
export function usePacedLoad<Value>(
  load: (signal: AbortSignal) => Promise<Value>,
  inputs: readonly (string | number | boolean)[],
): Loading<Value> & { readonly refreshMs: number } {
  const [refreshMs, setRefreshMs] = useState(refreshMsMin);
  const measured = async (signal: AbortSignal) => {
    const startMs = performance.now();
    const value = await load(signal);
    const steps = Math.ceil((performance.now() - startMs) / timeShareMax / refreshMsMin);
    setRefreshMs(Math.min(refreshMsMax, Math.max(1, steps) * refreshMsMin));
    return value;
  };
  const loading = useLoad(measured, [], refreshMs);
  const identity = JSON.stringify(inputs);
  const loaded = useRef(identity);
  useEffect(() => {
    if (loaded.current !== identity) loading.reload();
    loaded.current = identity;
  }, [identity]);
  return { ...loading, refreshMs };
}
