import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { GrpcStatus, services } from '@quorate/api';
import { lost, ScriptedMembers, Status, statusOf, track } from '../testing/scripted-members.ts';
import { callPolicies } from './caller.ts';
import { failureOf, isEndpointFailure } from './failure.ts';

const { Range, Put } = services.KV.methods;
const { Authenticate } = services.Auth.methods;
const { Snapshot } = services.Maintenance.methods;

test('a status tells whether a request may have been processed, and whether the endpoint has failed', () => {
  const { Unavailable, Internal, Unknown, Aborted, NotFound } = GrpcStatus;
  const refused = 'stream terminated by RST_STREAM with error code: 7';
  const cases: [Status, string, boolean][] = [
    [new Status(Unavailable, 'connection error: refused', 'unsent'), 'notProcessed', true],
    [new Status(Unavailable, refused, 'refused'), 'notProcessed', true],
    [new Status(Unavailable, 'connection error: refused'), 'lost', true],
    [new Status(Internal, 'connection error: refused'), 'lost', true],
    [
      new Status(Unavailable, 'connection error: desc = "transport: Error while dialing: dial tcp"'),
      'notProcessed',
      true,
    ],
    [
      new Status(Unavailable, 'connection error: desc = "transport: authentication handshake failed: EOF"'),
      'notProcessed',
      true,
    ],
    [new Status(Unavailable, 'connection error: desc = "keepalive ping failed to receive ACK"'), 'lost', true],
    [new Status(Internal, refused), 'lost', true],
    [new Status(Internal, 'grpc: cannot decode'), 'final', false],
    [new Status(Unknown, 'bad gateway'), 'lost', true],
    [new Status(Unknown, statusOf('ErrGRPCEmptyKey').message), 'final', false],
    [new Status(Aborted, 'aborted'), 'lost', false],
    [new Status(NotFound, 'not found'), 'final', false],
    [lost, 'lost', true],
    [statusOf('ErrGRPCTimeout'), 'lost', false],
    [statusOf('ErrGRPCNoLeader'), 'notProcessed', false],
    [statusOf('ErrGRPCInvalidAuthToken'), 'token', false],
  ];
  for (const [{ code, message, unprocessed }, ...expected] of cases)
    assert.deepEqual([failureOf(code, message, unprocessed), isEndpointFailure(code, message)], expected, message);
});

test('a write is sent again if the transport reports it as unprocessed, but not if a proxy has lost its connection', async () => {
  for (const [name, status, state, attempts] of [
    ['an unsent request', new Status(GrpcStatus.Unavailable, 'any text', 'unsent'), 'resolved', 2],
    ['a refused stream', new Status(GrpcStatus.Unavailable, 'any text', 'refused'), 'resolved', 2],
    [
      'a proxy that has lost its connection',
      new Status(GrpcStatus.Unavailable, 'connection error: desc = "error reading from server: EOF"'),
      'UnknownOutcomeError',
      1,
    ],
  ] as const) {
    const members = new ScriptedMembers(['a', 'b']);
    members.handle(Put, (_, { endpoint }) => (endpoint === 'a' ? status : {}));
    const write = track(members.client.call(Put, Put.request.create()));
    await members.advance();
    assert.deepEqual([write.state, members.of(Put).length], [state, attempts], name);
  }
});

test('each endpoint gets an attempt at once, then the pauses grow, and the last problem explains the timeout', async () => {
  const members = new ScriptedMembers(['a', 'b']);
  members.handle(Range, () => statusOf('ErrGRPCTimeout'));
  const read = track(members.client.get('k', { timeoutMs: 810 }));
  await members.advance(560);
  assert.deepEqual(
    members.of(Range).map(({ sentMs }) => sentMs),
    [0, 0, 10, 30, 70, 150, 310, 560],
  );
  assert.equal(members.last(Range).timeoutMs, 250);
  assert.match(read.message, /^the call was not completed within 810 ms: etcdserver: request timed out/);
});

test('a lost response leaves a failed endpoint, and a repeatable write is sent again with doubling pauses', async () => {
  const members = new ScriptedMembers(['a', 'b']);
  members.handle(Range, (_, { endpoint }) => (endpoint === 'a' ? lost : {}));
  const read = track(members.client.get('k'));
  await members.advance();
  assert.deepEqual([read.state, members.sent(Range)], ['resolved', ['a@0', 'b@0']]);
  const { signal } = new AbortController();
  const write = track(members.client.call(Put, Put.request.create(), { policy: callPolicies.repeatableWrite, signal }));
  await members.advance(3_000);
  assert.deepEqual(
    members.of(Put).map(({ sentMs, isOver }) => [sentMs, isOver]),
    [
      [0, true],
      [1_000, true],
      [3_000, false],
    ],
  );
  members.last(Put).respond({});
  await members.advance();
  assert.deepEqual(
    [write.state, getEventListeners(signal, 'abort').length, await members.leftovers()],
    ['resolved', 0, 0],
  );
});

test('an abort cancels the attempt at the server, and an aborted call is never sent', async () => {
  const members = new ScriptedMembers();
  const controller = new AbortController();
  const options = { policy: callPolicies.repeatableWrite, signal: controller.signal };
  const sent = track(members.client.call(Put, Put.request.create(), options));
  await members.advance();
  controller.abort();
  const unsent = track(members.client.call(Put, Put.request.create(), options));
  await members.advance();
  assert.deepEqual(
    [sent.state, unsent.state, members.of(Put).map(({ isOver }) => isOver)],
    ['AbortError', 'AbortError', [true]],
  );
  assert.equal(await members.leftovers(), 0);
});

test('a call tries three new tokens, and a failing token function three times', async () => {
  let tokens = 0;
  const members = new ScriptedMembers(['a'], { credentials: { token: () => `t${++tokens}` } });
  members.handle(Range, () => statusOf('ErrGRPCInvalidAuthToken'));
  members.handle(Put, () => statusOf('ErrGRPCPermissionDenied'));
  const read = track(members.client.get('k'));
  await members.advance();
  const write = track(members.client.put('k', 'v'));
  await members.advance();
  assert.deepEqual(
    members.exchanges.map(({ metadata }) => metadata.token),
    ['t1', 't2', 't3', 't4', 't4'],
  );
  assert.deepEqual([read.state, write.state], ['AuthenticationError', 'PermissionDeniedError']);
  const timesMs: number[] = [];
  const token = () => Promise.reject(new RangeError(String(timesMs.push(failing.clock.nowMs()))));
  const failing: ScriptedMembers = new ScriptedMembers(['a'], { credentials: { token } });
  const call = track(failing.client.get('k'));
  await failing.advance(1_000);
  assert.deepEqual([timesMs, call.state], [[0, 40, 120], 'RangeError']);
  const stream = track(failing.client.stream(Snapshot, {}).next());
  await failing.advance();
  assert.deepEqual(
    [stream.state, stream.message],
    ['UnavailableError', 'the client cannot get a token: RangeError: 4'],
  );
});

test('a simple token that a new connection leaves unanswered for a second is replaced, and other tokens are not', async () => {
  for (const [name, prefix, respondsFirst, expected] of [
    ['a simple token without a response', 'abc.', false, ['abc.1@0', 'abc.1@2000', 'abc.2@3000']],
    ['a simple token with a response', 'abc.', true, ['abc.1@0', 'abc.1@2000', 'abc.1@2000']],
    ['a JWT without a response', 'a.jwt.', false, ['a.jwt.1@0', 'a.jwt.1@2000']],
  ] as const) {
    const members = new ScriptedMembers(['a'], { credentials: { user: 'u', password: 'p' } });
    members.handle(Authenticate, () => ({ token: prefix + members.of(Authenticate).length }));
    const controller = new AbortController();
    const { signal } = controller;
    track(members.client.get('k'));
    await members.advance(2_000);
    members.last(Range).respond({});
    members.disconnect('a');
    track(members.client.get('k', { signal }));
    track(members.client.maintenance.status({ signal }));
    await members.advance();
    if (respondsFirst) {
      members.last(Range).respond({});
      track(members.client.get('k', { signal }));
    }
    await members.advance(3_000);
    assert.deepEqual(
      members.of(Range).map(({ metadata, sentMs }) => `${metadata.token}@${sentMs}`),
      expected,
      name,
    );
    assert.equal(members.of(services.Maintenance.methods.Status).length, 1, name);
    members.disconnect('a');
    await members.advance(100);
    // Without active calls, the client closes long before the timer of the token ends.
    controller.abort();
    await Promise.all([members.client.close(), members.advance(500)]);
    assert.equal(await members.leftovers(), 0, name);
  }
});

async function openStream(options = {}, members = new ScriptedMembers()) {
  const stream = members.client.stream(Snapshot, {}, options);
  const first = track(stream.next());
  await members.advance();
  return { members, stream, first, server: members.last(Snapshot) };
}

test('a stream pauses its server at 32 responses or 4 MiB, and resumes it below the half', async () => {
  for (const [count, bytes] of [
    [32, 1],
    [4, 1024 * 1024 - 4],
  ] as const) {
    const { members, stream, server } = await openStream();
    assert.deepEqual([server.metadata, server.hasAllRequests], [{}, true]);
    const paused = [];
    for (let i = 0; i < count; i++) {
      server.respond({ blob: new Uint8Array(bytes) });
      paused.push(server.isPaused);
    }
    await members.advance();
    let taken = 1;
    for (; server.isPaused; taken++) await stream.next();
    assert.deepEqual([paused.indexOf(true) + 1, taken], [count, count / 2 + 1]);
    await stream.return();
    await members.advance();
    assert.ok(server.isOver);
  }
});

test('a stream ends with its status, its signal or its client, and is repeated only for its first token', async () => {
  const controller = new AbortController();
  const aborted = await openStream({ signal: controller.signal, needsLeader: true, staysOpen: true });
  assert.deepEqual([aborted.server.metadata, aborted.server.hasAllRequests], [{ hasleader: 'true' }, false]);
  aborted.server.respond({});
  aborted.server.respond({});
  await aborted.members.advance();
  controller.abort();
  await assert.rejects(aborted.stream.next(), { name: 'AbortError' });

  const { signal } = new AbortController();
  const closed = await openStream({ signal });
  await closed.members.leftovers();
  const late = await openStream({}, closed.members);
  assert.deepEqual(
    [closed.first.state, late.first.state, getEventListeners(signal, 'abort')],
    ['ClosedError', 'ClosedError', []],
  );

  const moved = await openStream({}, new ScriptedMembers(['a', 'b']));
  moved.server.respond(statusOf('ErrGRPCNoLeader'));
  await moved.members.advance();
  assert.deepEqual([moved.first.state, moved.members.connected], ['UnavailableError', ['b']]);

  for (const [responses, streams] of [
    [0, 2],
    [1, 1],
  ] as const) {
    const { members, stream, server, first } = await openStream(
      {},
      new ScriptedMembers(['a'], { credentials: { token: 't' } }),
    );
    members.handle(Snapshot, () => statusOf('ErrGRPCInvalidAuthToken'));
    if (responses > 0) server.respond({});
    server.respond(statusOf('ErrGRPCInvalidAuthToken'));
    const failed = responses > 0 ? track(stream.next()) : first;
    await members.advance();
    assert.deepEqual([failed.state, members.of(Snapshot).length], ['AuthenticationError', streams]);
  }
});
