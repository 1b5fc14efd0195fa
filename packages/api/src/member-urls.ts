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

/** A character of a host that Go's parser accepts. Only characters outside of ASCII and `%` itself may be escaped. */
const hostCharacter = String.raw`(?:[\w\-.~!$&'()*+,;=<>"\u00a1-\u{10ffff}]|%(?:25|[89a-f][\da-f]))`;
const userInfo = String.raw`(?:(?:[\w\-.~!$&'()*+,;=:@]|%[\da-f]{2})*@)?`;
const ipv6Address = String.raw`\[([\da-f:.]+)(?:%25[\w\-.~]+)?\]`;
const authorityFormat = new RegExp(String.raw`^${userInfo}(?:${ipv6Address}|${hostCharacter}*)(:\d*)?$`, 'iu');
/** Only a query may have a `%` that is not an escape. */
const restFormat = /^(?:[^?#%]|%[\da-f]{2})*(?:\?[^#]*)?(?:#(?:[^%]|%[\da-f]{2})*)?$/i;
/** A longer URL cannot be a host with a port, or the path of a socket. */
const urlLengthMax = 4_096;

/**
 * Checks the peer URLs of a MemberAdd request like etcd, which stops when it applies an entry with other URLs. There
 * must be at least one URL. `http` and `https` URLs need a host and a port and must not have a path. `unix` and `unixs`
 * URLs are valid too.
 * @param socketsNeedPort whether `unix` and `unixs` URLs must have the same form as the others, as in old releases
 * @returns the trimmed and sorted URLs, or undefined when a URL is invalid
 */
export function checkPeerUrls(urls: readonly string[], socketsNeedPort = false): string[] | undefined {
  const checked: string[] = [];
  for (const url of urls) {
    if (url.length > urlLengthMax) return undefined;
    const match = /^[ \t\r\n]*(https?|unixs?):\/\/([^/?#\s]*)([^\s\p{Cc}]*)[ \t\r\n]*$/iu.exec(url);
    const [, scheme = '', authority = '', rest = ''] = match ?? [];
    const [host, address, port] = authorityFormat.exec(authority) ?? [];
    if (match === null || host === undefined || !restFormat.test(rest)) return undefined;
    if (address !== undefined && !isIpv6Address(address)) return undefined;
    const name = scheme.toLowerCase();
    if ((socketsNeedPort || name.startsWith('http')) && (port === undefined || rest.startsWith('/'))) return undefined;
    checked.push(`${name}://${authority}${rest}`);
  }
  return checked.length === 0 ? undefined : sortedUrls(checked);
}

function isIpv6Address(address: string): boolean {
  const { URL } = globalThis as unknown as { URL: { canParse(url: string): boolean } };
  return URL.canParse(`http://[${address}]`);
}
