// The process that runs mutated code, the mutant, reports to its parent with lines of JSON on a pipe of its own.
import { writeSync } from 'node:fs';

/**
 * The result of a run. Only `detected` counts as a detection.
 *
 * - `detected`: a checker, an assertion of the product or a test has failed, or the code loops forever.
 * - `passed`: the mutated code has run, and nothing has failed.
 * - `invalid`: the mutation does not match the source, does not load, or throws in its own text.
 * - `inconclusive`: the run has ended for another reason, such as a crash, a kill or a timeout.
 */
export type Verdict =
  | { kind: 'detected'; checker: string; text: string }
  | { kind: 'passed' }
  | { kind: 'invalid' | 'inconclusive'; text: string; throws?: true };

/**
 * `loaded` names the file of an edit whose module has been evaluated. `seed` announces the run of a seed, and
 * `progress` the start of a test.
 */
export type Report = Verdict | { kind: 'loaded'; file: string } | { kind: 'seed'; seed: number } | { kind: 'progress' };

/** Writes synchronously, because the mutated code may never return to the event loop. */
export function report(message: Report) {
  writeSync(3, `${JSON.stringify(message)}\n`);
}

/** The mutant counts its seeds and tests here, and the thread of its watchdog reads the count. */
export const progress = new Int32Array(new SharedArrayBuffer(4));

export function reportProgress(message: Report) {
  Atomics.add(progress, 0, 1);
  report(message);
}

/** Returns the verdict on an error that no checker has caught. Only an assertion of the product is a detection. */
export function verdictOfError(error: unknown): Verdict {
  const [text = ''] = String(error).split('\n');
  return /^InvariantError\b/.test(text)
    ? { kind: 'detected', checker: 'assertion', text }
    : { kind: 'inconclusive', text: `the run has thrown ${text}` };
}
