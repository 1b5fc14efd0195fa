/** The part of an AbortSignal that the client uses. */
interface CancelSignalParts {
  readonly aborted: boolean;
  readonly reason: unknown;
  addEventListener(type: 'abort', listener: () => void): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

/**
 * The platform's AbortSignal. A program without type declarations for AbortSignal sees only the parts that the client
 * uses.
 */
export type CancelSignal = typeof globalThis extends { AbortSignal: { prototype: infer Signal } }
  ? Signal
  : CancelSignalParts;

/** A signal that the client aborts. */
export class SignalSource {
  private readonly controller = new AbortController();

  get signal(): CancelSignal {
    return this.controller.signal;
  }

  abort(reason: unknown): void {
    this.controller.abort(reason);
  }
}

/** All callbacks of a signal share one listener, because Node.js warns of a leak above ten. */
const subscriptions = new WeakMap<CancelSignal, Subscription>();

interface Subscription {
  readonly callbacks: Set<() => void>;
  readonly listener: () => void;
}

/**
 * Calls `onAbort` when the signal is aborted, at once if it already is.
 * @returns a function that removes the callback
 */
export function whenAborted(signal: CancelSignal | undefined, onAbort: (reason: unknown) => void): () => void {
  if (signal === undefined || signal === null) return () => {};
  if (signal.aborted) {
    onAbort(signal.reason);
    return () => {};
  }
  const { callbacks, listener } = subscriptions.get(signal) ?? subscribe(signal);
  const callback = () => onAbort(signal.reason);
  if (callbacks.size === 0) signal.addEventListener('abort', listener);
  callbacks.add(callback);
  return () => {
    if (callbacks.delete(callback) && callbacks.size === 0) signal.removeEventListener('abort', listener);
  };
}

function subscribe(signal: CancelSignal): Subscription {
  const callbacks = new Set<() => void>();
  const listener = () => {
    for (const callback of callbacks) callback();
  };
  const subscription = { callbacks, listener };
  subscriptions.set(signal, subscription);
  return subscription;
}
