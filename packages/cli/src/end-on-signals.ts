/** The signals that end a program. */
export const endingSignals = ['SIGINT', 'SIGTERM'] as const;

/** etcd ends with this exit code if it is process 1 and a signal arrives before it has a handler. */
const unhandledSignalCode = 2;

/**
 * Ends process 1 of a container at a signal, which the system does only for other processes. `stopOnSignals` or another
 * handler replaces this one.
 */
export function endOnSignals(): void {
  if (process.pid !== 1) return;
  for (const signal of endingSignals) process.once(signal, exitAtOnce);
}

export const exitAtOnce = (): void => process.exit(unhandledSignalCode);
