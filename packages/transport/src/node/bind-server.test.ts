import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type ListenOptions } from 'node:net';
import { networkInterfaces } from 'node:os';
import { type TestContext, test } from 'node:test';
import { sharedResolver } from '@quorate/base/node';
import { bindServer, type ListenAddress, type Listener } from './bind-server.ts';
import { peerOfSocket } from './net-byte-stream.ts';

const hasIpv6 = Object.values(networkInterfaces()).some((list) => list?.some(({ address }) => address === '::1'));
const skip = !hasIpv6 && 'this machine has no IPv6';

function bind(t: TestContext, address: ListenAddress, siblings: ListenAddress[] = [], server = createServer()) {
  t.after(() => void server.close());
  return bindServer(server, address, siblings);
}

/** Connects, and returns the host that the server sees. */
async function clientHost({ server, port }: Listener, host: string): Promise<string> {
  const client = connect(port, host);
  const [[socket]] = await Promise.all([once(server, 'connection'), once(client, 'connect')]);
  const { address } = peerOfSocket(socket);
  for (const each of [client, socket]) each.destroy();
  return address.replace(/:\d+$/, '');
}

test('each wildcard accepts IPv4 and IPv6, and an IPv4 client keeps its address', { skip }, async (t) => {
  for (const host of ['0.0.0.0', '::', '', '::ffff:0:0']) {
    const listener = await bind(t, { host });
    assert.equal(await clientHost(listener, '127.0.0.1'), '127.0.0.1');
    assert.equal(await clientHost(listener, '::1'), '[::1]');
  }
});

test('each wildcard accepts IPv4 if the kernel has no IPv6', async (t) => {
  for (const host of ['0.0.0.0', '::', '']) {
    const server = createServer();
    const listen = server.listen.bind(server);
    t.mock.method(server, 'listen', (options: ListenOptions) => {
      if (options.host !== '::') return listen(options);
      process.nextTick(() => server.emit('error', Object.assign(new Error('no IPv6'), { code: 'EAFNOSUPPORT' })));
      return server;
    });
    assert.equal(await clientHost(await bind(t, { host }, [], server), '127.0.0.1'), '127.0.0.1');
  }
});

test('0.0.0.0 leaves its port to an IPv6 address of the same list', { skip }, async (t) => {
  const { port, close } = await bind(t, {});
  await close();
  await bind(t, { host: '0.0.0.0', port }, [{ host: '::1', port }]);
  assert.equal(await clientHost(await bind(t, { host: '::1', port }), '::1'), '[::1]');
});

test('a port that is in use is reported with the given address', async (t) => {
  const { port, address } = await bind(t, { host: '0.0.0.0' });
  assert.equal(address, `0.0.0.0:${port}`);
  await assert.rejects(bind(t, { host: '0.0.0.0', port }), { code: 'EADDRINUSE', address: '0.0.0.0' });
});

test('a name stands for its IPv4 address, even if the resolver prefers IPv6', async (t) => {
  t.mock.method(sharedResolver, 'forward', async () => ['::1', '127.0.0.1']);
  assert.match((await bind(t, { host: 'localhost' })).address, /^127\.0\.0\.1:/);
});
