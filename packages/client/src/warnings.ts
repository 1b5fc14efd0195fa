import { isThenable } from './arguments.ts';

/** A program can throw any value, even one that has no text. */
function describeError(error: unknown): string {
  try {
    return String((error as Error | undefined)?.stack ?? error);
  } catch {
    return 'an error without a text';
  }
}

/** Tells the program about problems that do not fail a call. */
export class Warnings {
  private readonly onWarning: (message: string) => void;

  constructor(onWarning: (message: string) => void = () => {}) {
    this.onWarning = onWarning;
  }

  /** Reports a problem of background work. An error of `onWarning` becomes an unhandled rejection; the work goes on. */
  report(message: string): void {
    try {
      this.onWarning(message);
    } catch (error) {
      void Promise.reject(error);
    }
  }

  /** Reports the error of a function of the program. */
  reportFailure(name: string, error: unknown): void {
    this.report(`${name} has failed: ${describeError(error)}`);
  }

  /** Runs a callback of the program that has no caller to receive its error. Reports each error as a warning. */
  runCallback(name: string, callback: () => unknown): void {
    const onError = (error: unknown) => this.reportFailure(name, error);
    try {
      const result = callback();
      if (isThenable(result)) result.then(undefined, onError);
    } catch (error) {
      onError(error);
    }
  }
}
