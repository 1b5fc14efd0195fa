import { exitCodes } from './command-line/command.ts';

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

const exitAtOnce = (): void => process.exit(unhandledSignalCode);

/**
 * Runs `cleanUp` at the first signal and then ends the process by that signal. A second signal does not wait for it.
 * @returns a function that cancels this
 */
export function cleanUpOnSignal(cleanUp: () => void | Promise<void>): () => void {
  const stopListening = (): void => {
    for (const signal of endingSignals) process.off(signal, onSignal);
    endOnSignals();
  };
  const onSignal = async (signal: NodeJS.Signals): Promise<void> => {
    stopListening();
    await cleanUp();
    process.kill(process.pid, signal);
    // Process 1 of a container survives a signal without a handler.
    process.exit(exitCodes.interrupted);
  };
  for (const signal of endingSignals) process.on(signal, onSignal).off(signal, exitAtOnce);
  return stopListening;
}
