import { Resolver } from 'node:dns/promises';
import { withTimeout } from '@quorate/base';
import { nodeClock } from '../shared-clocks.ts';
import { type ResolvConf, searchOrder } from './resolv-conf.ts';

/** `dns.Resolver` waits at most this long for one packet, whatever its timeout is. */
const tryMsMax = 5_000;
/** After the response for IPv4, a lookup waits this long for IPv6. Some firewalls drop these queries. */
const ipv6WaitMs = 500;

/**
 * Asks one server after the other until a server responds. Resolves to no records if the name has none of this type,
 * and to undefined if the name does not exist.
 */
export async function query<Found>(
  { servers, timeoutMs, attempts }: ResolvConf,
  signal: AbortSignal,
  send: (resolver: Resolver) => Promise<Found[]>,
): Promise<Found[] | undefined> {
  let failure: unknown;
  for (let attempt = 0; attempt < attempts; attempt++) {
    for (const server of servers.length > 0 ? servers : [undefined]) {
      signal.throwIfAborted();
      // A resolver can only cancel all its queries, so each query has its own.
      const resolver = new Resolver({ timeout: tryMsMax, tries: Math.ceil(timeoutMs / tryMsMax) });
      if (server !== undefined) resolver.setServers([server]);
      const cancel = () => resolver.cancel();
      // Without a server, the resolver goes through the servers of the system, and needs time for each.
      const timer = server === undefined ? undefined : nodeClock.setTimer(timeoutMs, cancel);
      signal.addEventListener('abort', cancel);
      try {
        return await send(resolver);
      } catch (error) {
        const { code } = error as NodeJS.ErrnoException;
        if (code === 'ENODATA') return [];
        if (code === 'ENOTFOUND' || code === 'EBADNAME') return undefined;
        failure = code === 'ECANCELLED' ? new Error('i/o timeout') : error;
      } finally {
        timer?.cancel();
        signal.removeEventListener('abort', cancel);
      }
    }
  }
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

/** Returns the addresses of an absolute name. The caller aborts the signal to end a query that is no longer needed. */
export async function queryAddresses(conf: ResolvConf, signal: AbortSignal, name: string): Promise<string[]> {
  const ipv4 = query(conf, signal, (resolver) => resolver.resolve4(name));
  const ipv6 = query(conf, signal, (resolver) => resolver.resolve6(name));
  const optionalIpv6 = ipv6.catch(() => undefined);
  const first = await ipv4.catch(() => []);
  if (first === undefined || first.length > 0) {
    const second = await withTimeout(nodeClock, ipv6WaitMs, optionalIpv6, () => undefined);
    return [...(first ?? []), ...(second ?? [])];
  }
  const second = (await ipv6) ?? [];
  // Without any address, a failure of the first query is the result.
  return second.length > 0 ? second : ((await ipv4) ?? []);
}
