import { isIP } from 'node:net';

/** The settings of `/etc/resolv.conf`. */
export interface ResolvConf {
  /** Is empty if the file names no server, or one that `dns.Resolver` cannot reach as the file demands. */
  readonly servers: readonly string[];
  /** The domains of the search list, without a trailing dot. */
  readonly search: readonly string[];
  /** A name with at least this many dots is tried before the search list. */
  readonly ndots: number;
  /** The time that one server has for one query. */
  readonly timeoutMs: number;
  /** The number of rounds through all servers. */
  readonly attempts: number;
}

/** The C library and Go ignore further servers. */
const serversMax = 3;
/** `dns.Resolver` would drop the responses of these servers, which come from another address. */
const loopbackOf: Readonly<Record<string, string>> = { '0.0.0.0': '127.0.0.1', '::': '::1' };

/** Parses `/etc/resolv.conf` with the defaults, the limits and the environment variables of glibc. */
export function parseResolvConf(
  text: string,
  hostname: string,
  env: Readonly<Record<string, string | undefined>>,
): ResolvConf {
  const lines = text.split('\n').map((line) => wordsOf(line.replace(/[#;].*/, '')));
  const valuesOf = (keyword: string) => lines.filter(([first]) => first === keyword).map((line) => line.slice(1));
  const options = [...valuesOf('options').flat(), ...wordsOf(env.RES_OPTIONS ?? '')];
  const option = (name: string, fallback: number, min: number, max: number): number => {
    const given = options.findLast((word) => new RegExp(`^${name}:\\d+$`).test(word));
    return Math.min(max, Math.max(min, Number(given?.split(':')[1] ?? fallback)));
  };
  const listed = lines.findLast(([first, domain]) => (first === 'search' || first === 'domain') && domain);
  const domains = env.LOCALDOMAIN === undefined ? listed?.slice(1) : wordsOf(env.LOCALDOMAIN);
  const servers = valuesOf('nameserver')
    .flatMap(([address = '']) => (isIP(address) === 0 ? [] : [loopbackOf[address] ?? address]))
    .slice(0, serversMax);
  return {
    // `dns.Resolver` has no setting for TCP, and drops the zone of an address.
    servers: options.includes('use-vc') || servers.some((one) => one.includes('%')) ? [] : servers,
    search: (domains ?? [hostname.replace(/^[^.]*\.?/, '')]).map((one) => one.replace(/\.$/, '')).filter(Boolean),
    ndots: option('ndots', 1, 0, 15),
    timeoutMs: 1_000 * option('timeout', 5, 1, 30),
    attempts: option('attempts', 2, 1, 5),
  };
}

/** Returns the names to query for a name, in their order and without a trailing dot. */
export function searchOrder(name: string, { search, ndots }: Pick<ResolvConf, 'search' | 'ndots'>): string[] {
  if (name.endsWith('.')) return [name.slice(0, -1)];
  const searched = search.map((domain) => `${name}.${domain}`);
  return name.split('.').length > ndots ? [name, ...searched] : [...searched, name];
}

export const wordsOf = (line: string): string[] => line.match(/\S+/g) ?? [];
