import { shownName } from '@quorate/text-formats';
import type { ClusterView } from '../cluster-view.ts';
import type { CommandWriter } from '../command-writer.ts';
import { groupsOf, type Skipped } from '../finding.ts';
import type { Failure, Observations } from '../observations.ts';
import { isFailure } from '../observations.ts';

/** The input of every check. */
export interface Context {
  readonly observations: Observations;
  readonly view: ClusterView;
  readonly command: CommandWriter;
}

/** Reports that a check has left out some members, once for each reason. */
export function skippedFor(
  { view }: Context,
  check: Skipped['check'],
  failures: readonly (readonly [bigint, Failure])[],
): Skipped[] {
  return groupsOf(failures, ([, { problem }]) => problem).map((group) => {
    const names = group.length === view.responders.length ? '' : `${view.namesOf(group.map(([id]) => id))}: `;
    return { check, reason: `${names}${group[0][1].problem}` };
  });
}

export const shownPath = ({ path }: { readonly path: string }): string => shownName(path);

/** Returns the members for which a part of the reading has failed. */
export function failuresOf({ responders }: ClusterView, part: 'status' | 'metrics'): [bigint, Failure][] {
  return responders.flatMap(({ now: { id, [part]: result } }) => (isFailure(result) ? [[id, result]] : []));
}
