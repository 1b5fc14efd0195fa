import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { type ServerKind, waitUntil } from '@quorate/harness';
import type { Options } from '../options.ts';
import { Cluster } from '../support/cluster.ts';
import type { Report } from '../support/report.ts';
import { compareResponses, type NamedResponses } from './compare-responses.ts';
import { formatResponse, sortedLines } from './format-response.ts';
import { sendHttpRequest } from './http-client.ts';

const WAIT_MS = 30_000;

/** Collects the health responses of a member after the other two have stopped. */
async function collectResponses(kind: ServerKind, directory: string): Promise<NamedResponses> {
  const cluster = await Cluster.start({ kinds: [kind, kind, kind], directory });
  const responses = new Map<string, string>();
  try {
    const [left, ...others] = cluster.members;
    if (left === undefined) throw new Error('no member');
    for (const other of others) await other.kill();
    const isLeaderless = async () =>
      (await sendHttpRequest(left.endpoint, { method: 'GET', path: '/health' })).body.includes('RAFT NO LEADER');
    await waitUntil('no leader', WAIT_MS, isLeaderless);
    const paths = [
      '/health',
      '/health?serializable=true',
      '/livez?verbose',
      '/readyz?exclude=linearizable_read',
      '/readyz',
    ];
    for (const path of paths) {
      const response = await sendHttpRequest(left.endpoint, { method: 'GET', path });
      responses.set(path, formatResponse(response, { showBody: sortedLines }));
    }
    const watch = {
      path: '/v3/watch',
      body: '{"create_request":{"key":"AA=="}}',
      headers: { 'Grpc-Metadata-Hasleader': 'true' },
    };
    responses.set('a watch that requires a leader', formatResponse(await sendHttpRequest(left.endpoint, watch)));
    const put = { path: '/v3/kv/put', body: '{"key":"AA=="}', headers: { 'Grpc-Timeout': '500m' } };
    // The text of the reference depends on a race between its client and server.
    responses.set(
      'a put with a deadline',
      formatResponse(await sendHttpRequest(left.endpoint, put), { anyMessage: true }),
    );
    return responses;
  } finally {
    await cluster.close();
  }
}

export function runLeaderless(options: Options, report: Report, directory: string): Promise<void> {
  return compareResponses('gateway: no leader', options, report, (kind) =>
    collectResponses(kind, mkdtempSync(join(directory, `leaderless-${kind}-`))),
  );
}
