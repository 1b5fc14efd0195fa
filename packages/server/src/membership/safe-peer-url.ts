import { isIP } from 'node:net';

/** Matches a character of a host. Only characters outside of ASCII and `%` itself may be escaped. */
const hostCharacter = String.raw`(?:[\w\-.~!$&'()*+,;=<>"\u00a1-\u{10ffff}]|%(?:25|[89a-f][\da-f]))`;
const userInfo = String.raw`(?:(?:[\w\-.~!$&'()*+,;=:@]|%[\da-f]{2})*@)?`;
const ipv6Host = String.raw`\[([\da-f:.]+)(?:%25[\w\-.~]+)?\]`;
const authorityFormat = new RegExp(String.raw`^${userInfo}(?:${ipv6Host}|${hostCharacter}*)(:\d*)?$`, 'iu');
const urlFormat = /^[ \t\r\n]*[a-z]+:\/\/([^/?#\s]*)([^\s\p{Cc}]*)[ \t\r\n]*$/iu;
/** Only the query may have a `%` that begins no escape. */
const restFormat = /^(?:[^?#%]|%[\da-f]{2})*(?:\?[^#]*)?(?:#(?:[^%]|%[\da-f]{2})*)?$/i;
/** No host and no path of a socket needs a longer URL. */
const urlLengthMax = 4_096;

/**
 * Returns whether Go can parse a peer URL that `checkPeerUrls` has accepted. etcd stops when it applies an entry with a
 * URL that it cannot parse.
 * @param needsPort whether the URL of a socket must have a port and no path, like all other URLs
 */
export function isSafePeerUrl(url: string, needsPort: boolean): boolean {
  const [, authority, rest = ''] = (url.length <= urlLengthMax && urlFormat.exec(url)) || [];
  const [host, address, port] = (authority !== undefined && authorityFormat.exec(authority)) || [];
  if (host === undefined || !restFormat.test(rest) || (address !== undefined && isIP(address) !== 6)) return false;
  return !needsPort || (port !== undefined && !rest.startsWith('/'));
}
