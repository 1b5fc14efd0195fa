import type { etcdserverpb } from '@quorate/api';
import type { Client } from '@quorate/client';
import type { JobClient } from '../job/contract.ts';
import type { LazyWatchResponse } from '../job/watch-responses.ts';
import type { Backup } from '../node/start-backup.ts';

/** Puts each key into a segment of its own. */
export async function putEach(client: Client, backup: Backup, ...keys: string[]): Promise<void> {
  for (const key of keys) {
    await client.put(key, '1');
    await backup.flush();
  }
}

/** Adds entries to the raft log, but no revision. */
export const lengthenLog = (client: Client) => Promise.all(Array.from({ length: 60 }, () => client.auth.status()));

/** Shows the responses of streams to a test, which drops one by returning false. */
export function observed(client: JobClient, observe: (response: Partial<LazyWatchResponse>) => unknown): JobClient {
  return {
    call: (...args) => client.call(...args),
    async *stream(method, request, options) {
      for await (const response of client.stream(method, request, options)) {
        if (observe(response as Partial<LazyWatchResponse>) !== false) yield response;
      }
    },
  };
}

/** Changes the responses to Status. */
export function withStatus(
  client: JobClient,
  change: () => Partial<etcdserverpb.StatusResponse & { instance: string }>,
): JobClient {
  return {
    async call(method, request, options) {
      const response = await client.call(method, request, options);
      return method.name === 'Status' ? { ...response, ...change() } : response;
    },
    stream: (...args) => client.stream(...args),
  };
}

/** Hides the instance id, which etcd does not have. */
export const asEtcd = (client: JobClient): JobClient => withStatus(client, () => ({ instance: '' }));

/** Makes small responses exceed the limit of a job that is behind. */
export const withLowLimit = (client: JobClient): JobClient => ({
  call: (...args) => client.call(...args),
  stream: (method, request, options) =>
    client.stream(method, request, { ...options, responseBytesMax: options?.responseBytesMax && 100_000 }),
});
