import type { HeaderList, HttpRequest } from './http-types.ts';

const allowedMethods = 'POST, GET, OPTIONS, PUT, DELETE';
const allowedHeaders = 'accept, content-type, authorization';

/** Tells whether a list allows every name, because it is empty or has `*`. */
const allowsAll = (names: readonly string[]): boolean => names.length === 0 || names.includes('*');

/**
 * Returns the CORS headers, which let scripts of other origins read a response.
 * @param origins the origins as browsers send them; `*` or an empty list allows all
 */
export function corsHeaders(request: HttpRequest, origins: readonly string[]): HeaderList {
  const requestOrigin = request.headers.get('origin') ?? '';
  if (!allowsAll(origins) && !origins.includes(requestOrigin)) return [];
  return [
    ['Access-Control-Allow-Headers', allowedHeaders],
    ['Access-Control-Allow-Methods', allowedMethods],
    ['Access-Control-Allow-Origin', allowsAll(origins) ? '*' : requestOrigin],
  ];
}

/** Removes the port from `example.com:2379` and `[::1]:2379`, and the brackets too. */
export function hostWithoutPort(host: string): string {
  const match = /^(?:\[([^\]]*)\]|([^:]*))(?::\d*)?$/.exec(host);
  return match?.[1] ?? match?.[2] ?? host;
}

/**
 * Returns the host name of a request if it is not allowed. By DNS rebinding a web page can make a browser send requests
 * for the host name of that page to this server (CVE-2018-5702). Over TLS this is not possible, because the certificate
 * proves the name of the server.
 * @param hosts names without a port; `*` or an empty list allows all
 */
export function rejectedHost(request: HttpRequest, hosts: readonly string[]): string | undefined {
  if (request.secure || allowsAll(hosts)) return undefined;
  const host = hostWithoutPort(request.headers.get('host') ?? '');
  return hosts.includes(host) ? undefined : host;
}

export function rejectedHostText(host: string): string {
  return [
    `This etcd does not know itself by the name in the Host header of the request: "${host}".`,
    '',
    'Either',
    '- use TLS: requests over HTTPS are served under any name, or',
    `- list the name in the setting of names: --host-whitelist "${host}".`,
    '',
    'The check keeps web pages from reaching this server by DNS rebinding (CVE-2018-5702).',
    '',
  ].join('\n');
}
