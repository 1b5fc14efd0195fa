import { messageOf } from '@quorate/base';
import type { NodeContext } from '../node-context.ts';
import type { Address } from '../settings.ts';
import { type Description, fetchDescription } from './description.ts';

export interface Survey {
  readonly responses: readonly (Address & { readonly description: Description })[];
  /** A sentence for each node without a description. */
  readonly problems: readonly string[];
}

/** With TLS 1.3 a client learns only from the end of the connection that the server has rejected its certificate. */
const tlsHintFor = (error: unknown): string =>
  /hang up|ECONNRESET|EPIPE/.test(messageOf(error))
    ? " (it may have rejected this node's certificate: check its dates and its authority)"
    : '';

/** Asks the other nodes among these for their clusters. */
export async function survey({ deps, settings }: NodeContext, nodes: readonly Address[]): Promise<Survey> {
  const ask = ({ id, url }: Address) =>
    fetchDescription(deps, url, settings.electionMs).then(
      (description) => ({ id, url, description }),
      (error: unknown) => `node ${id} at ${url}: ${messageOf(error)}${settings.hasTls ? tlsHintFor(error) : ''}`,
    );
  const results = await Promise.all(nodes.filter(({ id }) => id !== settings.id).map(ask));
  return {
    responses: results.filter((result) => typeof result !== 'string'),
    problems: results.filter((result) => typeof result === 'string'),
  };
}

/** Asks the nodes that have contacted this one. @returns those that know it as a member of their cluster */
export async function surveyContacts(context: NodeContext): Promise<Survey['responses']> {
  const { id, url } = context.settings;
  const { responses } = await survey(
    context,
    context.contacts.take().map((contact) => ({ id: '', url: contact })),
  );
  return responses
    .filter(({ description }) =>
      description.members.some((one) => one.id === id && one.url === url && one.stage !== 'removed'),
    )
    .map((response) => ({ ...response, id: response.description.id }));
}
