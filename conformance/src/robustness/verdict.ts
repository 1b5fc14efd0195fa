import { readOutcome } from '../upstream/outcome.ts';

export type Verdict =
  | { readonly kind: 'validated'; readonly fault: string; readonly requests: number }
  /** The history is valid, but it has fewer requests per second than etcd's tests demand. */
  | { readonly kind: 'slow'; readonly reason: string }
  /** The history is valid, but the fault has not taken effect. */
  | { readonly kind: 'no-fault'; readonly reason: string }
  | { readonly kind: 'failed'; readonly reason: string };

/** A scenario can pass without the last two validations, when it finds no requests in the members' logs. */
const validations = ['Linearization success', 'Watch validation success', 'Serializable validation success'];

/** Matches the errors of a scenario. These two files print nothing else. */
const errorLine = /^\s*(?:(?:main_test|traffic)\.go:\d+:|Error Trace:|panic:).*/gm;

/** Matches a log line of a member, which begins with the path of its program. */
const memberLine = /^\/[^\n]*\n/gm;

/** These errors follow each other when a fault does not end in time. */
const faultTimeout = [
  'failed triggering failpoint, err: context deadline exceeded',
  'Traffic finished before failure was injected',
  "client didn't collect all events, max revision not set",
  'context canceled',
];

/**
 * Tells whether the fault timed out because the blocked member kept up with a working cluster. The test blocks only the
 * member's responses, for the 5 s until it uses another connection. The member falls behind only if the leader sends
 * its window of 512 messages and then 200 more revisions in that time.
 */
function hasKeptUp(errors: readonly string[], output: string): boolean {
  const samples = [...output.matchAll(/clusterRevision: (\d+), blackholedMemberRevision: (\d+)/g)];
  const [earlier, last] = [samples.at(-20), samples.at(-1)];
  if (earlier === undefined || last === undefined || Number(last[2]) <= Number(earlier[1])) return false;
  return errors.length === faultTimeout.length && faultTimeout.every((text, i) => errors[i]?.includes(text));
}

/**
 * Tells whether the test has refused the logs because etcd 3.6 writes the id 0 of a first entry, and etcd 3.7 and
 * Quorate omit it. That happens in a mixed cluster when only two members still have this entry.
 */
export function hasStumbledOverReleases(output: string): boolean {
  const [error = '', ...others] = output.match(errorLine) ?? [];
  const changes = output.match(/^\s+[-+]\s\t.*/gm) ?? [];
  const isOnlyId = changes.length === 1 && changes[0].endsWith('\t"\\b\\x00",');
  return others.length === 0 && error.includes('mismatching entries on raft index 1,') && isOnlyId;
}

/** Judges one run of a scenario by the output of `go test -v`. */
export function readVerdict(scenario: string, output: string, exit: number | string): Verdict {
  const outcome = readOutcome(scenario, output.replace(memberLine, ''), exit);
  const results = [...outcome.results.values()];
  if (results.includes('skipped')) return { kind: 'failed', reason: `the scenario skips itself\n${outcome.output}` };
  const missing = validations.find((line) => !output.includes(line));
  if (results.includes('failed')) {
    const [error = '', ...others] = output.match(errorLine) ?? [];
    const lacksRate = others.length === 0 && /Requiring minimal \S+ qps/.test(error);
    if (missing === undefined && (lacksRate || hasKeptUp([error, ...others], output)))
      return { kind: lacksRate ? 'slow' : 'no-fault', reason: error.trim() };
    return { kind: 'failed', reason: outcome.output };
  }
  if (missing !== undefined) return { kind: 'failed', reason: `the output lacks "${missing}"` };
  const fault = /Finished triggering failpoint\s+\{"failpoint": "([^"]+)"/.exec(output)?.[1];
  const requests = /Reporting complete traffic\s+\{"successes": (\d+)/.exec(output)?.[1];
  if (fault === undefined || requests === undefined)
    return { kind: 'failed', reason: 'the scenario reports no fault or no traffic' };
  return { kind: 'validated', fault, requests: Number(requests) };
}
