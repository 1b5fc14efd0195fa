import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { GrpcStatus } from '@quorate/api';
import { type Clock, nextTurn, noMetrics, type Random, silentLogger } from '@quorate/base';
import { NodeClock, NodeRandom } from '@quorate/base/node';
import { ManualClock } from '@quorate/base/testing';
import { createGrpcServer, type UnaryCall } from '@quorate/transport';
import { listen } from '@quorate/transport/node';
import { openTracing } from './open-tracing.ts';

const exportPath = '/opentelemetry.proto.collector.trace.v1.TraceService/Export';
const nothing = new Uint8Array(0);

const deps = { clock: new NodeClock(), random: new NodeRandom() };

/** Records one span for a collector that handles requests with `serve`. `lines` collects the warnings. */
async function recordSpan(
  t: TestContext,
  serve: (call: UnaryCall, request: Uint8Array) => void,
  ownDeps: { clock?: Clock; random?: Random } = {},
) {
  const server = createGrpcServer({ clock: deps.clock, logger: silentLogger });
  server.registerUnary(exportPath, serve);
  const listener = await listen(server, { host: '127.0.0.1', port: 0 });
  t.after(async () => {
    await listener.close();
    server.close();
  });
  const lines: string[] = [];
  const warn = (message: string, fields?: object) => lines.push(`${message} ${JSON.stringify(fields)}`);
  const config = { address: listener.address, serviceName: 's', instanceId: 'i', samplesPerMillion: 1_000_000 };
  const tracing = openTracing({ ...deps, ...ownDeps, metrics: noMetrics, logger: { ...silentLogger, warn } }, config);
  tracing.spans.begin(undefined, 'the span', 0, () => ({}))?.end();
  return { tracing, lines };
}

test('closing sends the recorded spans', async (t) => {
  const requests: string[] = [];
  const { tracing } = await recordSpan(t, (call, request) => {
    requests.push(Buffer.from(request).toString('latin1'));
    call.reply(nothing, 0, 0);
  });
  await tracing.close();
  assert.equal(requests.length, 1);
  for (const text of ['the span', 'service.name', 'service.instance.id']) assert.ok(requests[0]?.includes(text), text);
});

test('rejected spans are dropped with a warning', async (t) => {
  const { tracing, lines } = await recordSpan(t, (call) => call.fail(GrpcStatus.InvalidArgument, 'not these'));
  await tracing.close();
  assert.equal(lines.length, 1);
  assert.match(lines[0] ?? '', /^failed to export spans .*"spans":1,.*not these/);
});

test('a collector that does not respond delays closing only up to the time limit', async (t) => {
  const clock = new ManualClock({ turns: 'automatic' });
  let onRequest = (): void => {};
  const requested = new Promise<void>((resolve) => {
    onRequest = resolve;
  });
  const { tracing, lines } = await recordSpan(t, () => onRequest(), { clock });
  const closed = tracing.close();
  await requested;
  await clock.advanceAsync(5_000);
  await closed;
  assert.match(lines[0] ?? '', /^gave up sending the last spans/);
});

/** Returns how many modules of OpenTelemetry a process has loaded when its member serves clients. */
async function loadedWith(flags: Record<string, string>): Promise<number> {
  const entry = new URL('../../index.ts', import.meta.url).href;
  const program = `
    import { registerHooks } from 'node:module';
    const urls = [];
    registerHooks({ load: (url, context, next) => (urls.push(url), next(url, context)) });
    const { startQuorate } = await import(${JSON.stringify(entry)});
    const member = await startQuorate({ inMemory: true, flags: ${JSON.stringify(flags)} });
    const loaded = urls.filter((url) => url.includes('@opentelemetry'));
    await member.stop();
    process.stdout.write(String(loaded.length));`;
  const run = promisify(execFile);
  const { stdout } = await run(process.execPath, ['--input-type=module', '--eval', program]);
  return Number(stdout);
}

test('closing drops a batch that waits for a retry', async (t) => {
  const clock = new ManualClock({ turns: 'automatic' });
  let isRefused = (): void => {};
  const refused = new Promise<void>((resolve) => {
    isRefused = resolve;
  });
  const random = {
    // The exporter draws this number for the length of its pause.
    nextUint32: () => {
      isRefused();
      return 0xffff_ffff;
    },
  };
  const refuse = (call: UnaryCall) => call.fail(GrpcStatus.Unavailable, 'later');
  const { tracing, lines } = await recordSpan(t, refuse, { clock, random });
  const closed = tracing.close();
  await refused;
  await clock.advanceAsync(5_000);
  await closed;
  await nextTurn(deps.clock);
  assert.deepEqual(
    lines.map((line) => line.split(' {')[0]),
    ['gave up sending the last spans', 'failed to export spans'],
  );
});

test('the libraries of OpenTelemetry are loaded only if tracing is on', async () => {
  assert.equal(await loadedWith({}), 0);
  assert.ok((await loadedWith({ 'enable-distributed-tracing': 'true' })) > 0);
});
