import type { HttpRequest } from './http-types.ts';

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
  if (request.secure || hosts.length === 0 || hosts.includes('*')) return undefined;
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
