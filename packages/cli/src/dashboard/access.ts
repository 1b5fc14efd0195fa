import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { hostname } from 'node:os';

/**
 * Returns why a request must not be served. Another web page may send requests to this computer, under its own name or
 * under one that it has made to point here. Both would use the connection to the cluster.
 */
export function refusal({ headers }: Pick<IncomingMessage, 'headers'>): string | undefined {
  const { host = '', origin } = headers;
  const name = host
    .replace(/:\d+$/, '')
    .replace(/^\[|\]$/g, '')
    .toLowerCase();
  const isOwn = name === 'localhost' || isIP(name) !== 0 || name === hostname().toLowerCase();
  if (!isOwn) return `the host ${JSON.stringify(host)} is not this computer: use its address or localhost`;
  if (origin === undefined) return undefined;
  return origin.replace(/^https?:\/\//, '') === host ? undefined : 'requests of other web pages are refused';
}
