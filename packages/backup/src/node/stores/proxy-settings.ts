import net from 'node:net';
import { unescape as unescapeQuery } from 'node:querystring';
import { type Env, variable } from './aws-profile.ts';
import { targetError } from './store-error.ts';

export interface HttpProxy {
  /** Holds no credentials, so messages may show it. */
  readonly url: URL;
  /** Authorizes a request at the proxy. */
  readonly headers: Readonly<Record<string, string>>;
}

/** Returns the proxy for a server. As in etcd, requests to this machine use none. */
export function proxyFor(server: URL, env: Env): HttpProxy | undefined {
  const name = server.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const text = variable(env, name, name.toLowerCase());
  if (text === undefined || isLoopback(server)) return undefined;
  const exceptions = variable(env, 'NO_PROXY', 'no_proxy')?.toLowerCase() ?? '';
  if (exceptions.split(/[\s,]+/).some((exception) => matches(exception, server))) return undefined;
  const href = text.includes('://') ? text : `http://${text}`;
  if (!/^https?:/i.test(href) || !URL.canParse(href)) {
    throw targetError(`${name} is not a URL that starts with http:// or https://`);
  }
  const { origin, username, password } = new URL(href);
  const login = Buffer.from(unescapeQuery(`${username}:${password}`)).toString('base64');
  return {
    url: new URL(origin),
    headers: username + password === '' ? {} : { 'proxy-authorization': `Basic ${login}` },
  };
}

function isLoopback(url: URL): boolean {
  return /^(localhost|127(\.\d+){3}|::1)$/.test(hostOf(url));
}

/** Returns the name or the address, without the brackets of IPv6. */
export function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[(.*)\]$/, '$1');
}

export function portOf({ port, protocol }: URL): number {
  return Number(port || (protocol === 'https:' ? 443 : 80));
}

/** An exception is `*`, a domain, an address or a range of addresses. A domain or an address may have a port. */
function matches(exception: string, server: URL): boolean {
  if (exception === '*') return true;
  const [, pattern = exception, port] = /^(\[.*\]|[^:]*):(\d+)$/.exec(exception) ?? [];
  if (port !== undefined && Number(port) !== portOf(server)) return false;
  const host = hostOf(server);
  if (net.isIP(host) !== 0) return isInRange(host, pattern.replace(/[[\]]/g, ''));
  const domain = pattern.replace(/^\*?\./, '');
  return domain !== '' && `.${host}`.endsWith(`.${domain}`);
}

function isInRange(address: string, range: string): boolean {
  const [family, bitsMax] = net.isIPv6(address) ? (['ipv6', 128] as const) : (['ipv4', 32] as const);
  const [, network = '', bits = bitsMax] = /^([^/]*)(?:\/(\d+))?$/.exec(range) ?? [];
  if (net.isIP(network) !== net.isIP(address) || Number(bits) > bitsMax) return false;
  const list = new net.BlockList();
  list.addSubnet(network, Number(bits), family);
  return list.check(address, family);
}
