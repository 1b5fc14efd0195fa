import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import type { ServerKind } from '@quorate/harness';
import { canonicalResult } from '../grpc/canonical.ts';
import type { Connection } from '../grpc/connection.ts';
import { loadMethods, type Message } from '../grpc/services.ts';
import type { Options } from '../options.ts';
import { Cluster } from '../support/cluster.ts';
import type { Report } from '../support/report.ts';
import { compareResponses, type NamedResponses } from './compare-responses.ts';
import { formatResponse, sortedLines } from './format-response.ts';
import { sendHttpRequest } from './http-client.ts';

const WAIT_MS = 5_000;
const healthPaths = [
  '/health',
  '/health?serializable=true',
  '/livez?verbose',
  '/readyz?verbose',
  '/readyz/non_learner',
];
/** A learner serves these methods, with different content on each server. */
const served: ReadonlySet<string> = new Set(['Maintenance.Status', 'Maintenance.Snapshot']);

const serializableRead = { key: Buffer.from('key'), serializable: true };

/** Returns how a stream of a learner begins or ends. */
async function streamResult(connection: Connection, method: string, request: Message = {}): Promise<string> {
  const call = connection.duplex(method);
  call.send(request);
  await call.until(() => call.received.length > 0, WAIT_MS);
  const responses = call.end === undefined ? 'is served' : `${call.end.code} ${call.end.details}`;
  call.cancel();
  return responses;
}

/** Collects the responses of a learner to every method, and its health. */
async function collectResponses(kind: ServerKind, directory: string): Promise<NamedResponses> {
  const cluster = await Cluster.start({ kinds: [kind], directory });
  const responses = new Map<string, string>();
  try {
    const learner = await cluster.addRunningMember(kind, { learner: true });
    await cluster.waitHealthy();
    for (const [name, { requestStream, responseStream }] of loadMethods()) {
      if (served.has(name)) continue;
      const isStream = requestStream || responseStream;
      const result = isStream
        ? await streamResult(learner.connection, name)
        : canonicalResult(await learner.call(name, {}, WAIT_MS));
      responses.set(name, result);
    }
    const range = await learner.call('KV.Range', serializableRead, WAIT_MS);
    responses.set('KV.Range, serializable', canonicalResult(range));
    const stream = await streamResult(learner.connection, 'KV.RangeStream', serializableRead);
    responses.set('KV.RangeStream, serializable', stream);
    for (const path of healthPaths) {
      const response = await sendHttpRequest(learner.endpoint, { method: 'GET', path });
      responses.set(path, formatResponse(response, { showBody: sortedLines }));
    }
    return responses;
  } finally {
    await cluster.close();
  }
}

export function runLearner(options: Options, report: Report, directory: string): Promise<void> {
  return compareResponses('gateway: a learner', options, report, (kind) =>
    collectResponses(kind, mkdtempSync(join(directory, `learner-${kind}-`))),
  );
}
