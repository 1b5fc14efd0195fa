import { repeat } from '@quorate/base';
import type { ComponentChildren } from 'preact';
import { useCallback, useEffect, useRef, useState } from 'preact/hooks';
import { explain, isAbort, isFailure, isTransient } from '../../gateway/errors.ts';
import { pageClock } from '../../gateway/page-clock.ts';
import { useDashboard } from './context.ts';

export type LoadState<Value> =
  | { readonly status: 'loading' }
  /** After a failed refresh, the value is the last one, and `problem` tells why. */
  | { readonly status: 'ready'; readonly value: Value; readonly problem?: unknown }
  | { readonly status: 'failed'; readonly error: unknown };

export interface Loading<Value> {
  readonly state: LoadState<Value>;
  /** Loads again and shows the old value until then. */
  readonly reload: () => void;
}

/**
 * Loads a value when the view appears, when an input changes, and when an outage begins or ends.
 * @param refreshMs loads again at this interval while the page is visible
 */
export function useLoad<Value>(
  load: (signal: AbortSignal) => Promise<Value>,
  inputs: readonly (string | number | boolean)[],
  refreshMs?: number,
): Loading<Value> {
  const [state, setState] = useState<LoadState<Value>>({ status: 'loading' });
  const changes = useDashboard().monitor.changes.value;
  const [round, setRound] = useState(0);
  const latest = useRef(load);
  latest.current = load;
  const identity = JSON.stringify(inputs);
  const shown = useRef(identity);
  const isLoading = useRef(false);
  useEffect(() => {
    const controller = new AbortController();
    if (shown.current !== identity) setState({ status: 'loading' });
    shown.current = identity;
    isLoading.current = true;
    latest.current(controller.signal).then(
      (value) => {
        if (controller.signal.aborted) return;
        isLoading.current = false;
        setState({ status: 'ready', value });
      },
      (error: unknown) => {
        if (controller.signal.aborted || isAbort(error)) return;
        isLoading.current = false;
        // A user who has lost the permission no longer sees the value.
        const keepsValue = !isFailure(error, 'permission');
        setState((last) =>
          last.status === 'ready' && keepsValue ? { ...last, problem: error } : { status: 'failed', error },
        );
      },
    );
    return () => controller.abort();
  }, [identity, round, changes]);
  const reload = useCallback(() => setRound((last) => last + 1), []);
  useEffect(() => {
    if (refreshMs === undefined) return;
    const timer = repeat(pageClock, refreshMs, () => {
      // A refresh would cancel a slow load, which would then never end.
      if (document.visibilityState === 'visible' && !isLoading.current) reload();
    });
    return () => timer.cancel();
  }, [refreshMs, reload]);
  return { state, reload };
}

export function ErrorMessage({ error, onRetry }: { readonly error: unknown; readonly onRetry?: () => void }) {
  return (
    <div class="message error" role="alert">
      <p>{explain(error)}</p>
      {onRetry && (
        <button type="button" onClick={onRetry}>
          Try again
        </button>
      )}
    </div>
  );
}

/** Shows a value, or why it is not there. */
export function Loaded<Value>({
  loading: { state, reload },
  children,
}: {
  readonly loading: Loading<Value>;
  readonly children: (value: Value) => ComponentChildren;
}) {
  const isOutage = useDashboard().gateway.service.value !== 'full';
  // The banner explains an outage, and the value is loaded again when it ends.
  const isExplained = (error: unknown) => isOutage && isTransient(error);
  switch (state.status) {
    case 'loading':
      return <p class="message quiet">Loading…</p>;
    case 'failed':
      if (isExplained(state.error))
        return <p class="message quiet">This appears when the cluster serves requests again.</p>;
      return <ErrorMessage error={state.error} onRetry={reload} />;
    case 'ready':
      return (
        <>
          {state.problem !== undefined && !isExplained(state.problem) && (
            <ErrorMessage error={state.problem} onRetry={reload} />
          )}
          {children(state.value)}
        </>
      );
    default:
      return state satisfies never;
  }
}
