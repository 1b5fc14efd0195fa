import { request as httpRequest, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { request as httpsRequest, type RequestOptions } from 'node:https';
import { sharedResolver } from '@quorate/base/node';
import type { PageRules } from '@quorate/transport';
import { createHttpServer, refusingPages } from '@quorate/transport/node';
import type { ProfilePages } from 'quorate/parts';

export interface PagesDeps {
  /** Returns the `host:port` of each server. */
  readonly endpoints: () => readonly string[];
  /** The connections to the servers use these options. It is undefined without TLS. */
  readonly tls: RequestOptions | undefined;
  readonly ownMetrics: () => string;
  /** It is undefined if profiles are not served. */
  readonly profiles: ProfilePages | undefined;
}

const backendTimeoutMs = 10_000;
const headersTimeoutMs = 10_000;
const metricsType = 'text/plain; version=0.0.4; charset=utf-8';

/**
 * Serves metrics and health over HTTP/1.1. `/metrics` and `/health` come from a server, and the same paths below
 * `/proxy` are those of the proxy. It may also serve profiles of this process.
 */
export function makePages(deps: PagesDeps, rules: PageRules): Server {
  const serve = (request: IncomingMessage, response: ServerResponse) => {
    request.resume();
    if (deps.profiles?.(request, response) === true) return;
    const [path = '/'] = (request.url ?? '/').split('?');
    if (path === '/metrics' || path === '/health') void forward(deps, request.url ?? path, response);
    else if (path === '/proxy/metrics') sendText(response, 200, metricsType, deps.ownMetrics());
    else if (path === '/proxy/health') sendText(response, 200, 'application/json', '{"health":"true","reason":""}');
    else sendText(response, 404, 'text/plain; charset=utf-8', '404 page not found\n');
  };
  return createHttpServer({ headersTimeoutMs, onRequest: refusingPages(rules, serve) }).server;
}

function sendText(response: ServerResponse, status: number, type: string, body: string): void {
  response.writeHead(status, { 'Content-Type': type, 'Content-Length': Buffer.byteLength(body) });
  response.end(body);
}

/** Forwards the request to one server after the other until one responds. */
async function forward(deps: PagesDeps, target: string, response: ServerResponse): Promise<void> {
  const endpoints = deps.endpoints();
  const start = Math.floor(Math.random() * endpoints.length);
  for (const endpoint of [...endpoints.slice(start), ...endpoints.slice(0, start)]) {
    const answer = await get(endpoint, target, deps.tls);
    if (answer === undefined) continue;
    response.writeHead(answer.statusCode ?? 502, { 'Content-Type': answer.headers['content-type'] ?? metricsType });
    answer.on('error', () => response.destroy()).pipe(response);
    return;
  }
  sendText(response, 503, 'application/json', '{"health":"false","reason":"no server answers"}\n');
}

/** Sends a GET request. Resolves with undefined if the server does not respond. */
function get(endpoint: string, target: string, tls: RequestOptions | undefined): Promise<IncomingMessage | undefined> {
  const url = `${tls === undefined ? 'http' : 'https'}://${endpoint}${target}`;
  return new Promise((resolve) => {
    const request = (tls === undefined ? httpRequest : httpsRequest)(
      url,
      { timeout: backendTimeoutMs, lookup: sharedResolver.lookup, ...tls },
      resolve,
    );
    request.on('error', () => resolve(undefined));
    request.on('timeout', () => request.destroy());
    request.end();
  });
}
