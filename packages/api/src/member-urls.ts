import { encodeUtf8 } from './utf8.ts';

/** Sorts the URLs in byte order, like Go. */
export function sortedUrls(urls: readonly string[]): string[] {
  return [...urls].sort(compareUtf8);
}

function compareUtf8(a: string, b: string): number {
  const left = encodeUtf8(a);
  const right = encodeUtf8(b);
  const at = left.findIndex((byte, i) => byte !== right[i]);
  return at < 0 ? left.length - right.length : (left[at] as number) - (right[at] ?? -1);
}

/**
 * Checks the peer URLs of a MemberAdd request like etcd. There must be at least one URL. `http` and `https` URLs need a
 * host and a port and must not have a path. `unix` and `unixs` URLs are valid too.
 * @returns the trimmed and sorted URLs, or undefined when a URL is invalid
 */
export function checkPeerUrls(urls: readonly string[]): string[] | undefined {
  const checked: string[] = [];
  for (const url of urls) {
    const match = /^([A-Za-z][A-Za-z0-9+.-]*):\/\/([^/?#\s]*)([^\s]*)$/.exec(url.trim());
    if (match === null) return undefined;
    const [, scheme, host, rest] = match as unknown as [string, string, string, string];
    const name = scheme.toLowerCase();
    if (name === 'http' || name === 'https') {
      if (rest.startsWith('/') || !isHostAndPort(host)) return undefined;
    } else if (name !== 'unix' && name !== 'unixs') return undefined;
    checked.push(`${name}://${host}${rest}`);
  }
  return checked.length === 0 ? undefined : sortedUrls(checked);
}

function isHostAndPort(host: string): boolean {
  return /^(?:[^:[\]]*|\[[^[\]]*\]):[0-9]*$/.test(host.slice(host.lastIndexOf('@') + 1));
}
