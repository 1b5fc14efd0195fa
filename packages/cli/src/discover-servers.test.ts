import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { type DiscoveryOptions, discoverServers } from './discover-servers.ts';

const secure = '_etcd-client-ssl._tcp.example.org';
const plain = '_etcd-client._tcp.example.org';
const at = (target: string, port: number) => ({ target, port, priority: 1, weight: 2 });

function discover(known: Record<string, ReturnType<typeof at>[]>, overrides: Partial<DiscoveryOptions> = {}) {
  const options = { discoveryDomain: 'example.org', discoverySuffix: '', acceptsInsecure: false, trustedCaFile: '' };
  const records = async (name: string) => known[name] ?? Promise.reject(new Error(`lookup ${name}: no such host`));
  return discoverServers(silentLogger, { ...options, ...overrides }, { records });
}

test('servers with TLS are found, and others only if they are accepted', async () => {
  const records = { [secure]: [at('a.example.org.', 1)], [plain]: [at('b.example.org.', 2)] };
  assert.deepEqual(await discover(records), [
    { host: 'a.example.org', port: 1, priority: 1, weight: 2, isSecure: true },
  ]);
  const all = await discover(records, { acceptsInsecure: true });
  assert.deepEqual(
    all.map(({ port }) => port),
    [1, 2],
  );
  assert.deepEqual(await discover({ [plain]: [at('b', 2)] }), []);
  assert.deepEqual(await discover({}, { discoveryDomain: '' }), []);
});

test('a suffix is part of the service name, and without any record the error has the reasons', async () => {
  const found = await discover({ '_etcd-client-ssl-x._tcp.example.org': [at('a', 1)] }, { discoverySuffix: 'x' });
  assert.equal(found.length, 1);
  await assert.rejects(discover({}), {
    message: `dns lookup errors: lookup ${secure}: no such host and lookup ${plain}: no such host`,
  });
});
