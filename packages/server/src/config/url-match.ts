import { isIP } from 'node:net';
import { type Clock, delay, type Logger, messageOf } from '@quorate/base';
import { canonicalAddress, parseMemberUrl } from '@quorate/text-formats';

/** Resolves host names. */
export interface HostResolver {
  /** Returns one IP address of a host name, if possible an expected one. Rejects if there is none. */
  resolve(host: string, expected?: readonly string[]): Promise<string>;
}

export interface UrlMatcherDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly resolver: HostResolver;
}

/** Tells whether two sets of URLs are equal. If not, `detail` has the reason in etcd's words. */
export type UrlMatch = { readonly isEqual: true } | { readonly isEqual: false; readonly detail: string };

/** All lookups of one comparison must end within the timeout. A failed lookup is repeated after the pause. */
const resolveTimeoutMs = 30_000;
const retryMs = 1_000;

const equal: UrlMatch = { isEqual: true };

/**
 * Compares sets of peer URLs. It first compares their texts, with one spelling for each IP address. If they differ, it
 * compares the IP addresses of their host names. The timeout covers all lookups of one object.
 */
export class UrlMatcher {
  private readonly deps: UrlMatcherDeps;
  private readonly deadlineMs: number;

  constructor(deps: UrlMatcherDeps, timeoutMs = resolveTimeoutMs) {
    this.deps = deps;
    this.deadlineMs = deps.clock.nowMs() + timeoutMs;
  }

  async match(a: readonly string[], b: readonly string[]): Promise<UrlMatch> {
    if (a.length !== b.length) return { isEqual: false, detail: `len(${quoteAll(a)}) != len(${quoteAll(b)})` };
    if (firstDifference(a.map(canonicalUrl), b.map(canonicalUrl)) === undefined) return equal;
    const resolved: string[][] = [[], []];
    const hosts = [...a, ...b].map((url) => canonicalAddress(parseMemberUrl(url).host));
    for (const [i, urls] of [a, b].entries()) {
      for (const url of urls) {
        const result = await this.resolve(url, hosts);
        if ('reason' in result)
          return { isEqual: false, detail: `failed to resolve ${JSON.stringify(url)} (${result.reason})` };
        resolved[i]?.push(result.url);
      }
    }
    const [left = [], right = []] = resolved;
    const difference = firstDifference(left, right);
    if (difference === undefined) return equal;
    const [one, other] = difference.map((url) => JSON.stringify(url));
    return { isEqual: false, detail: `resolved urls: ${one} != ${other}` };
  }

  private async resolve(
    url: string,
    expected: readonly string[],
  ): Promise<{ readonly url: string } | { readonly reason: string }> {
    const { scheme, host, port } = parseMemberUrl(url);
    if (scheme === 'unix' || scheme === 'unixs' || host === 'localhost' || isIP(host) !== 0) {
      return { url: canonicalUrl(url) };
    }
    const { clock, logger, resolver } = this.deps;
    for (;;) {
      try {
        const address = await resolver.resolve(host, expected);
        logger.info('resolved URL Host', { url, host, 'resolved-addr': address });
        return { url: urlOf(scheme, address, port) };
      } catch (error) {
        const reason = messageOf(error);
        logger.warn('failed to resolve URL Host', { url, host, 'retry-interval': '1s', error: reason });
        if (clock.nowMs() + retryMs > this.deadlineMs) return { reason };
        await delay(clock, retryMs);
      }
    }
  }
}

function firstDifference(a: readonly string[], b: readonly string[]): [string, string] | undefined {
  const right = [...b].sort();
  for (const [i, url] of [...a].sort().entries()) if (url !== right[i]) return [url, right[i] as string];
  return undefined;
}

function canonicalUrl(url: string): string {
  const { scheme, host, port } = parseMemberUrl(url);
  return scheme === 'unix' || scheme === 'unixs' ? url : urlOf(scheme, host, port);
}

function urlOf(scheme: string, host: string, port: number): string {
  const address = canonicalAddress(host);
  return `${scheme}://${address.includes(':') ? `[${address}]` : address}:${port}`;
}

/** Formats a list of strings like `%q` in Go. */
function quoteAll(texts: readonly string[]): string {
  return `[${texts.map((text) => JSON.stringify(text)).join(' ')}]`;
}
