import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Controls } from '../../../scripts/mutations/run-mutant.ts';
import { runMutant } from '../../../scripts/mutations/run-mutant.ts';
import type { Mutation } from './mutations/edit.ts';
import type { Search } from './search-seeds.ts';

/** @param path relative to this folder */
const pathOf = (path: string) => fileURLToPath(new URL(path, import.meta.url));

/**
 * Runs the checks of a mutation: its file of unit tests, or else the seeds from `from` on. With `scenario`, the seeds
 * begin with the seed of that file.
 */
export async function checkMutation(
  mutation: Mutation,
  {
    from,
    operations,
    scenario,
    out,
  }: { from: number; operations: number; scenario?: string | undefined; out?: string | undefined },
  controls: Controls,
) {
  const { name, why, edits, test, script, isSlow: slow, hasLimits: limits } = mutation;
  if (test !== undefined) {
    const tests = [fileURLToPath(new URL(test, new URL('../../', import.meta.url)))];
    return controls.confirm(await runMutant({ edits, tests }), { tests });
  }
  const first = scenario === undefined ? from : JSON.parse(readFileSync(scenario, 'utf8')).scenario.seed;
  const all = Array.from({ length: mutation.seeds }, (_, i) => first + i);
  // The seed that has detected a mutation before usually does so again, which saves the search.
  const recorded = scenario === undefined ? all.filter((seed) => seed === mutation.detectedAt) : [];
  const requests = mutation.hasAllRequests ? 'all' : 'basic';
  const model = scenario === undefined ? mutation.model : undefined;
  const searchOf = (options: Pick<Search, 'seeds' | 'out'>) => ({
    module: pathOf('search-seeds.ts'),
    options: { model, scenario, draw: { operations, script, slow, limits, requests }, ...options },
  });
  const seeds = [...new Set([...recorded, ...all])];
  const search = searchOf({ seeds, out: out === undefined ? undefined : { folder: out, name, why } });
  const outcome = await runMutant({ edits, search });
  return controls.confirm(outcome, { search: searchOf({ seeds: [outcome.seed ?? first] }) });
}
