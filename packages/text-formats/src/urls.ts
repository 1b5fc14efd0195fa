import { isIP, SocketAddress } from 'node:net';
import { CodedError, unmapped } from '@quorate/base';

/** An address in the form of etcd's flags. */
export interface MemberUrl {
  readonly scheme: 'http' | 'https' | 'unix' | 'unixs';
  /** The host name or the IP address without brackets; the socket path for a unix scheme. */
  readonly host: string;
  /** The port; 0 for a unix scheme. */
  readonly port: number;
  /** The URL in the form in which it is printed and stored. */
  readonly href: string;
}

export function isSecure({ scheme }: Pick<MemberUrl, 'scheme'>): boolean {
  return scheme === 'https' || scheme === 'unixs';
}

function fail(message: string): never {
  throw new CodedError('config/url', message);
}

/**
 * Parses one URL.
 * @throws CodedError config/url with etcd's text
 */
export function parseMemberUrl(text: string): MemberUrl {
  const trimmed = text.trim();
  const { scheme, rest } = splitScheme(trimmed);
  if (scheme === 'unix' || scheme === 'unixs') return { scheme, host: rest.replace('//', ''), port: 0, href: trimmed };
  // As in etcd, the check of host and port comes before the check of the scheme.
  const { authority, path } = splitPath(rest);
  const { host, port } = splitHost(trimmed, authority.slice(authority.lastIndexOf('@') + 1));
  if (scheme !== 'http' && scheme !== 'https') fail(`URL scheme must be http, https, unix, or unixs: ${trimmed}`);
  if (port === undefined || (host.includes(':') && !host.startsWith('['))) {
    fail(`URL address does not have the form "host:port": ${trimmed}`);
  }
  if (path !== '') fail(`URL must not contain a path: ${trimmed}`);
  return {
    scheme,
    host: host.replace(/^\[|\]$/g, ''),
    port: Number(port),
    href: `${scheme}://${host}:${port === '' ? '' : Number(port)}`,
  };
}

/** Returns the scheme in lower case, which is empty if the text has none, and the rest. */
function splitScheme(text: string): { readonly scheme: string; readonly rest: string } {
  if (text.startsWith(':')) fail(`parse ${JSON.stringify(text)}: missing protocol scheme`);
  const match = /^([a-z][a-z\d+.-]*):(.*)$/is.exec(text);
  if (match) return { scheme: (match[1] as string).toLowerCase(), rest: match[2] as string };
  if (/^[^/?#]*:/.test(text)) {
    fail(`parse ${JSON.stringify(text)}: first path segment in URL cannot contain colon`);
  }
  return { scheme: '', rest: text };
}

function splitPath(rest: string): { readonly authority: string; readonly path: string } {
  const match = /^\/\/([^/?#]*)([^?#]*)/.exec(rest);
  return match ? { authority: match[1] as string, path: match[2] as string } : { authority: '', path: '' };
}

/**
 * Splits an authority into the host (an IPv6 address with its brackets) and the port, which is undefined without a
 * colon.
 */
function splitHost(url: string, authority: string): { readonly host: string; readonly port: string | undefined } {
  const failWith = (reason: string) => fail(`parse ${JSON.stringify(url)}: ${reason}`);
  const end = authority.startsWith('[') ? authority.indexOf(']') + 1 : authority.lastIndexOf(':');
  if (authority.startsWith('[') && end === 0) failWith("missing ']' in host");
  const host = end < 0 ? authority : authority.slice(0, end);
  const tail = end < 0 ? '' : authority.slice(end);
  if (!/^(?::\d*)?$/.test(tail)) failWith(`invalid port ${JSON.stringify(tail)} after host`);
  const badEscape = /%(?![\da-f]{2}).{0,2}/i.exec(host);
  if (badEscape) failWith(`invalid URL escape ${JSON.stringify(badEscape[0])}`);
  const invalidCharacter = /[\s<>"\\^`{|}]/.exec(host);
  if (invalidCharacter) failWith(`invalid character ${JSON.stringify(invalidCharacter[0])} in host name`);
  return { host, port: tail === '' ? undefined : tail.slice(1) };
}

/**
 * Parses a comma-separated list of URLs. As in etcd, the result is sorted and has no duplicates. An empty text gives an
 * empty list.
 * @throws CodedError config/url
 */
export function parseMemberUrls(text: string): MemberUrl[] {
  if (text === '') return [];
  const urls = text.split(',').map(parseMemberUrl);
  urls.sort((a, b) => (a.href < b.href ? -1 : a.href > b.href ? 1 : 0));
  return urls.filter((url, i) => url.href !== urls[i - 1]?.href || isAnyPort(url));
}

/** Port 0 stands for another free port each time, so two such URLs are no duplicates. */
function isAnyPort({ scheme, port }: MemberUrl): boolean {
  return port === 0 && !scheme.startsWith('unix');
}

/** Returns true if a server can listen on the URL: it has an IP address, `localhost` or a socket path. */
export function isBindable(url: MemberUrl): boolean {
  if (url.scheme === 'unix' || url.scheme === 'unixs') return true;
  return url.host === 'localhost' || (isIP(url.host) !== 0 && !url.host.includes('%'));
}

/**
 * Returns one spelling for each IP address: `::1` for `0:0:0:0:0:0:0:1`, and `127.0.0.1` for `::ffff:127.0.0.1`. Other
 * texts stay as they are. Use the result only for comparison, because member ids are hashes of the URLs as the user has
 * written them.
 */
export function canonicalAddress(host: string): string {
  if (isIP(host) !== 6) return host;
  return unmapped(new SocketAddress({ address: host, family: 'ipv6' }).address);
}
