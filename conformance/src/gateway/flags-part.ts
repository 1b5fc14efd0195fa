import { freePorts } from '@quorate/harness';
import { runPart, type ServerRole } from '../grpc/pair.ts';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { sendHttpRequest } from './http-client.ts';
import { HttpPair } from './http-pair.ts';

/** The text about a rejected host differs between the servers; only its content is compared. */
const rejectedHost = (body: string): string =>
  [/evil\.example|Host header/.test(body), /--host-whitelist/.test(body), /CVE-2018-5702/.test(body)].join();

async function compareOrigins(http: HttpPair, origins: readonly string[]): Promise<void> {
  for (const origin of origins) {
    const headers: Record<string, string> = origin === '' ? {} : { Origin: origin };
    for (const method of ['GET', 'OPTIONS']) {
      const options = { status: 200, showsCors: true };
      await http.compare(`${method} from ${origin}`, { method, path: '/health', headers }, options);
    }
  }
}

/** This difference is intended: etcd executes the request of a page that `--cors` does not list. */
async function expectRefusal({ pair }: HttpPair, origin: string): Promise<void> {
  const request = { path: '/v3/kv/put', body: '{"key":"Zm9v"}', headers: { Origin: origin } };
  await pair.both(async (_, role) => {
    const { kind, endpoint } = pair.server(role);
    const { status, body } = await sendHttpRequest(endpoint, request);
    const isExpected = kind === 'quorate' ? status === 403 && body.includes('--cors') : status === 200;
    pair.require(`intended difference: a put from ${origin} on ${kind}`, isExpected, `${status} ${body}`);
  });
}

export const runDefaultOrigins = (http: HttpPair): Promise<void> => expectRefusal(http, 'http://a:1');

export const runAllOrigins = (http: HttpPair): Promise<void> => compareOrigins(http, ['http://a:1', 'null', '']);

/** Checks allowed and other origins and hosts. */
export async function runAccess(http: HttpPair): Promise<void> {
  await compareOrigins(http, ['http://a:1', 'https://b:2', '']);
  for (const origin of ['http://a:2', '*']) await expectRefusal(http, origin);
  for (const [host, status] of [
    ['example.com', 200],
    ['example.com:99', 200],
    ['127.0.0.1:1', 200],
    ['evil.example', 421],
    ['evil.example:2379', 421],
    ['[::1]:2379', 421],
  ] as const) {
    const options = { status, ...(status === 421 ? { showBody: rejectedHost } : {}) };
    await http.compare(`host ${host}`, { method: 'GET', path: '/health', headers: { Host: host } }, options);
    await http.compare(`OPTIONS, host ${host}`, { method: 'OPTIONS', path: '/x', headers: { Host: host } }, options);
  }
}

export async function runWithoutGateway(http: HttpPair): Promise<void> {
  await http.compare('no route', { path: '/v3/kv/range', body: '{"key":"Zm9v"}' }, { status: 404 });
  await http.compare('no folder', { method: 'GET', path: '/v3' }, { status: 404 });
  await http.compare('version', { method: 'GET', path: '/version' }, { status: 200 });
}

/** Checks the separate addresses for metrics. */
export async function runListeners(options: Options, report: Report, directory: string): Promise<void> {
  const [metricsPort = 0, otherMetricsPort = 0] = await freePorts(2);
  const ports: Record<ServerRole, number> = { reference: metricsPort, underTest: otherMetricsPort };
  const part = 'gateway: addresses for metrics';
  // The ports differ, so each server gets its own flags.
  const argsOf = (role: ServerRole) => [`--listen-metrics-urls=http://127.0.0.1:${ports[role]}`];
  await runPart(part, options, report, directory, argsOf, async (pair) => {
    const http = new HttpPair(pair);
    const endpointOf = (role: ServerRole) => `127.0.0.1:${ports[role]}`;
    for (const [path, status] of [
      ['/health', 200],
      ['/livez', 200],
      ['/readyz/non_learner', 200],
      ['/version', 404],
      ['/v3/kv/range', 404],
      ['/debug/vars', 404],
    ] as const) {
      await http.compare(path, { method: 'GET', path, headers: { Host: 'any.example' } }, { status, endpointOf });
    }
    await http.compare('health on the clients', { method: 'GET', path: '/health' }, { status: 200 });
    const metrics = await pair.both((_, role) =>
      sendHttpRequest(endpointOf(role), { method: 'GET', path: '/metrics' }),
    );
    pair.check('/metrics', String(metrics.reference.status), String(metrics.underTest.status));
  });
}
