import type { TestContext } from 'node:test';
import { Deferred } from '@quorate/base';
import { Caller } from '../connection/caller.ts';
import type { Client } from '../index.ts';

/** Counts and delays the unary calls of a client. */
export function recordRequests(t: TestContext, client: Client) {
  // biome-ignore lint/complexity/useLiteralKeys: the compiler checks this access to a private member.
  const { caller } = client['parts'];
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
