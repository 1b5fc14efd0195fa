import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, get, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { freePorts } from '@quorate/harness';
import type { RunningMember, StartOptions } from './start-member.ts';
import { startQuorate } from './start-quorate.ts';

async function statusOf(url: string, headers: OutgoingHttpHeaders = {}): Promise<number | undefined> {
  const [response] = (await once(get(url, { agent: false, headers }), 'response')) as [IncomingMessage];
  response.resume();
  return response.statusCode;
}

/** Returns a logger, and a promise that resolves when it logs the message. */
function loggerUntil(message: string): { readonly logger: StartOptions['logger']; readonly logged: Promise<void> } {
  let logged = () => {};
  const promise = new Promise<void>((resolve) => {
    logged = resolve;
  });
  const info = (text: string) => {
    if (text === message) logged();
  };
  return { logger: { ...silentLogger, info }, logged: promise };
}

test('while the second of two members is missing, clients wait, but metrics and health are served', async (t) => {
  const [peerA, peerB, client, metrics] = (await freePorts(4)) as [number, number, number, number];
  const peers = [`http://127.0.0.1:${peerA}`, `http://127.0.0.1:${peerB}`] as const;
  const start = (name: 'a' | 'b', logger = silentLogger) =>
    startQuorate({
      inMemory: true,
      logger,
      clientUrls: [`http://127.0.0.1:${name === 'a' ? client : 0}`],
      peerUrls: [peers[name === 'a' ? 0 : 1]],
      flags: {
        name,
        'initial-cluster': `a=${peers[0]},b=${peers[1]}`,
        ...(name === 'a' ? { 'listen-metrics-urls': `http://127.0.0.1:${metrics}` } : {}),
      },
    });
  const { logger, logged } = loggerUntil('now serving peer/client/metrics');
  const first = start('a', logger);
  const started: RunningMember[] = [];
  t.after(() => Promise.all(started.map((member) => member.stop())));
  await logged;
  let isServed = false;
  const waiting = statusOf(`http://127.0.0.1:${client}/version`).finally(() => {
    isServed = true;
  });
  assert.equal(await statusOf(`http://127.0.0.1:${metrics}/health`), 503);
  assert.equal(await statusOf(`http://127.0.0.1:${metrics}/health?serializable=true`), 200);
  assert.equal(await statusOf(`http://127.0.0.1:${metrics}/livez`), 200);
  assert.equal(await statusOf(`http://127.0.0.1:${metrics}/metrics`), 200);
  const readiness = statusOf(`http://127.0.0.1:${metrics}/readyz`);
  assert.equal(isServed, false);
  started.push(...(await Promise.all([first, start('b')])));
  assert.equal(await waiting, 200);
  assert.equal(await readiness, 200);
});

test('a client port in use is reported before anything is written', async (t) => {
  const taken = await startQuorate({ inMemory: true });
  t.after(() => taken.stop());
  const messages: string[] = [];
  const logger = { ...silentLogger, info: (text: string) => messages.push(text) };
  await assert.rejects(startQuorate({ inMemory: true, logger, clientUrls: taken.clientUrls }), { code: 'EADDRINUSE' });
  assert.deepEqual(messages, ['configuring client listeners', 'closing etcd server', 'closed etcd server']);
});

test('a member that starts without data refuses the check of another, and lets other requests wait', async (t) => {
  // This peer accepts the member's own check and never answers it.
  const silentPeer = createServer().listen(0, '127.0.0.1');
  t.after(() => silentPeer.close());
  await once(silentPeer, 'listening');
  const [port] = (await freePorts(1)) as [number];
  const url = `http://127.0.0.1:${port}`;
  const cluster = `a=${url},b=http://127.0.0.1:${(silentPeer.address() as AddressInfo).port}`;
  const abort = new AbortController();
  const flags = { name: 'a', 'initial-cluster': cluster };
  const start = startQuorate({ inMemory: true, peerUrls: [url], flags, signal: abort.signal });
  t.after(() => {
    abort.abort();
    return assert.rejects(start);
  });
  const [check] = (await once(silentPeer, 'request')) as [IncomingMessage];
  const waiting = statusOf(`${url}/members`);
  assert.equal(await statusOf(`${url}/members`, { prefer: check.headers.prefer }), 503);
  check.socket.destroy();
  assert.equal(await waiting, 200);
});
