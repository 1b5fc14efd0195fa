import { isThenable, requireOptions, requireSignal } from './arguments.ts';
import { isKey, type KeySelector } from './key-selector.ts';
import { type KnownOptions, knownOptions } from './known-options.ts';

/** A client reports no more than this number of different mistakes. */
const mistakesMax = 100;

/** A program can throw any value, even one that has no text. */
function describeError(error: unknown): string {
  try {
    return String((error as Error | undefined)?.stack ?? error);
  } catch {
    return 'an error without a text';
  }
}

/**
 * The key of an option that receives the warnings about foreign keys in the place of `onWarning`. `quorate ctl` prints
 * only these warnings for a script.
 * @internal
 */
export const onForeignKey = Symbol('onForeignKey');

/** Tells the program about problems that do not fail a call. */
export class Warnings {
  private readonly onWarning: (message: string) => void;
  private readonly onForeignKey: (message: string) => void;
  private readonly mistakes = new Set<string>();

  constructor(onWarning: (message: string) => void = () => {}, onForeign = onWarning) {
    this.onWarning = onWarning;
    this.onForeignKey = onForeign;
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

  /** Reports a mistake of the program only once, because the call may be in a loop. */
  once(message: string): void {
    if (this.addMistake(message)) this.onWarning(message);
  }

  /** Reports once that a key blocks a lock or an election, although neither has written that key. */
  foreignKey(message: string): void {
    if (this.addMistake(message)) this.onForeignKey(message);
  }

  /** Returns false if the mistake is known, or if there are too many. */
  private addMistake(message: string): boolean {
    if (this.mistakes.has(message) || this.mistakes.size >= mistakesMax) return false;
    this.mistakes.add(message);
    return true;
  }

  /**
   * Reports unknown options, wrong values, and a callback in the place of the options.
   * @throws InvalidRequestError if the call cannot work
   */
  checkOptions(call: string, options: unknown, known: KnownOptions): void {
    if (options === undefined) return;
    requireOptions(call, options);
    if (typeof options !== 'object') {
      this.once(`${call} ignores a ${typeof options} in the place of its options`);
      return;
    }
    for (const name in options) {
      const value = (options as Record<string, unknown>)[name];
      if (value === undefined) continue;
      const type = Object.hasOwn(known, name) ? known[name] : undefined;
      if (type === undefined) this.once(`${call} ignores the option ${name}; it has ${Object.keys(known).join(', ')}`);
      else if (name === 'signal') requireSignal(call, value);
      else if (!type.accepts(value)) this.once(`the option ${name} of ${call} should be ${type.expected}`);
    }
  }

  /** Also reports the options of a put that do not have their apparent effect. @throws InvalidRequestError */
  checkPut(
    call: string,
    options: Partial<Record<'ifRevision' | 'ttlSeconds' | 'lease', unknown>>,
    known: KnownOptions,
  ): void {
    this.checkOptions(call, options, known);
    if (options.ifRevision === undefined && Object.hasOwn(options, 'ifRevision'))
      this.once(`${call} writes unconditionally if ifRevision is undefined; pass 0 for a missing key, or use update`);
    if (options.ttlSeconds !== undefined && options.lease !== undefined)
      this.once(`${call} ignores the option lease beside ttlSeconds`);
  }

  /** For calls that do harm if the end of their range is missing by accident. */
  checkEnd(call: string, selector: KeySelector): void {
    if (typeof selector !== 'object' || selector === null || 'prefix' in selector) return;
    if ('to' in selector && selector.to === undefined)
      this.once(`${call} covers all keys after from, because to is undefined; omit to if that is intended`);
  }

  checkSelector(selector: KeySelector): void {
    if (typeof selector !== 'object' || selector === null || isKey(selector)) return;
    this.checkOptions('the selector', selector, 'prefix' in selector ? knownOptions.prefix : knownOptions.interval);
  }
}
