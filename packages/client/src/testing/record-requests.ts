import type { TestContext } from 'node:test';
import { Deferred } from '@quorate/base';
import type { ClientParts } from '../client-parts.ts';
import { Caller } from '../connection/caller.ts';
import type { Client } from '../index.ts';

/** Counts and delays the unary calls of a client. */
export function recordRequests(t: TestContext, client: Client) {
  const { caller } = (client as unknown as { parts: ClientParts }).parts;
  const { mock } = t.mock.method(caller, 'send');
  return {
    count: (method?: { readonly path: string }) =>
      mock.calls.filter(({ arguments: [path] }) => method === undefined || path === method.path).length,
    /** Holds back the request or the response of the next call until `resume`. */
    holdNext: (part: 'request' | 'response') => {
      const [reached, resumed] = [new Deferred(), new Deferred()];
      const hold = () => {
        reached.resolve();
        return resumed.promise;
      };
      mock.mockImplementationOnce(async (...args) => {
        if (part === 'request') await hold();
        const response = await Caller.prototype.send.apply(caller, args);
        if (part === 'response') await hold();
        return response;
      });
      return { reached: reached.promise, resume: () => resumed.resolve() };
    },
  };
}
