import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { ScriptedMembers, statusOf, track } from './testing/scripted-members.ts';

const { Range } = services.KV.methods;
const { MemberList } = services.Cluster.methods;
const { Authenticate } = services.Auth.methods;

test('`waitUntilReady` tries again within half a second, and warns once after ten seconds', async () => {
  const members = new ScriptedMembers();
  members.handle(Range, () => ({}));
  members.down.add('a');
  const ready = track(members.client.waitUntilReady());
  await members.advance(9_999);
  assert.deepEqual([ready.state, members.warnings], ['pending', []]);
  await members.advance(20_000);
  assert.match(members.warnings.join('\n'), /^the client still waits for its cluster: .*refused$/);
  members.down.clear();
  await members.advance(500);
  assert.equal(ready.state, 'resolved');
});

test('`waitUntilReady` accepts a denied read, and fails with other errors, its time limit and its signal', async () => {
  for (const [name, response, state, timeoutsMs] of [
    ['a denied read', statusOf('ErrGRPCPermissionDenied'), 'resolved', [200]],
    ['a missing user', statusOf('ErrGRPCUserEmpty'), 'AuthenticationError', [200]],
    ['no response', undefined, 'UnavailableError', [200, 150]],
  ] as const) {
    const members = new ScriptedMembers(['a'], { timeoutMs: 200 });
    members.handle(Range, () => response);
    const ready = track(members.client.waitUntilReady({ waitMs: 450 }));
    await members.advance(450);
    assert.deepEqual([ready.state, members.of(Range).map(({ timeoutMs }) => timeoutMs)], [state, timeoutsMs], name);
  }
  const [members, controller] = [new ScriptedMembers(), new AbortController()];
  members.down.add('a');
  const ready = track(members.client.waitUntilReady({ signal: controller.signal }));
  await members.advance(1);
  controller.abort();
  await members.advance();
  assert.equal(ready.state, 'AbortError');
});

test('a client takes the URLs of the voters as its endpoints at its interval, also after a failure', async () => {
  const members = new ScriptedMembers(['a'], { findMembersMs: 1_000 });
  members.handle(MemberList, () => statusOf('ErrGRPCPermissionDenied'));
  await members.advance(1_999);
  assert.deepEqual(members.client.endpoints, ['a']);
  const list = [['a', 'b'], ['learner']].map((clientUrls, i) => ({ clientUrls, isLearner: i === 1 }));
  members.handle(MemberList, () => ({ members: list }));
  await members.advance(1);
  assert.deepEqual([members.client.endpoints, await members.leftovers()], [['a', 'b'], 0]);
});

test('a call needs no token if authentication is off, and fails with a wrong password', async () => {
  for (const [symbol, state] of [
    ['ErrGRPCAuthNotEnabled', 'resolved'],
    ['ErrGRPCAuthFailed', 'AuthenticationError'],
  ] as const) {
    const members = new ScriptedMembers(['a'], { credentials: { user: 'u', password: 'p' } });
    members.handle(Authenticate, () => statusOf(symbol));
    members.handle(Range, () => ({}));
    const read = track(members.client.get('k'));
    await members.advance();
    assert.equal(read.state, state);
  }
  for (const credentials of ['user:password', { token: 7 }]) {
    // @ts-expect-error
    assert.throws(() => new ScriptedMembers(['a'], { credentials }), { name: 'InvalidRequestError' });
  }
});

test('a token function that never returns fails after a minute, and does not outlast its client', async () => {
  const members = new ScriptedMembers(['a'], { credentials: { token: () => new Promise(() => {}) } });
  const read = track(members.client.get('k', { timeoutMs: 100_000 }));
  await members.advance(59_999);
  assert.equal(read.state, 'pending');
  await members.advance(1);
  assert.equal(read.message, 'the token function does not return');
  const next = track(members.client.get('k'));
  assert.deepEqual([await members.leftovers(), next.state], [0, 'ClosedError']);
});
