import { readOutcome } from '../upstream/outcome.ts';

export type Verdict =
  | { readonly kind: 'validated'; readonly fault: string; readonly requests: number }
  /** The history is valid, but it has fewer requests per second than etcd's tests demand. */
  | { readonly kind: 'slow'; readonly reason: string }
  | { readonly kind: 'failed'; readonly reason: string };

/** A scenario can pass without the last two validations, when it finds no requests in the members' logs. */
const validations = ['Linearization success', 'Watch validation success', 'Serializable validation success'];

/** Matches the errors of a scenario. These two files print nothing else. */
const errorLine = /^\s*(?:(?:main_test|traffic)\.go:\d+:|Error Trace:|panic:).*/gm;

/** Matches a log line of a member, which begins with the path of its program. */
const memberLine = /^\/[^\n]*\n/gm;

/** Judges one run of a scenario by the output of `go test -v`. */
export function readVerdict(scenario: string, output: string, exit: number | string): Verdict {
  const outcome = readOutcome(scenario, output.replace(memberLine, ''), exit);
  const results = [...outcome.results.values()];
  if (results.includes('skipped')) return { kind: 'failed', reason: `the scenario skips itself\n${outcome.output}` };
  const missing = validations.find((line) => !output.includes(line));
  if (results.includes('failed')) {
    const [error = '', ...others] = output.match(errorLine) ?? [];
    const isSlow = missing === undefined && others.length === 0 && /Requiring minimal \S+ qps/.test(error);
    return isSlow ? { kind: 'slow', reason: error.trim() } : { kind: 'failed', reason: outcome.output };
  }
  if (missing !== undefined) return { kind: 'failed', reason: `the output lacks "${missing}"` };
  const fault = /Finished triggering failpoint\s+\{"failpoint": "([^"]+)"/.exec(output)?.[1];
  const requests = /Reporting complete traffic\s+\{"successes": (\d+)/.exec(output)?.[1];
  if (fault === undefined || requests === undefined)
    return { kind: 'failed', reason: 'the scenario reports no fault or no traffic' };
  return { kind: 'validated', fault, requests: Number(requests) };
}
