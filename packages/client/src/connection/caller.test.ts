import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errors, GrpcStatus } from '@quorate/api';
import { FakeCluster, type FakeResponse } from '../testing/fake-cluster.ts';
import type { CallPolicy } from './call-types.ts';
import { callPolicies } from './caller.ts';

const request = new Uint8Array(1);
const status = (symbol: keyof typeof errors): FakeResponse => {
  const { sentCode, message } = errors[symbol];
  return { code: sentCode, message };
};
const lostResponse: FakeResponse = { code: GrpcStatus.Unavailable, message: 'the peer closed the connection' };

/** Makes a call and advances the clock until it ends. @returns 'ok' or the name of the error */
async function outcome(cluster: FakeCluster, policy: CallPolicy, timeoutMs?: number): Promise<string> {
  let result: string | undefined;
  cluster.caller.send('/a', request, policy, { timeoutMs }).then(
    () => {
      result = 'ok';
    },
    (error: Error) => {
      result = error.name;
    },
  );
  for (let i = 0; result === undefined && i < 2_000; i++) await cluster.clock.advanceAsync(10);
  return result ?? 'pending';
}

test('a write whose response is lost is sent once, and its outcome is unknown', async () => {
  const cluster = new FakeCluster(['a', 'b']);
  for (const server of cluster.servers.values()) server.respond = () => lostResponse;
  assert.equal(await outcome(cluster, callPolicies.write), 'UnknownOutcomeError');
  assert.equal(cluster.requests.length, 1);
});

test('a read whose response is lost is sent again', async () => {
  const cluster = new FakeCluster(['a', 'b']);
  let responses = 0;
  for (const server of cluster.servers.values()) {
    server.respond = () => (responses++ < 3 ? lostResponse : new Uint8Array(0));
  }
  assert.equal(await outcome(cluster, callPolicies.read), 'ok');
  assert.equal(cluster.requests.length, 4);
});

test('a write that no server has processed is sent to the next endpoint', async () => {
  for (const problem of ['ErrGRPCNoLeader', 'ErrGRPCNotCapable', 'ErrGRPCNotSupportedForLearner'] as const) {
    const cluster = new FakeCluster(['a', 'b', 'c']);
    cluster.server('a').respond = () => status(problem);
    cluster.server('b').respond = () => status(problem);
    for (let i = 0; i < 10; i++) assert.equal(await outcome(cluster, callPolicies.write), 'ok', problem);
    assert.equal(cluster.requests.at(-1)?.endpoint, 'c');
  }
});

test('a write that accepts the errors of servers still passes over learners, unless there is nothing else', async () => {
  const policy = { ...callPolicies.write, acceptsErrors: true } as const;
  const cluster = new FakeCluster(['a', 'b', 'c']);
  for (const name of ['a', 'b']) cluster.server(name).respond = () => status('ErrGRPCNotSupportedForLearner');
  for (let i = 0; i < 10; i++) assert.equal(await outcome(cluster, policy), 'ok');
  cluster.server('c').respond = () => status('ErrGRPCNotSupportedForLearner');
  assert.notEqual(await outcome(cluster, policy), 'ok');
  const other = new FakeCluster(['a', 'b']);
  for (const server of other.servers.values()) server.respond = () => status('ErrGRPCNoLeader');
  assert.notEqual(await outcome(other, policy), 'ok');
  assert.equal(other.requests.length, 1);
});

test('a repeatable write that may have been applied never ends with an error that says the contrary', async () => {
  const cluster = new FakeCluster(['a']);
  let responses = 0;
  cluster.server('a').respond = () => (responses++ === 0 ? lostResponse : status('ErrGRPCNoSpace'));
  assert.equal(await outcome(cluster, callPolicies.repeatableWrite), 'UnknownOutcomeError');
  assert.equal(await outcome(cluster, callPolicies.repeatableWrite), 'NoSpaceError');
});

test('a repeatable write that may have been applied has an unknown outcome if no new token can be fetched', async () => {
  let responses = 0;
  const cluster = new FakeCluster(['a'], async () => {
    if (responses > 0) throw new Error('the issuer is down');
    return 'token';
  });
  cluster.server('a').respond = () => (responses++ === 0 ? lostResponse : status('ErrGRPCInvalidAuthToken'));
  assert.equal(await outcome(cluster, callPolicies.repeatableWrite), 'UnknownOutcomeError');
});

test('a repeatable write is sent again while a member does not complete it', async () => {
  const cluster = new FakeCluster(['a']);
  let responses = 0;
  cluster.server('a').respond = ({ path }) => {
    if (path !== '/a') return new Uint8Array(0);
    return responses++ === 0 ? 'none' : new Uint8Array(0);
  };
  const startMs = cluster.clock.nowMs();
  assert.equal(await outcome(cluster, callPolicies.repeatableWrite), 'ok');
  assert.ok(cluster.clock.nowMs() - startMs < 1_100);
});

test('a call fails at once if no endpoint has ever been reachable, and later waits for one', async () => {
  const cluster = new FakeCluster(['a', 'b']);
  for (const server of cluster.servers.values()) server.accepts = false;
  assert.equal(await outcome(cluster, callPolicies.read), 'UnavailableError');
  assert.ok(cluster.clock.nowMs() < 100, String(cluster.clock.nowMs()));
  cluster.server('b').accepts = true;
  assert.equal(await outcome(cluster, callPolicies.read), 'ok');
  cluster.server('b').accepts = false;
  cluster.disconnect('b');
  const startMs = cluster.clock.nowMs();
  assert.equal(await outcome(cluster, callPolicies.write, 3_000), 'UnavailableError');
  assert.ok(cluster.clock.nowMs() - startMs >= 3_000);
  assert.equal(cluster.requests.length, 1, 'the write was never sent');
});

test('an endpoint that does not respond delays the first call by a quarter of a second', async () => {
  const cluster = new FakeCluster(['a', 'b']);
  cluster.server('a').accepts = 'silent';
  assert.equal(await outcome(cluster, callPolicies.write), 'ok');
  assert.ok(cluster.clock.nowMs() <= 260, String(cluster.clock.nowMs()));
});

test('a server that falls silent is replaced within a second, for reads that wait and for later writes', async () => {
  const cluster = new FakeCluster(['a', 'b']);
  assert.equal(await outcome(cluster, callPolicies.read), 'ok');
  const silent = cluster.requests[0]?.endpoint ?? '';
  cluster.server(silent).respond = () => 'none';
  cluster.server(silent).accepts = 'silent';
  const startMs = cluster.clock.nowMs();
  assert.equal(await outcome(cluster, callPolicies.read), 'ok');
  assert.ok(cluster.clock.nowMs() - startMs <= 1_000, `${cluster.clock.nowMs() - startMs} ms`);
  assert.equal(await outcome(cluster, callPolicies.write), 'ok');
  assert.notEqual(cluster.requests.at(-1)?.endpoint, silent);
});

test('a write to a server that falls silent fails after three seconds, and not after its timeout', async () => {
  const cluster = new FakeCluster(['a', 'b']);
  await outcome(cluster, callPolicies.read);
  const silent = cluster.requests[0]?.endpoint ?? '';
  cluster.server(silent).respond = () => 'none';
  cluster.server(silent).accepts = 'silent';
  const startMs = cluster.clock.nowMs();
  assert.equal(await outcome(cluster, callPolicies.write), 'UnknownOutcomeError');
  assert.ok(cluster.clock.nowMs() - startMs <= 3_200, `${cluster.clock.nowMs() - startMs} ms`);
});

test('a slow response does not make the client leave a server that answers probes', async () => {
  const cluster = new FakeCluster(['a']);
  cluster.server('a').respond = ({ path }) => (path === '/a' ? 'none' : new Uint8Array(0));
  assert.equal(await outcome(cluster, callPolicies.write, 5_000), 'UnknownOutcomeError');
  assert.ok(cluster.clock.nowMs() >= 5_000);
});

test('a rejected token is renewed once for all calls, and wrong credentials fail', async () => {
  let fetched = 0;
  const cluster = new FakeCluster(['a'], async () => `token ${++fetched}`);
  cluster.server('a').respond = ({ metadata }) =>
    metadata.token === 'token 2' ? new Uint8Array(0) : status('ErrGRPCInvalidAuthToken');
  const calls = Array.from({ length: 5 }, () => cluster.caller.send('/a', request, callPolicies.write));
  for (let i = 0; i < 20; i++) await cluster.clock.advanceAsync(10);
  await Promise.all(calls);
  assert.equal(fetched, 2);
  // A client without a limit would succeed in the end.
  cluster.server('a').respond = () => (fetched < 20 ? status('ErrGRPCInvalidAuthToken') : new Uint8Array(0));
  assert.equal(await outcome(cluster, callPolicies.read), 'AuthenticationError');
  assert.ok(fetched <= 6);
});

test('a client with a certificate and a password signs in when authentication begins', async () => {
  let fetched = 0;
  const cluster = new FakeCluster(['a'], async () => (fetched++ === 0 ? '' : 'token'));
  const denied = () => status('ErrGRPCPermissionDenied');
  cluster.server('a').respond = ({ metadata }) => (metadata.token === 'token' ? new Uint8Array(0) : denied());
  assert.equal(await outcome(cluster, callPolicies.write), 'ok');
  cluster.server('a').respond = denied;
  assert.equal(await outcome(cluster, callPolicies.write), 'PermissionDeniedError');
  assert.equal(fetched, 2);
});

test('a client with a certificate repeats a request that met a change of users', async () => {
  const cluster = new FakeCluster(['a']);
  let responses = 0;
  cluster.server('a').respond = () => (responses++ === 0 ? status('ErrGRPCAuthOldRevision') : new Uint8Array(0));
  assert.equal(await outcome(cluster, callPolicies.write), 'ok');
  cluster.server('a').respond = () => status('ErrGRPCUserEmpty');
  assert.equal(await outcome(cluster, callPolicies.write), 'AuthenticationError');
  assert.equal(cluster.requests.length, 3);
});

test('a closed client rejects calls, and ends those that wait', async () => {
  const cluster = new FakeCluster(['a']);
  cluster.server('a').accepts = 'silent';
  const waiting = assert.rejects(cluster.caller.send('/a', request, callPolicies.read), { name: 'ClosedError' });
  await cluster.clock.advanceAsync(10);
  cluster.balancer.close();
  await waiting;
  await assert.rejects(cluster.caller.send('/a', request, callPolicies.read), { name: 'ClosedError' });
  assert.equal(cluster.clock.timerCount, 0);
});

test('a stream on a connection that the client leaves ends as unavailable, and not as if the client were closed', async () => {
  const cluster = new FakeCluster(['a']);
  const ends: [number, string][] = [];
  const onEnd = (code: number, message: string) => void ends.push([code, message]);
  cluster.caller.stream('/a', { needsLeader: false, onOpen() {}, onMessage() {}, onEnd }).start();
  await cluster.clock.advanceAsync(10);
  cluster.disconnect('a');
  await cluster.clock.advanceAsync(10);
  assert.deepEqual(ends, [[GrpcStatus.Unavailable, 'connection reset']]);
});

test('an aborted signal ends a call with its reason', async () => {
  const cluster = new FakeCluster(['a']);
  cluster.server('a').respond = () => 'none';
  const controller = new AbortController();
  const call = cluster.caller.send('/a', request, callPolicies.write, { signal: controller.signal });
  await cluster.clock.advanceAsync(10);
  const reason = new Error('no longer needed');
  controller.abort(reason);
  await assert.rejects(call, reason);
  await assert.rejects(cluster.caller.send('/a', request, callPolicies.write, { signal: controller.signal }), reason);
  assert.equal(cluster.requests.length, 1);
});

test('a write waits for the watches before it until its timeout, and not for later ones', async () => {
  const cluster = new FakeCluster(['a']);
  const { beginnings } = cluster.caller.parts;
  const onCreated = beginnings.add();
  beginnings.add()();
  assert.equal(await outcome(cluster, callPolicies.write, 3_000), 'UnavailableError');
  assert.equal(cluster.requests.length, 0);
  cluster.clock.setTimer(2_000, onCreated);
  const written = outcome(cluster, callPolicies.write);
  beginnings.add();
  assert.equal(await written, 'ok');
});

test('the creation of a watch resumes the writes that wait for it, and looks at no other write', async (t) => {
  const cluster = new FakeCluster(['a']);
  const { beginnings } = cluster.caller.parts;
  const pairs = Array.from({ length: 100 }, () => ({
    onCreated: beginnings.add(),
    written: cluster.caller.send('/a', request, callPolicies.write),
  }));
  await cluster.clock.advanceAsync(10);
  const { mock } = t.mock.method(beginnings, 'isPending');
  for (const [i, { onCreated }] of pairs.entries()) {
    assert.equal(cluster.requests.length, i);
    onCreated();
    await cluster.clock.advanceAsync(10);
  }
  await Promise.all(pairs.map(({ written }) => written));
  assert.ok(mock.callCount() <= 2 * pairs.length, `${mock.callCount()} checks`);
});

test('a call is repeated although onRepeat throws', async (t) => {
  const cluster = new FakeCluster(['a', 'b']);
  const report = t.mock.method(cluster.caller.parts.warnings, 'report');
  let responses = 0;
  for (const server of cluster.servers.values()) server.respond = () => (responses++ < 1 ? lostResponse : request);
  const call = cluster.caller.send('/a', request, callPolicies.read, { onRepeat: () => assert.fail('broken') });
  await cluster.clock.advanceAsync(1000);
  await call;
  assert.match(String(report.mock.calls[0]?.arguments[0]), /^the callback onRepeat has failed: .*broken/);
});
