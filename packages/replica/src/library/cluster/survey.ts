import type { NodeContext } from '../node-context.ts';
import { messageOf } from '../replica-error.ts';
import type { Address } from '../state/membership.ts';
import { type Description, fetchDescription } from './description.ts';

export interface Survey {
  readonly responses: readonly (Address & { readonly description: Description })[];
  /** A sentence for each node without a description. */
  readonly problems: readonly string[];
}

/** Asks the other nodes among these for their clusters. */
export async function survey({ deps, settings }: NodeContext, nodes: readonly Address[]): Promise<Survey> {
  const ask = ({ id, url }: Address) =>
    fetchDescription(deps, url, settings.electionMs).then(
      (description) => ({ id, url, description }),
      (error: unknown) => `node ${id} at ${url}: ${messageOf(error)}`,
    );
  const results = await Promise.all(nodes.filter(({ id }) => id !== settings.id).map(ask));
  return {
    responses: results.filter((result) => typeof result !== 'string'),
    problems: results.filter((result) => typeof result === 'string'),
  };
}
