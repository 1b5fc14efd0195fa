import { freePort, type MemberOptions, prepareCluster, type ServerKind, spawnServer } from '@quorate/harness';
import type { NamedResponses } from '../gateway/compare-responses.ts';
import { formatResponse, sortedLines } from '../gateway/format-response.ts';
import { sendHttpRequest } from '../gateway/http-client.ts';
import { Connection } from '../grpc/connection.ts';

const DEADLINE_MS = 500;

/** Returns a function that reports whether a promise is settled. */
function trackSettled(work: Promise<unknown>): () => boolean {
  let isSettled = false;
  const end = () => {
    isSettled = true;
  };
  work.then(end, end);
  return () => isSettled;
}

/**
 * Collects the responses of the first of three members on its ports while it is alone, and the results of waiting
 * clients after the second member has started.
 */
export async function collectEarlyResponses(kind: ServerKind): Promise<NamedResponses> {
  const [a, b] = (await prepareCluster([kind, kind, kind])) as [MemberOptions, MemberOptions];
  const metrics = await freePort();
  const responses = new Map<string, string>();
  const first = spawnServer({ ...a, extraArgs: [`--listen-metrics-urls=http://127.0.0.1:${metrics}`] });
  const servers = [first];
  const connection = new Connection(first.endpoint);
  try {
    await first.child.waitForLog(/"serving metrics"/);
    const version = sendHttpRequest(first.endpoint, { method: 'GET', path: '/version' });
    const hasResponse = trackSettled(version);
    for (const [path, showBody] of metricsPaths) {
      const response = await sendHttpRequest(`127.0.0.1:${metrics}`, { method: 'GET', path });
      responses.set(`metrics port ${path}`, formatResponse(response, showBody === undefined ? {} : { showBody }));
    }
    const read = { key: Buffer.from('a'), serializable: true };
    for (const method of ['KV.Range', 'Maintenance.Status', 'Cluster.MemberList']) {
      const response = await connection.unary(method, method === 'KV.Range' ? read : {}, { timeoutMs: DEADLINE_MS });
      responses.set(`client port ${method}`, response.ok ? 'OK' : response.code);
    }
    responses.set('client port /version, alone', hasResponse() ? 'responds' : 'waits');
    servers.push(spawnServer(b));
    responses.set('client port /version, with a leader', String((await version).status));
    const linearizable = await connection.unary('KV.Range', { key: Buffer.from('a') });
    responses.set('client port KV.Range, with a leader', linearizable.ok ? 'OK' : linearizable.code);
    return responses;
  } finally {
    connection.close();
    for (const server of servers) await server.kill();
  }
}

const ignoreBody = (): string => '';

/** Each path with an optional normalization of its body. */
const metricsPaths: readonly (readonly [path: string, showBody?: (body: string) => string])[] = [
  ['/health'],
  ['/health?serializable=true'],
  ['/livez?verbose', sortedLines],
  ['/readyz?exclude=linearizable_read'],
  ['/version'],
  ['/metrics', ignoreBody],
];
