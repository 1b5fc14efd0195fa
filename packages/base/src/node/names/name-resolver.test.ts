import assert from 'node:assert/strict';
import dns from 'node:dns';
import { type TestContext, test } from 'node:test';
import { startNameServer, waitUntil, type Zone } from '@quorate/harness';
import { HostsFile } from './hosts-file.ts';
import { NameResolver } from './name-resolver.ts';
import type { NameSource } from './name-sources.ts';
import { systemLookupsMax } from './system-lookup.ts';

const zone: Zone = (name, type) => {
  if (name.startsWith('silent') || (name === 'firewall' && type === 'AAAA')) return 'silent';
  if (name.startsWith('broken')) return 'failure';
  if (name === '3.0.0.10.in-addr.arpa') return { PTR: 'dns.example' };
  return ['both', 'dns', 'firewall', 'listed'].includes(name) ? { A: '10.0.0.2' } : undefined;
};

async function open(t: TestContext, sources: NameSource[], timeoutMs = 30_000) {
  const server = await startNameServer(zone);
  const system = t.mock.method(dns.promises, 'lookup', async (name: string) => {
    if (name === 'dns') throw new Error('unknown');
    return [{ address: '10.0.0.9' }];
  }).mock;
  const resolver = new NameResolver({
    resolvConf: () => ({ servers: [`127.0.0.1:${server.port}`], search: [], ndots: 1, timeoutMs, attempts: 2 }),
    hosts: () => new HostsFile('10.0.0.1 listed silent-listed xn--bcher-kva'),
    sourcesOf: () => sources,
  });
  t.after(() => {
    resolver.cancel();
    server.close();
  });
  return { server, system, resolver };
}

test('the hosts file and spellings of addresses need neither a query nor a thread', async (t) => {
  const { server, system, resolver } = await open(t, ['files', 'dns', 'other']);
  for (const host of ['listed', 'bücher', '10.1', '0xa.0.0.1', '167772161'])
    assert.deepEqual(await resolver.forward(host), ['10.0.0.1']);
  assert.deepEqual([server.queries, system.callCount()], [[], 0]);
});

test('the names of an address come from DNS when the hosts file has none', async (t) => {
  const { resolver } = await open(t, ['files', 'dns']);
  assert.deepEqual(await resolver.reverse('10.0.0.3'), ['dns.example']);
  assert.equal((await resolver.reverse('10.0.0.1'))[0], 'listed');
});

test('an unknown name fails as in dns.lookup, and without a thread', async (t) => {
  const { system, resolver } = await open(t, ['files', 'dns']);
  await assert.rejects(resolver.forward('none'), { code: 'ENOTFOUND', message: 'getaddrinfo ENOTFOUND none' });
  for (const name of ['a..b', 'dns\0.example']) await assert.rejects(resolver.forward(name), { code: 'ENOTFOUND' });
  await assert.rejects(resolver.forward('broken'), { code: 'EAI_AGAIN' });
  assert.equal(system.callCount(), 0);
});

test('a later source gets the names that DNS does not know, and an earlier source also wins over DNS', async (t) => {
  const later = await open(t, ['dns', 'other']);
  assert.deepEqual(
    [await later.resolver.resolve('none'), await later.resolver.resolve('both')],
    ['10.0.0.9', '10.0.0.2'],
  );
  const { resolver } = await open(t, ['other', 'dns']);
  assert.deepEqual([await resolver.resolve('both'), await resolver.resolve('dns')], ['10.0.0.9', '10.0.0.2']);
});

test('a name whose server is silent fails after its attempts, and never gets a thread', async (t) => {
  const { server, system, resolver } = await open(t, ['other', 'dns', 'files', 'other'], 300);
  const [, listed] = await Promise.all([
    assert.rejects(resolver.forward('silent'), { code: 'EAI_AGAIN' }),
    resolver.forward('silent-listed'),
  ]);
  assert.deepEqual([listed, system.callCount()], [['10.0.0.1'], 0]);
  await waitUntil(
    'two attempts for two types',
    30_000,
    () => server.queries.filter((one) => one === 'silent').length === 4,
  );
});

test('the name of the machine resolves although the server before its source is silent', async (t) => {
  const { resolver } = await open(t, ['dns', 'local'], 300);
  assert.equal(await resolver.resolve('silent'), '10.0.0.9');
});

test('a server without records leaves a name to the next server, which delays it little if it is silent', async (t) => {
  const empty = await startNameServer(() => ({}));
  const full = await startNameServer((name) => (name === 'known' ? { A: '10.0.0.2', SRV: 'known:1' } : 'silent'));
  t.after(() => [empty, full].map((server) => server.close()));
  const servers = [empty, full].map(({ port }) => `127.0.0.1:${port}`);
  const resolver = new NameResolver({
    resolvConf: () => ({ servers, search: [], ndots: 1, timeoutMs: 3_600_000, attempts: 2 }),
    hosts: () => new HostsFile('fd00::1 dual\n10.0.0.1 dual'),
    sourcesOf: () => ['files', 'dns'],
  });
  assert.deepEqual(await resolver.forward('known'), ['10.0.0.2']);
  assert.equal((await resolver.services('known'))[0]?.port, 1);
  await assert.rejects(resolver.forward('unknown'), { code: 'ENOTFOUND' });
  assert.deepEqual(
    [await resolver.resolve('dual'), await resolver.resolve('dual', ['fd00::1'])],
    ['10.0.0.1', 'fd00::1'],
  );
});

test('names that hang delay no other name, and fail when they are cancelled', async (t) => {
  const { resolver } = await open(t, ['dns']);
  const hanging = Array.from({ length: 8 }, (_, i) => assert.rejects(resolver.forward(`silent${i % 6}`)));
  assert.deepEqual(await Promise.all(['dns', 'firewall'].map((name) => resolver.resolve(name))), [
    '10.0.0.2',
    '10.0.0.2',
  ]);
  resolver.cancel();
  await Promise.all(hanging);
  assert.equal(await resolver.resolve('dns'), '10.0.0.2');
});

test('lookups of the system above the limit wait without a thread, and cancelled ones never begin', async (t) => {
  const { system, resolver } = await open(t, ['local']);
  const ends: (() => void)[] = [];
  system.mockImplementation(
    () => new Promise<{ address: string }[]>((resolve) => ends.push(() => resolve([{ address: '10.0.0.9' }]))),
  );
  const cancelled = ['g', 'g', 'h', 'i', 'j'].map((name) => assert.rejects(resolver.forward(name)));
  resolver.cancel();
  await Promise.all(cancelled);
  const waiting = resolver.resolve('k');
  assert.equal(ends.length, systemLookupsMax);
  for (const end of ends.splice(0)) end();
  await waitUntil('the next lookup', 30_000, () => ends.length === 1);
  ends[0]?.();
  assert.equal(await waiting, '10.0.0.9');
  assert.deepEqual(
    system.calls.map((call) => call.arguments[0]),
    ['g', 'h', 'k'],
  );
});
