import { type MemberUrl, parseMemberUrl } from '@quorate/text-formats';
import { hasAnyPort } from '../config/any-port.ts';

/** Replaces port 0 in advertised URLs with the port of the listener for that scheme, preferably on the same host. */
export function withBoundPorts(advertised: readonly MemberUrl[], boundUrls: readonly string[]): MemberUrl[] {
  return advertised.map((url) => {
    if (!hasAnyPort(url)) return url;
    const listeners = boundUrls.map(parseMemberUrl).filter(({ scheme }) => scheme === url.scheme);
    const bound = listeners.find(({ host }) => host === url.host) ?? listeners[0];
    return bound === undefined ? url : parseMemberUrl(url.href.replace(/\d+$/, String(bound.port)));
  });
}
