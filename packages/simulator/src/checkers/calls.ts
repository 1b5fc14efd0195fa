import { assert } from '@quorate/base';
import type { CallRecord, TimedEntry, Violation } from '../history/history.ts';
import { adminRules } from './admin-calls.ts';
import { concurrencyRules } from './concurrency-calls.ts';
import { Timeline } from './timeline.ts';

/** Maps the path of a method to the check of its calls. */
export const callChecks = new Map([...concurrencyRules, ...adminRules]);

/** Compares the results of the recorded calls with the states of the model. */
export function checkCalls(calls: readonly CallRecord[], log: readonly TimedEntry[]): Violation[] {
  if (calls.length === 0) return [];
  const timeline = new Timeline(log);
  return calls.flatMap((call) => {
    const { path, client, member, invokedMs } = call;
    const check = callChecks.get(path);
    assert(check !== undefined, `${path} has a check`);
    const problem = check(call, timeline);
    if (problem === undefined) return [];
    return { checker: 'calls', text: `${path} (${client} at ${member}, at ${invokedMs} ms) ${problem}` };
  });
}
