import { type ServerKind, scratchDir } from '@quorate/harness';
import { sendHttpRequest } from '../gateway/http-client.ts';
import { runPart, type ServerPair, type ServerRole } from '../grpc/pair.ts';
import { type Options, referencesOf } from '../options.ts';
import type { Report } from '../support/report.ts';
import { explained, explainedSeries, explainedSeriesSince34, explainedSince34 } from './explained.ts';
import { type Exposition, readExposition } from './exposition.ts';
import { textOfPage } from './protobuf-page.ts';

const key = (text: string): Buffer => Buffer.from(text);

/** Different calls, the same for both servers. */
const load: readonly (readonly [method: string, request: Record<string, unknown>])[] = [
  ['KV.Put', { key: key('a'), value: key('1') }],
  ['KV.Put', { key: key(''), value: key('1') }],
  ['KV.Put', { key: key('a'), lease: '99' }],
  ['KV.Range', { key: key('a') }],
  ['KV.Range', { key: key('a'), range_end: key('z'), serializable: true }],
  ['KV.Range', { key: key('a'), revision: '77' }],
  ['KV.Txn', { success: [{ request_put: { key: key('b') } }, { request_range: { key: key('b') } }] }],
  ['KV.DeleteRange', { key: key('b') }],
  ['KV.Compact', { revision: '2' }],
  ['Lease.LeaseGrant', { TTL: '100', ID: '5' }],
  ['Lease.LeaseRevoke', { ID: '5' }],
  ['Lease.LeaseRevoke', { ID: '5' }],
  ['Maintenance.Alarm', { action: 'ACTIVATE', memberID: '0', alarm: 'NOSPACE' }],
  ['Maintenance.Alarm', { action: 'DEACTIVATE', memberID: '0', alarm: 'NOSPACE' }],
  ['Maintenance.Status', {}],
  ['Maintenance.Hash', {}],
  ['Maintenance.HashKV', {}],
  ['Maintenance.Defragment', {}],
  ['Cluster.MemberList', { linearizable: true }],
];

async function sendLoad(pair: ServerPair): Promise<void> {
  for (const [method, request] of load) {
    await pair.both((connection) => connection.unary(method, request, { metadata: { 'client-api-version': '3.7' } }));
    // A gauge that rises only for a short time is visible only in between.
    await pair.both((_, role) => fetchPath(pair, role, '/metrics'));
  }
  await pair.both((_, role) => fetchPath(pair, role, '/readyz'));
  await pair.both((_, role) => fetchPath(pair, role, '/health'));
}

function fetchPath(pair: ServerPair, role: ServerRole, path: string): Promise<{ readonly body: string }> {
  return sendHttpRequest(pair.server(role).endpoint, { method: 'GET', path });
}

/** Returns the lines to compare: a name with its type, a series, or the bounds of a histogram. */
function linesOf({ types, series, bounds }: Exposition, reference: ServerKind): string[] {
  const is34 = reference === 'etcd34';
  const names = is34 ? [...explained, ...explainedSince34] : explained;
  const labelled = is34 ? [...explainedSeries, ...explainedSeriesSince34] : explainedSeries;
  const lines: string[] = [];
  for (const [name, type] of types) {
    if (names.some(([pattern]) => pattern.test(name))) continue;
    lines.push(`${name}: ${type}`);
    const range = bounds.get(name);
    if (range !== undefined) lines.push(`${name}: bounds ${range}`);
    for (const labels of series.get(name) ?? []) {
      const line = `${name}{${labels}}`;
      if (!labelled.some(([pattern]) => pattern.test(line))) lines.push(line);
    }
  }
  return lines.sort();
}

const namesOf = (lines: readonly string[]) => lines.filter((line) => !line.includes('{')).join('\n');
const labelsOf = (lines: readonly string[]) => lines.filter((line) => line.includes('{')).join('\n');

async function compare(pair: ServerPair): Promise<void> {
  await sendLoad(pair);
  const { kind } = pair.server('reference');
  const pages = await pair.both(async (_, role) => {
    const page = readExposition((await fetchPath(pair, role, '/metrics')).body);
    return linesOf(page, kind);
  });
  const { reference, underTest } = pages;
  pair.require('the reference has metrics', reference.length > 500, `only ${reference.length} lines`);
  pair.check('names, types and bounds', namesOf(reference), namesOf(underTest));
  pair.check('labels', labelsOf(reference), labelsOf(underTest));
  await compareProtobuf(pair, pages);
}

const protobuf = 'application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited';

/** Checks that the protobuf format has the same content as the text format, on both servers. */
async function compareProtobuf(pair: ServerPair, texts: Record<ServerRole, string[]>): Promise<void> {
  const { kind } = pair.server('reference');
  const pages = await pair.both(async (_, role) => {
    const response = await fetch(`${pair.server(role).clientUrl}/metrics`, { headers: { Accept: protobuf } });
    return linesOf(readExposition(textOfPage(Buffer.from(await response.arrayBuffer()))), kind);
  });
  for (const role of ['reference', 'underTest'] as const) {
    pair.check(`protobuf: same as text: ${role}`, namesOf(texts[role]), namesOf(pages[role]));
  }
  pair.check('protobuf: labels', labelsOf(pages.reference), labelsOf(pages.underTest));
}

/** Compares `/metrics` with the real etcd: names, types, labels and bounds, but no values. */
export async function runMetricsSuite(options: Options, report: Report): Promise<void> {
  const directory = scratchDir('metrics');
  for (const reference of referencesOf(options)) {
    for (const mode of ['basic', 'extensive']) {
      const part = `metrics: ${reference}: ${mode}`;
      await runPart(part, { ...options, reference }, report, directory, [`--metrics=${mode}`], compare);
    }
  }
}
