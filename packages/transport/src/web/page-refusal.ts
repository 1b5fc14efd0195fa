import { type ParsedUrl, parseUrl } from './parse-url.ts';

/** Says which web pages may use a listener. */
export interface PageRules {
  /** The result of `corsOriginsOf`. It is undefined if the flag `--cors` does not apply to the listener. */
  readonly origins?: readonly string[];
  /** The DNS names of the server, besides `localhost`. No stranger controls their addresses. */
  readonly names?: readonly string[];
  /** It is true if a GET request can return private data. In doubt, such a request then counts as a browser's. */
  readonly hasPrivateReads?: boolean;
}

export interface PageRequest {
  readonly method: string;
  /** The names are in lower case. */
  readonly headers: { get(name: string): string | undefined };
  /** It is true if the connection uses TLS. */
  readonly secure: boolean;
}

const shownCharactersMax = 200;

/**
 * Returns why a request is refused, or undefined if it comes from the server's own page, from a listed origin or from a
 * program that is no browser. Every HTTP listener calls this function before any route and any upgrade.
 *
 * An `Origin` that equals `Host` does not prove that the page is the server's own. By DNS rebinding, a site can point
 * its name at this server after its page has loaded. So a name counts only with TLS, or if the server knows the name.
 */
export function pageRefusal(request: PageRequest, rules: PageRules): string | undefined {
  const { origins = [] } = rules;
  if (origins.includes('*')) return undefined;
  const origin = request.headers.get('origin');
  if (origin === undefined) return readRefusal(request, rules);
  if (origins.includes(origin) || isOwnPage(origin, request, rules) || isProgramSocket(origin, request))
    return undefined;
  return `Web pages of the origin ${shown(origin)} may not use this server.${corsAdvice(origin, rules)}`;
}

/** A browser omits `Origin` only with GET and HEAD. A rebound page could read the responses to these requests. */
function readRefusal(request: PageRequest, rules: PageRules): string | undefined {
  if (request.method !== 'GET' && request.method !== 'HEAD') return undefined;
  // Browsers send `Sec-Fetch-Site` only to `https` and loopback URLs, which cannot be rebound. No script can set it.
  if (request.secure || request.headers.get('sec-fetch-site') !== undefined) return undefined;
  if (!(rules.hasPrivateReads === true ? mayBeBrowser(request) : namesBrowser(request))) return undefined;
  const url = urlOf(request);
  if (url === undefined || isOwnName(url.hostname, rules) || rules.origins?.includes(url.origin)) return undefined;
  const problem = `A browser may not use this server under the name ${shown(url.hostname)}.`;
  return `${problem} Use an IP address or localhost.${corsAdvice(url.origin, rules)}`;
}

function isOwnPage(origin: string, request: PageRequest, rules: PageRules): boolean {
  // The browser's own statement also holds behind a reverse proxy that ends TLS or replaces `Host`.
  if (request.headers.get('sec-fetch-site') === 'same-origin') return true;
  const url = urlOf(request);
  return url?.origin === origin && (request.secure || isOwnName(url.hostname, rules));
}

/**
 * Some WebSocket libraries, such as Python's websocket-client, build an `Origin` from the address that they connect to.
 * A page cannot pose as such a library, because a script has no control over the headers of an upgrade.
 */
function isProgramSocket(origin: string, request: PageRequest): boolean {
  if (request.headers.get('upgrade')?.toLowerCase() !== 'websocket' || mayBeBrowser(request)) return false;
  const url = urlOf(request);
  return url !== undefined && parseUrl(origin)?.hostname === url.hostname;
}

/** Some programs begin their `User-Agent` with `Mozilla/` too, such as PowerShell, but they name no engine. */
function namesBrowser({ headers }: PageRequest): boolean {
  return /(?:AppleWebKit|Gecko)\//.test(headers.get('user-agent') ?? '');
}

/**
 * Some browsers let a script replace `User-Agent`, but a script cannot remove `Accept-Language`. That header proves
 * nothing, because `fetch` of Node.js sends it too.
 */
function mayBeBrowser(request: PageRequest): boolean {
  return namesBrowser(request) || request.headers.get('accept-language') !== undefined;
}

function urlOf({ headers, secure }: PageRequest): ParsedUrl | undefined {
  return parseUrl(`${secure ? 'https' : 'http'}://${headers.get('host') ?? ''}`);
}

/** @param hostname comes from a URL, so a name of digits and dots is an IPv4 address */
function isOwnName(hostname: string, { names = [] }: PageRules): boolean {
  return /^(?:localhost|[\d.]+|\[.*\])$/.test(hostname) || names.some((name) => name.toLowerCase() === hostname);
}

function corsAdvice(origin: string, { origins }: PageRules): string {
  if (origins === undefined) return '';
  // Every site can get the origin `null`, with a sandboxed frame.
  if (origin === 'null') return ' Serve the page over HTTP, and add its origin to --cors.';
  return ` If you trust the pages of ${shown(origin)}, add this origin to --cors.`;
}

const shown = (text: string): string => JSON.stringify(text.slice(0, shownCharactersMax));
