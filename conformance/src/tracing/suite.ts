import { scratchDir, waitUntil } from '@quorate/harness';
import { runPart, type ServerPair, type ServerRole } from '../grpc/pair.ts';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { type TracedCall, tracedCalls } from './calls.ts';
import { Collector, type Span } from './collector.ts';
import { formatTrace } from './span-tree.ts';

type Collectors = Record<ServerRole, Collector>;

const WAIT_MS = 20_000;

function flags(collectors: Collectors, rate: number, extraFlags: readonly string[]) {
  return (role: ServerRole): string[] => [
    '--enable-distributed-tracing',
    `--distributed-tracing-address=${collectors[role].address}`,
    `--distributed-tracing-sampling-rate=${rate}`,
    ...extraFlags,
  ];
}

const traceIdOf = (index: number): string => (index + 1).toString(16).padStart(32, '0');

function metadataOf(traceId: string, isSampled = true): Record<string, string> {
  return { traceparent: `00-${traceId}-00f067aa0ba902b7-0${Number(isSampled)}`, tracestate: 'vendor=1' };
}

const spansOf = (collector: Collector, traceId: string): Span[] =>
  collector.spans.filter((span) => span.traceId === traceId);

/** Waits until both servers have exported all spans that have ended, because the span of one more call follows them. */
async function waitForExport(pair: ServerPair, collectors: Collectors, index: number): Promise<void> {
  const traceId = traceIdOf(index);
  await pair.both((connection) => connection.unary('Maintenance.Status', {}, { metadata: metadataOf(traceId) }));
  for (const collector of Object.values(collectors)) {
    await waitUntil('the last span', WAIT_MS, async () => spansOf(collector, traceId).length > 0);
  }
}

/** Makes each call in its own trace, with the sampled flag. */
async function compareCalls(pair: ServerPair, collectors: Collectors): Promise<void> {
  const runs = tracedCalls.map((call, index) => ({ call, traceId: traceIdOf(index) }));
  for (const { call, traceId } of runs) {
    await pair.both((connection, role) =>
      call.run({ connection, endpoint: pair.server(role).endpoint, metadata: metadataOf(traceId) }),
    );
  }
  await waitForExport(pair, collectors, runs.length);
  for (const { call, traceId } of runs) compareTrace(pair, collectors, call, traceId);
}

function compareTrace(pair: ServerPair, collectors: Collectors, call: TracedCall, traceId: string): void {
  const format = (role: ServerRole) => formatTrace(spansOf(collectors[role], traceId), new Set(call.ignored));
  const reference = format('reference');
  pair.require(`${call.name}: the reference has spans`, reference !== '', 'the reference has none');
  pair.check(call.name, reference, format('underTest'));
}

async function compareSampling(pair: ServerPair, collectors: Collectors): Promise<void> {
  const put = { key: Buffer.from('a') };
  const unsampled = traceIdOf(0);
  await pair.both((connection) => connection.unary('KV.Put', put, { metadata: metadataOf(unsampled, false) }));
  await pair.both((connection) => connection.unary('KV.Put', put));
  const invalid = { traceparent: `00-${traceIdOf(1)}-0000000000000000-01` };
  await pair.both((connection) => connection.unary('KV.Put', put, { metadata: invalid }));
  await waitForExport(pair, collectors, 2);
  const names = (role: ServerRole) =>
    collectors[role].spans
      .filter(({ traceId }) => traceId !== traceIdOf(2))
      .map(({ name, parentSpanId }) => `${name} ${parentSpanId === '' ? 'root' : 'child'}`)
      .sort()
      .join('\n');
  // The number of health checks during the start is random.
  const withoutHealth = (text: string) => text.replace(/^range root\n?/gm, '');
  pair.check('sampled spans', withoutHealth(names('reference')), withoutHealth(names('underTest')));
  const resources = (role: ServerRole) =>
    [...new Set(collectors[role].spans.map(({ resource }) => JSON.stringify([...resource].sort())))].join('\n');
  pair.check('resource', resources('reference'), resources('underTest'));
}

/** Checks that a server exports its spans when it stops, before the batch delay has passed. */
async function compareStop(pair: ServerPair, collectors: Collectors): Promise<void> {
  const metadata = metadataOf(traceIdOf(0));
  await pair.both((connection) => connection.unary('KV.Put', { key: Buffer.from('a') }, { metadata }));
  const names = (role: ServerRole) => collectors[role].spans.map(({ name }) => name).join();
  const early = { reference: names('reference'), underTest: names('underTest') };
  await pair.close();
  pair.require(
    'no span is exported before the stop',
    early.reference === '' && early.underTest === '',
    JSON.stringify(early),
  );
  pair.check('all spans are exported at the stop', names('reference'), names('underTest'));
  pair.require('the reference has spans', names('reference') !== '', 'the reference exported no span');
}

interface Part {
  readonly name: string;
  readonly rate: number;
  /** The delay between two batches. */
  readonly delayMs: number;
  readonly flags?: readonly string[];
  readonly body: (pair: ServerPair, collectors: Collectors) => Promise<void>;
}

const parts: readonly Part[] = [
  { name: 'calls', rate: 0, delayMs: 100, body: compareCalls },
  { name: 'traces of clients', rate: 0, delayMs: 100, body: compareSampling },
  {
    name: 'every trace',
    rate: 1_000_000,
    delayMs: 100,
    body: compareSampling,
    flags: ['--distributed-tracing-instance-id=i', '--distributed-tracing-service-name=s'],
  },
  { name: 'stop', rate: 0, delayMs: 60_000, body: compareStop },
];

/** Compares the spans that the servers export to an OpenTelemetry collector. */
export async function runTracingSuite(options: Options, report: Report): Promise<void> {
  for (const { name, rate, delayMs, flags: extraFlags = [], body } of parts) {
    const collectors = { reference: await Collector.start(), underTest: await Collector.start() };
    // Both servers inherit the environment of this process.
    process.env.OTEL_BSP_SCHEDULE_DELAY = String(delayMs);
    try {
      const args = flags(collectors, rate, extraFlags);
      await runPart(`tracing: ${name}`, options, report, scratchDir('tracing'), args, (pair) => body(pair, collectors));
    } finally {
      delete process.env.OTEL_BSP_SCHEDULE_DELAY;
      for (const collector of Object.values(collectors)) collector.close();
    }
  }
}
