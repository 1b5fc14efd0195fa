import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@quorate/base/testing';
import { AutopilotClient, decodeRequest, encodeMessage, signedText } from './protocol.ts';
import { WaitingPeer } from './start/waiting-peer.ts';

const promote = { kind: 'promote', clusterId: 7n, id: 9n } as const;
const clientOf = (text: string | undefined) => new AutopilotClient({ autopilot: async () => text }, undefined);
const urlsOf = (length: number) => Array.from({ length }, (_, i) => `http://m${100 + i}:1`);
const badMessage = { code: 'peer/bad-message' };

test('a status is read as it was written, and each invalid field is rejected', async () => {
  const required = { kind: 'member', id: 1n, leader: 2n, appliedIndex: 3, revision: 4 } as const;
  const status = { ...required, clusterToken: 'a', processId: 2n ** 63n, foundProcessIds: [5n, 6n] };
  for (const value of [true, false]) {
    const whole = {
      ...status,
      refusesJoinToken: value,
      lacksWorkingVoters: value,
      staysLearner: value,
      reachesSought: value,
    };
    assert.deepEqual(await clientOf(encodeMessage(whole)).status('', 1), whole);
  }
  for (const field of Object.keys(status)) {
    const text = JSON.stringify({ ...JSON.parse(encodeMessage(status)), [field]: ['5', 1] });
    await assert.rejects(clientOf(text).status('', 1), badMessage, field);
  }
  for (const kind of ['empty', 'damaged', 'starting'] as const)
    assert.deepEqual(await clientOf(encodeMessage({ kind, id: 1n })).status('', 1), { kind, id: 1n });
  assert.equal(await clientOf(undefined).status('', 1), undefined);
});

test('a response to a change keeps its kind and a bounded reason, and any failure means later', async () => {
  for (const kind of ['later', 'forbidden', 'keep-id'] as const) {
    const response = await clientOf(encodeMessage({ kind, reason: 'x'.repeat(1_001) })).change('', promote, 1);
    assert.deepEqual(response, { kind, reason: 'x'.repeat(1_000) });
  }
  assert.equal((await clientOf('{').change('', promote, 1))?.kind, 'later');
  assert.equal(await clientOf(undefined).change('', promote, 1), undefined);
});

test('a search has at most 64 valid URLs, and a change needs an id', () => {
  const decode = (soughtUrls?: string[]) =>
    decodeRequest(encodeMessage({ kind: 'status', sought: 3n, soughtUrls }, 's'));
  assert.deepEqual(decode(), { kind: 'status', signature: 's', sought: 3n, soughtUrls: [] });
  assert.deepEqual(decode(urlsOf(64)), { ...decode(), soughtUrls: urlsOf(64) });
  for (const urls of [urlsOf(65), ['no URL']]) assert.throws(() => decode(urls), badMessage);
  assert.throws(() => decodeRequest(encodeMessage({ ...promote, id: 0n }, '')), badMessage);
});

test('the signed texts stay those that other releases verify', () => {
  const admit = { ...promote, kind: 'admit', replaces: 3n, name: 'a', peerUrls: ['u'], reason: 'unsigned' } as const;
  assert.deepEqual([{ kind: 'status' } as const, promote, admit].map(signedText), [
    '["status"]',
    '["promote","7","9"]',
    '["admit","7","9","3","a","u"]',
  ]);
});

test('a waiting member grants no change, and remembers at most 32 contacts for 30 seconds', async () => {
  const clock = new ManualClock();
  const peer = new WaitingPeer(clock, { kind: 'damaged', id: 4n });
  const client = new AutopilotClient({ autopilot: (_, text) => peer.autopilot(text) }, undefined);
  assert.deepEqual(await client.status('', 1), { kind: 'damaged', id: 4n });
  assert.deepEqual(await client.change('', promote, 1), { kind: 'later', reason: 'the former leader is starting' });
  clock.advance(5);
  peer.contacted(urlsOf(33));
  clock.advance(30_000);
  peer.contacted(urlsOf(1));
  assert.deepEqual(peer.contacts(), urlsOf(32));
  clock.advance(1);
  assert.deepEqual(peer.contacts(), urlsOf(1));
});
