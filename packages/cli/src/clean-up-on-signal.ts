import { exitCodes } from './command-line/command.ts';
import { noteSignal } from './npm-shell.ts';
import { endingSignals, endOnSignals, exitAtOnce } from './signal-policy.ts';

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
    noteSignal();
    stopListening();
    await cleanUp();
    process.kill(process.pid, signal);
    // Process 1 of a container survives a signal without a handler.
    process.exit(exitCodes.interrupted);
  };
  for (const signal of endingSignals) process.on(signal, onSignal).off(signal, exitAtOnce);
  return stopListening;
}
