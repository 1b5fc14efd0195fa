import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type Server } from 'node:net';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { type LogFields, SeededRandom, silentLogger } from '@quorate/base';
import { waitUntil } from '@quorate/harness';
import { listenOnLoopback } from '../testing/servers.ts';
import { type Endpoint, EndpointPicker } from './endpoint-picker.ts';
import { findEndpoints, refuseSelfForwarding } from './endpoints.ts';
import { type GatewayConfig, readGatewayFlags } from './gateway-flags.ts';
import { startForwarder } from './tcp-forwarder.ts';

const at = (port: number, priority = 0, weight = 0): Endpoint => ({ host: '127.0.0.1', port, priority, weight });
const portsOf = (picker: EndpointPicker, count: number) => Array.from({ length: count }, () => picker.pick()?.port);

function read(...args: string[]): GatewayConfig {
  const config = readGatewayFlags(['start', ...args]);
  assert.ok(!('text' in config));
  return config;
}

/** Starts a server that sends its name and then echoes all data. */
async function serve(t: TestContext, name: string, port = 0): Promise<{ server: Server; port: number }> {
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.write(`${name} `);
    socket.pipe(socket);
  });
  return { server, port: await listenOnLoopback(t, server, port) };
}

const exchange = (port: number, message: string): Promise<string> => text(connect(port, '127.0.0.1').end(message));

/** Returns the port of a server that has stopped. */
async function stoppedPort(t: TestContext): Promise<number> {
  const { server, port } = await serve(t, 'gone');
  await once(server.close(), 'close');
  return port;
}

test('without weights the reachable servers with the best priority are used in turn', () => {
  const [a, b, c] = [at(1, 1), at(2, 1), at(3, 2)] as const;
  const picker = new EndpointPicker([a, b, c], new SeededRandom(1));
  assert.deepEqual(portsOf(picker, 4), [1, 2, 1, 2]);
  picker.inactive.add(a);
  assert.deepEqual(portsOf(picker, 2), [2, 2]);
  picker.inactive.add(b);
  assert.deepEqual(portsOf(picker, 1), [3]);
  picker.inactive.add(c);
  assert.equal(picker.pick(), undefined);
  picker.inactive.delete(a);
  assert.deepEqual(portsOf(picker, 1), [1]);
});

test('connections are distributed by weight, and servers without a weight get a small share', () => {
  const picker = new EndpointPicker([at(1, 0, 1), at(2, 0, 3), at(3, 0, 0)], new SeededRandom(2));
  const counts = new Map<number | undefined, number>();
  for (const port of portsOf(picker, 10_000)) counts.set(port, (counts.get(port) ?? 0) + 1);
  const [one = 0, three = 0, none = 0] = [1, 2, 3].map((port) => counts.get(port));
  assert.ok(three / one > 2.7 && three / one < 3.3, `${three} to ${one}`);
  assert.ok(none > 50 && none < 200, `${none}`);
});

test('bytes are forwarded in both directions, and an unreachable server is skipped until it is back', async (t) => {
  const running = await serve(t, 'live');
  const stopped = await stoppedPort(t);
  const lines: string[] = [];
  const log = (message: string, fields?: LogFields) => lines.push(`${message} ${fields?.address}`);
  const picker = new EndpointPicker([at(stopped), at(running.port)], new SeededRandom(3));
  const logger = { ...silentLogger, info: log, warn: log };
  const gateway = await startForwarder(logger, picker, { host: '127.0.0.1', port: 0, retryDelayMs: 20 });
  t.after(() => gateway.stop());
  assert.equal(await exchange(gateway.port, 'hello'), 'live hello');
  assert.equal(lines[0], `deactivated endpoint 127.0.0.1:${stopped}`);
  assert.equal(await exchange(gateway.port, 'again'), 'live again');
  await serve(t, 'back', stopped);
  await waitUntil('the activation', 15_000, () => lines.includes(`activated 127.0.0.1:${stopped}`));
  const responses = [await exchange(gateway.port, 'x'), await exchange(gateway.port, 'x')];
  assert.deepEqual(responses.sort(), ['back x', 'live x']);
});

test('if no server is reachable, the client is disconnected', async (t) => {
  const stopped = await stoppedPort(t);
  const picker = new EndpointPicker([at(stopped)], new SeededRandom(4));
  const gateway = await startForwarder(silentLogger, picker, { host: '127.0.0.1', port: 0, retryDelayMs: 60_000 });
  t.after(() => gateway.stop());
  const socket = connect(gateway.port, '127.0.0.1');
  socket.on('error', () => {});
  await once(socket, 'close');
});

test('the gateway has the flags of etcd, and rejects others with its messages', async () => {
  const config = read('--endpoints=http://h:1,i:2', '--endpoints', 'j:3', '--insecure-discovery', '--retry-delay=5s');
  assert.deepEqual(config.endpoints, ['http://h:1', 'i:2', 'j:3']);
  assert.equal(config.retryDelayMs, 5_000);
  assert.equal(config.acceptsInsecure, true);
  const found = await findEndpoints(silentLogger, config);
  assert.deepEqual(
    found.map(({ host, port }) => `${host}:${port}`),
    ['h:1', 'i:2', 'j:3'],
  );
  assert.throws(() => read('--foo'), /Error: unknown flag: --foo\n/);
  assert.throws(() => read('--retry-delay=x'), /invalid argument "x" for "--retry-delay" flag/);
  await assert.rejects(findEndpoints(silentLogger, read('--endpoints=h')), /error parsing endpoint "h"/);
});

test('a gateway that would forward to itself is rejected', async () => {
  await assert.rejects(refuseSelfForwarding('foo', []), /failed to validate listen address: foo/);
  await assert.rejects(
    refuseSelfForwarding('127.0.0.1:5', [at(6), at(5)]),
    /SRV or endpoint \(127.0.0.1:5->127.0.0.1:5\) should not resolve to the gateway listen addr \(127.0.0.1:5\)/,
  );
  await refuseSelfForwarding('127.0.0.1:5', [at(6)]);
});

test('the gateway refuses a CA file that would verify nothing', async () => {
  for (const flags of [[], ['--discovery-srv=localhost', '--insecure-discovery']])
    await assert.rejects(findEndpoints(silentLogger, read('--trusted-ca-file=ca', ...flags)), {
      code: 'gateway/trust',
    });
});
