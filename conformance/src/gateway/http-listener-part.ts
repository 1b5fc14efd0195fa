import { mkdirSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { type ServerKind, spawnServer, waitUntil } from '@quorate/harness';
import { freePorts } from '@quorate/testing/network';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { compareResponses, type NamedResponses } from './compare-responses.ts';
import { formatResponse } from './format-response.ts';
import { sendHttpRequest } from './http-client.ts';

const START_TIMEOUT_MS = 30_000;

/** Collects responses from an address for HTTP only, and from an HTTP request to the remaining gRPC address. */
async function collectResponses(kind: ServerKind, directory: string): Promise<NamedResponses> {
  const [clientPort = 0, peerPort = 0, httpPort = 0] = await freePorts(3);
  mkdirSync(directory, { recursive: true });
  const dataDir = mkdtempSync(join(directory, `${kind}-`));
  const http = `127.0.0.1:${httpPort}`;
  const extraArgs = [`--listen-client-http-urls=http://${http}`];
  const server = spawnServer({ kind, dataDir, clientPort, peerPort, extraArgs });
  const responses = new Map<string, string>();
  try {
    await waitUntil(`${kind} to serve`, START_TIMEOUT_MS, () =>
      sendHttpRequest(http, { method: 'GET', path: '/health' }).then(
        ({ status }) => status === 200,
        () => false,
      ),
    );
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

export function runHttpListener(options: Options, report: Report, directory: string): Promise<void> {
  return compareResponses('gateway: addresses for HTTP', options, report, (kind) =>
    collectResponses(kind, `${directory}/http-listener`),
  );
}
