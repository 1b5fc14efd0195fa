import type { TestContext } from 'node:test';
import type { ClientParts } from '../client-parts.ts';
import type { Client } from '../index.ts';

/** Counts the unary calls of a client: all of them, or those of one method. */
export function recordRequests(t: TestContext, client: Client) {
  const { mock } = t.mock.method((client as unknown as { parts: ClientParts }).parts.caller, 'send');
  return {
    count: (method?: { readonly path: string }) =>
      mock.calls.filter(({ arguments: [path] }) => method === undefined || path === method.path).length,
  };
}
