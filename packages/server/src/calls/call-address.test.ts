import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Call, localPeer, metadataOf, type Peer } from '@quorate/transport';
import { addressOf, connectionOf } from './call-address.ts';

const callOf = (peer: Peer, ...lists: string[]) =>
  ({ peer, metadata: metadataOf({ metadata: lists.map((list) => ['x-forwarded-for', list]) }) }) as Call;

test('only a call of the gateway has a forwarded address, which is the last one, and counts as a connection', () => {
  const remote = { address: '10.0.0.1:5', secure: false, certificate: null };
  assert.equal(addressOf(callOf(remote, 'claimed')), '10.0.0.1:5');
  assert.equal(connectionOf(callOf(remote, 'claimed')), remote);
  for (const [name, lists, address] of [
    ['no forwarded address', [], 'in-process'],
    ['one address', ['10.0.0.2'], '10.0.0.2'],
    ['an empty element before the address', [', 10.0.0.2'], '10.0.0.2'],
    ['several lists', ['first', 'claimed, too, 10.0.0.2'], '10.0.0.2'],
  ] as const)
    assert.deepEqual(
      [addressOf(callOf(localPeer, ...lists)), connectionOf(callOf(localPeer, ...lists))],
      [address, address],
      name,
    );
  assert.ok(addressOf(callOf(localPeer, 'x'.repeat(1000))).length <= 129);
});
