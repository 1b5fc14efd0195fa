import { ADDRCONFIG, type SrvRecord } from 'node:dns';
import { setMaxListeners } from 'node:events';
import { isIP, type LookupFunction } from 'node:net';
import { networkInterfaces } from 'node:os';
import { domainToASCII } from 'node:url';
import { withTimeout } from '@quorate/base';
import { nodeClock } from '../shared-clocks.ts';
import { query, resolveAddresses, search } from './dns-query.ts';
import { reverseName } from './hosts-file.ts';
import { systemLookup } from './system-lookup.ts';
import { type NameSettings, systemSettings } from './system-settings.ts';

/** A source that responds within this time does not hang. */
const promptMs = 500;

/**
 * Resolves names without a thread, so that a name that hangs delays nothing else. It uses `dns.lookup` only for the
 * sources that the system's library alone can ask. See docs/spec/names.md.
 *
 * A lookup keeps the process alive, so the owner of a resolver calls `cancel` when it stops.
 */
export class NameResolver {
  private readonly settings: NameSettings;
  /** Callers share a lookup. So the next attempt to connect gets a result that comes too late for the first attempt. */
  private readonly pending = new Map<string, { readonly result: Promise<unknown>; readonly stop: AbortController }>();

  constructor(settings = systemSettings) {
    this.settings = settings;
  }

  /** Returns the IP addresses of a host. Rejects with the errors of `dns.lookup`. */
  async forward(host: string): Promise<readonly string[]> {
    if (host === '') return [];
    // A query would end at this character, which the name in a certificate may contain.
    if (host.includes('\0')) throw lookupError('ENOTFOUND', host);
    // The conversion handles international names, and spellings of addresses such as `127.1`.
    const name = (/^[\da-fx.]+$|[^ -~]/i.test(host) && domainToASCII(host)) || host;
    if (isIP(name) !== 0) return [name];
    return this.share(`addresses ${name}`, (signal) => this.findAddresses(name, signal));
  }

  /** Returns one IP address of a host. It prefers those that the caller expects, and then IPv4, as etcd does. */
  async resolve(host: string, expected: readonly string[] = []): Promise<string> {
    const all = await this.forward(host);
    const matching = all.filter((address) => expected.includes(address));
    const addresses = matching.length > 0 ? matching : all;
    return addresses.find((address) => isIP(address) === 4) ?? addresses[0] ?? host;
  }

  /** Returns the names of an IP address in the hosts file, or those in DNS if the file has none. */
  async reverse(address: string): Promise<readonly string[]> {
    const listed = this.settings.hosts().namesOf(address);
    if (listed.length > 0) return listed;
    const name = reverseName(address);
    const find = (signal: AbortSignal) => query(this.settings.resolvConf(), signal, (dns) => dns.resolvePtr(name));
    return (await this.share(`names ${name}`, find)) ?? [];
  }

  /** Returns the SRV records of a name, or an empty list if the name has none. */
  services(name: string): Promise<readonly SrvRecord[]> {
    const conf = this.settings.resolvConf();
    return this.share(`services ${name}`, (signal) =>
      search(conf, name, (candidate) => query(conf, signal, (dns) => dns.resolveSrv(candidate))),
    );
  }

  /** The option `lookup` of a socket. */
  readonly lookup: LookupFunction = (host, { all, hints = 0 }, callback) => {
    this.forward(host).then(
      (addresses) => {
        const usable = hints & ADDRCONFIG ? usableAddresses(addresses) : addresses;
        const found = usable.map((address) => ({ address, family: isIP(address) }));
        if (all) callback(null, found);
        else callback(null, found[0]?.address ?? '', found[0]?.family);
      },
      (error) => callback(error, []),
    );
  };

  /** Lets all pending lookups fail. The resolver remains usable. */
  cancel(): void {
    for (const { stop } of this.pending.values()) stop.abort(new Error('the lookup was cancelled'));
    this.pending.clear();
  }

  private share<Result>(key: string, find: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const known = this.pending.get(key);
    if (known !== undefined) return known.result as Promise<Result>;
    const stop = new AbortController();
    setMaxListeners(0, stop.signal);
    const result = find(stop.signal).finally(() => {
      if (!stop.signal.aborted) this.pending.delete(key);
      stop.abort();
    });
    this.pending.set(key, { result, stop });
    return result;
  }

  private async findAddresses(name: string, signal: AbortSignal): Promise<readonly string[]> {
    const startMs = nodeClock.nowMs();
    let failure: Error | undefined;
    let isDnsHanging = false;
    let needsSystem = false;
    for (const source of this.settings.sourcesOf(name)) {
      // Such a source knows the name, even if the library first waits for a silent name server.
      if (source === 'local') return systemLookup(name, signal);
      if (source === 'other') {
        needsSystem = true;
        continue;
      }
      const found =
        source === 'files'
          ? this.settings.hosts().addressesOf(name)
          : await this.searchAddresses(name, signal).catch((cause: unknown) => {
              failure = lookupError('EAI_AGAIN', name, cause);
              isDnsHanging = nodeClock.nowMs() - startMs > promptMs;
              return [];
            });
      if (found.length === 0) continue;
      if (!needsSystem || isDnsHanging) return found;
      // An earlier source may have other addresses for this name.
      const preferred = systemLookup(name, signal).catch(() => found);
      return withTimeout(nodeClock, promptMs, preferred, () => found);
    }
    // The system's library would send the same queries, and hang in a thread.
    if (needsSystem && !isDnsHanging) return systemLookup(name, signal);
    throw failure ?? lookupError('ENOTFOUND', name);
  }

  private searchAddresses(name: string, signal: AbortSignal): Promise<string[]> {
    const conf = this.settings.resolvConf();
    return search(conf, name, (candidate) => query(conf, signal, (dns) => resolveAddresses(dns, candidate)));
  }
}

/** The resolver of the tools, which cancel it at their end, and of steps that wait for their lookups. */
export const sharedResolver = new NameResolver();

function lookupError(code: 'ENOTFOUND' | 'EAI_AGAIN', hostname: string, cause?: unknown): Error {
  const error = new Error(`getaddrinfo ${code} ${hostname}`, cause === undefined ? {} : { cause });
  return Object.assign(error, { code, syscall: 'getaddrinfo', hostname });
}

/** Omits the addresses of a family that the machine has only on its loopback interface, if other addresses remain. */
function usableAddresses(addresses: readonly string[]): readonly string[] {
  if (new Set(addresses.map(isIP)).size < 2) return addresses;
  try {
    const own = Object.values(networkInterfaces()).flatMap((list) => list?.filter(({ internal }) => !internal) ?? []);
    const usable = addresses.filter((address) => own.some(({ family }) => family === `IPv${isIP(address)}`));
    return usable.length > 0 ? usable : addresses;
  } catch {
    // A sandbox may hide the interfaces.
    return addresses;
  }
}
