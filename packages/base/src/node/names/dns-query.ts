import { Resolver } from 'node:dns/promises';
import { withTimeout } from '@quorate/base';
import { nodeClock } from '../shared-clocks.ts';
import { type ResolvConf, searchOrder } from './resolv-conf.ts';

/** `dns.Resolver` waits at most this long for one packet, whatever its timeout is. */
const tryMsMax = 5_000;
/** After the response for IPv4, a lookup waits this long for IPv6. Some firewalls drop these queries. */
const ipv6WaitMs = 500;
/** After a response without records, each further server gets this time. */
const secondOpinionMs = 500;

/**
 * Asks one server after the other until a server responds. Resolves to no records if the name has none of this type,
 * and to undefined if the name does not exist.
 *
 * A server that only refers to other servers responds without records too, and `dns.Resolver` hides the difference. So
 * such a response is final only if no further server has records.
 */
export async function query<Found>(
  { servers, timeoutMs, attempts }: ResolvConf,
  signal: AbortSignal,
  send: (resolver: Resolver) => Promise<Found[]>,
): Promise<Found[] | undefined> {
  let failure: unknown;
  let isEmpty = false;
  for (let attempt = 0; attempt < attempts && !isEmpty; attempt++) {
    for (const server of servers.length > 0 ? servers : [undefined]) {
      signal.throwIfAborted();
      // A resolver can only cancel all its queries, so each query has its own.
      const resolver = new Resolver({ timeout: tryMsMax, tries: Math.ceil(timeoutMs / tryMsMax) });
      if (server !== undefined) resolver.setServers([server]);
      const cancel = () => resolver.cancel();
      // Without a server, the resolver goes through the servers of the system, and needs time for each.
      const timer =
        server === undefined ? undefined : nodeClock.setTimer(isEmpty ? secondOpinionMs : timeoutMs, cancel);
      signal.addEventListener('abort', cancel);
      try {
        return await send(resolver);
      } catch (error) {
        const { code } = error as NodeJS.ErrnoException;
        isEmpty ||= code === 'ENODATA';
        if (code === 'ENOTFOUND' || code === 'EBADNAME') return undefined;
        failure = code === 'ECANCELLED' ? new Error('i/o timeout') : error;
      } finally {
        timer?.cancel();
        cancel();
        signal.removeEventListener('abort', cancel);
      }
    }
  }
  if (isEmpty) return [];
  throw failure;
}

/**
 * Returns the records of the first name in the search order that has any. Rejects if no name has records and a query
 * has failed.
 */
export async function search<Found>(
  conf: ResolvConf,
  name: string,
  find: (candidate: string) => Promise<Found[] | undefined>,
): Promise<Found[]> {
  let failure: unknown;
  for (const candidate of searchOrder(name, conf)) {
    try {
      const found = await find(candidate);
      if (found !== undefined && found.length > 0) return found;
    } catch (error) {
      failure ??= error;
    }
  }
  if (failure !== undefined) throw failure;
  return [];
}

/** Asks one server for the addresses of an absolute name. Rejects as a single query does. */
export async function resolveAddresses(resolver: Resolver, name: string): Promise<string[]> {
  const [ipv4, ipv6] = [resolver.resolve4(name), resolver.resolve6(name)];
  const optionalIpv6 = ipv6.catch(() => []);
  const first = await ipv4.catch(({ code }: NodeJS.ErrnoException) => (code === 'ENOTFOUND' ? undefined : []));
  const isDecided = first === undefined || first.length > 0;
  const second = await (isDecided ? withTimeout(nodeClock, ipv6WaitMs, optionalIpv6, () => []) : optionalIpv6);
  if (second.length > 0) return [...(first ?? []), ...second];
  // If the name only lacks IPv4 addresses, a failure of the second query is the result.
  return ipv4.catch((error: NodeJS.ErrnoException) => (error.code === 'ENODATA' ? ipv6 : Promise.reject(error)));
}
