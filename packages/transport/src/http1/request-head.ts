/** The head of an HTTP/1 request, as a lenient parser returns it. */
export interface RequestHead {
  readonly method: string;
  readonly target: string;
  readonly majorVersion: number;
  readonly minorVersion: number;
  /** Names and values alternate. */
  readonly headers: readonly string[];
}

/** The response to a request that is rejected. */
export interface HeadProblem {
  readonly status: number;
  readonly text: string;
}

const tokenPattern = /^[!#$%&'*+\-.^_`|~\w]+$/;
// biome-ignore lint/suspicious/noControlCharactersInRegex: the pattern matches control characters.
const controlPattern = /[\x00-\x08\x0a-\x1f\x7f]/;
const hostPattern = /^[\w!$%&'()*+,\-.:;=[\]~]*$/;
const brokenEscapePattern = /%(?![\da-f]{2})/i;

/**
 * Checks a request like Go's HTTP server, and returns its status and text if it rejects the request. A lenient parser
 * accepts more than that, and a proxy in front of this server may have interpreted such a request differently.
 */
export function headProblem(head: RequestHead): HeadProblem | undefined {
  const { headers, majorVersion, minorVersion } = head;
  if (majorVersion !== 1) return { status: 505, text: 'unsupported protocol version' };
  const hosts: string[] = [];
  const encodings: string[] = [];
  for (let i = 0; i < headers.length; i += 2) {
    const [name, value] = [headers[i] as string, headers[i + 1] as string];
    if (!tokenPattern.test(name)) return { status: 400, text: 'invalid header name' };
    if (controlPattern.test(value)) return { status: 400, text: 'invalid header value' };
    if (isNamed(name, 'host')) hosts.push(value);
    else if (isNamed(name, 'transfer-encoding')) encodings.push(value);
  }
  if (encodings.length > 0) {
    if (minorVersion === 0) return { status: 400, text: 'Transfer-Encoding needs HTTP/1.1' };
    if (!isChunked(encodings)) return { status: 501, text: 'Unsupported transfer encoding' };
  }
  if (hosts.length > 1) return { status: 400, text: 'too many Host headers' };
  const [host] = hosts;
  if (host === undefined && minorVersion > 0) return { status: 400, text: 'missing required Host header' };
  if (!hostPattern.test(host ?? '')) return { status: 400, text: 'malformed Host header' };
  return targetProblem(head);
}

function targetProblem({ method, target }: RequestHead): HeadProblem | undefined {
  const [path = ''] = target.split('?', 1);
  const isInvalidAsterisk = target === '*' && method !== 'OPTIONS';
  return isInvalidAsterisk || brokenEscapePattern.test(path) ? { status: 400, text: 'invalid URL' } : undefined;
}

function isNamed(name: string, lowerCase: string): boolean {
  return name.length === lowerCase.length && name.toLowerCase() === lowerCase;
}

function isChunked(encodings: readonly string[]): boolean {
  return encodings.length === 1 && encodings[0]?.toLowerCase() === 'chunked';
}

export interface OriginTarget {
  /** The host of an absolute URL. It takes precedence over the Host header. */
  readonly authority: string | undefined;
  /** The path and the query. Letters and digits are not escaped. */
  readonly target: string;
}

/**
 * Parses the target of a request. Clients of a proxy send an absolute URL, and some clients escape more than they need
 * to.
 */
export function originTarget(target: string): OriginTarget {
  const absolute = /^[a-z][a-z\d+.-]*:\/\/([^/?#]*)(.*)$/is.exec(target);
  const [, authority, rest = target] = absolute ?? [];
  const split = rest.indexOf('?');
  const path = split < 0 ? rest : rest.slice(0, split);
  const plain = path.replace(/%[\da-f]{2}/gi, unescapeUnreserved);
  const query = split < 0 ? '' : rest.slice(split);
  return { authority, target: `${plain === '' ? '/' : plain}${query}` };
}

/**
 * Letters, digits, `-`, `_` and `~` mean the same escaped or not (RFC 3986 section 2.3). A dot stays escaped, since `.`
 * and `..` have a special meaning.
 */
function unescapeUnreserved(escaped: string): string {
  const character = String.fromCharCode(Number.parseInt(escaped.slice(1), 16));
  return /[\w~-]/.test(character) ? character : escaped;
}
