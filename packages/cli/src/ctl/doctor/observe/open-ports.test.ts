import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterView, type ListedMember } from '@quorate/doctor';
import { codes, examine, listed, responder, textOf } from '@quorate/doctor/testing';
import { isLoopbackUrl } from '@quorate/text-formats';
import { findOpenPorts, type Stranger } from './open-ports.ts';

const local = { clientUrls: ['http://localhost:1'], peerUrls: ['http://localhost:2'] };
const plain = { clientUrls: ['http://m:1'], peerUrls: ['http://m:2'] };
const secure = { clientUrls: ['https://m:1'], peerUrls: ['https://m:2'] };
const [client, peer] = ['warning client-port-open 1', 'warning peer-port-open 1'];

/** @param reactions tells for each URL at which the member responds whether it serves a stranger */
async function examinePorts(urls: Partial<ListedMember>, endpoint: string, reactions: Record<string, boolean>) {
  const responders = [responder(1n, { endpoint, members: [listed(1n, urls)] })];
  const stranger: Stranger = {
    isServed: async (_, url) =>
      reactions[url] ?? (/localhost|127\.0\.0\.1/.test(url) || { problem: 'connection refused' }),
    isLoopback: async (url) => isLoopbackUrl(url),
    routesAllLoopback: true,
    urlOf: (url) => url,
  };
  return examine(responders, { ports: await findOpenPorts(stranger, new ClusterView(responders, [])) });
}

const cases: [name: string, ...Parameters<typeof examinePorts>, expected: string[]][] = [
  ['a default member', local, 'http://127.0.0.1:1', {}, []],
  ['a member that requires certificates', secure, 'https://127.0.0.1:1', {}, []],
  ['a member without TLS', plain, 'http://m:1', { 'http://m:1': true, 'http://m:2': true }, [client, peer]],
  ['a member with users only', plain, 'http://m:1', { 'http://m:1': false, 'http://m:2': true }, [peer]],
  ['TLS without certificates', secure, 'https://m:1', { 'https://m:1': true, 'https://m:2': true }, [client, peer]],
  ['http beside https', secure, 'https://m:1', { 'http://m:1': true }, [client]],
  ['all addresses of this machine', local, 'http://127.0.0.1:1', { 'http://127.254.254.254:1': true }, [client]],
  ['an unlisted address of another machine', local, 'http://m:1', { 'http://m:1': false, 'http://m:2': true }, [peer]],
];
for (const [name, urls, endpoint, reactions, expected] of cases) {
  test(`the doctor names exactly the open ports: ${name}`, async () => {
    const diagnosis = await examinePorts(urls, endpoint, reactions);
    assert.deepEqual(codes(diagnosis), [...expected, 'note no-failure-tolerated']);
    assert.equal(textOf(diagnosis).startsWith('Healthy'), expected.length === 0);
  });
}

test('a peer URL without TLS that the doctor cannot reach is not called healthy', async () => {
  const text = textOf(await examinePorts(plain, 'http://m:1', { 'http://m:1': false }));
  assert.match(text, /^No problem found, but .*Skipped open-ports: a peer URL/s);
});
