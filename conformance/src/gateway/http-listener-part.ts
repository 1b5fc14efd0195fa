import { freePort, launch, prepareServer, type ServerKind } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { compareResponses, type NamedResponses } from './compare-responses.ts';
import { formatResponse } from './format-response.ts';
import { sendHttpRequest } from './http-client.ts';

/** Collects responses from an address for HTTP only, and from an HTTP request to the remaining gRPC address. */
async function collectResponses(kind: ServerKind): Promise<NamedResponses> {
  const http = `127.0.0.1:${await freePort()}`;
  const extraArgs = [`--listen-client-http-urls=http://${http}`];
  const server = await launch(await prepareServer(kind, { extraArgs, healthUrl: `http://${http}` }));
  const responses = new Map<string, string>();
  try {
    for (const path of ['/health', '/readyz', '/version', '/nothing']) {
      responses.set(`GET ${path}`, formatResponse(await sendHttpRequest(http, { method: 'GET', path })));
    }
    const put = { path: '/v3/kv/put', body: '{"key":"YQ=="}' };
    responses.set('a put', formatResponse(await sendHttpRequest(http, put)));
    const result = await sendHttpRequest(server.endpoint, put).then(
      ({ status }) => `status ${status}`,
      () => 'no response',
    );
    responses.set('a put to the gRPC address', result);
    return responses;
  } finally {
    await server.stop();
  }
}

export function runHttpListener(options: Options, report: Report): Promise<void> {
  return compareResponses('gateway: addresses for HTTP', options, report, collectResponses);
}
