import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrpcStatus, services } from '@quorate/api';
import { ScriptedMembers, Status, statusOf, track } from '../testing/scripted-members.ts';

const { Range, Put } = services.KV.methods;
const { Check } = services.Health.methods;
const { Watch } = services.Watch.methods;
const { Snapshot } = services.Maintenance.methods;

async function connectTo(...endpoints: string[]) {
  const members = new ScriptedMembers(endpoints);
  members.handle(Range, () => ({}));
  await Promise.all([members.client.get('k'), members.advance()]);
  members.exchanges.length = 0;
  return members;
}

const attempts = ({ connections }: ScriptedMembers) =>
  connections.map(({ endpoint, openedMs }) => `${endpoint}@${openedMs}`).join(' ');

test('rounds of refused connections have growing pauses, and end when no call waits', async () => {
  const members = await connectTo('a', 'b');
  members.down.add('a').add('b');
  members.disconnect('a');
  await members.advance();
  assert.deepEqual([attempts(members), members.connected], ['a@0', []]);
  const read = track(members.client.get('k', { timeoutMs: 1_300 }));
  await members.advance(5_000);
  assert.equal(attempts(members), 'a@0 b@0 a@0 b@25 a@25 b@75 a@75 b@175 a@175 b@375 a@375 b@775 a@775 a@1275 b@1275');
  assert.match(read.message, /within 1300 ms: a: connection refused; b: connection refused$/);
  assert.equal(await members.leftovers(), 0);
});

test('while no endpoint responds, further attempts follow with growing pauses, and at most eight stay open', async () => {
  const members = new ScriptedMembers(['a', 'b']);
  members.silent.add('a').add('b');
  members.handle(Range, () => ({}));
  const read = track(members.client.get('k'));
  await members.advance(6_500);
  assert.equal(attempts(members), 'a@0 b@250 a@500 b@750 a@1000 b@1500 a@2000 b@2750 a@3500 b@4500 a@5500 b@6500');
  assert.deepEqual(
    members.connections.flatMap(({ isClosed }, i) => (isClosed ? [i] : [])),
    [2, 3],
  );
  members.connections[0]?.observer.onLost('timed out');
  members.silent.delete('a');
  await members.advance(1_000);
  assert.deepEqual([read.state, members.connected], ['resolved', ['a']]);
  members.connections[1]?.observer.onReady();
  await Promise.all([members.client.get('k'), members.advance()]);
  assert.deepEqual([members.sent(Range), await members.leftovers()], [['a@7500', 'a@7500'], 0]);
});

test('a round ends with its last first attempt, and a close ends the attempts and the waiting calls', async () => {
  const members = new ScriptedMembers(['a']);
  members.silent.add('a');
  const first = track(members.client.get('k'));
  await members.advance(300);
  members.connections[1]?.observer.onLost('refused');
  await members.advance();
  assert.equal(first.state, 'pending');
  await members.advance(300);
  members.connections[0]?.observer.onLost('timed out');
  await members.advance();
  assert.deepEqual([first.state, members.connected], ['UnavailableError', []]);
  const second = track(members.client.get('k'));
  await members.advance(100);
  assert.deepEqual([members.connected, await members.leftovers(), second.state], [['a'], 0, 'ClosedError']);
});

test('a connection stays while its endpoint is listed, and otherwise only until its writes have ended', async () => {
  const members = await connectTo('a', 'b');
  const { client } = members;
  members.handle(Range, (_, { endpoint }) => (endpoint === 'a' ? undefined : {}));
  const [read, write] = [track(client.get('k')), track(client.put('k', 'v'))];
  client.setEndpoints(['c', 'a', 'a']);
  client.setEndpoints([]);
  await members.advance();
  assert.deepEqual([client.endpoints, attempts(members)], [['c', 'a'], 'a@0']);
  client.setEndpoints(['c']);
  await members.advance();
  assert.deepEqual([read.state, write.state, members.connected], ['resolved', 'pending', ['a', 'c']]);
  members.last(Put).respond({});
  await members.advance();
  assert.deepEqual([write.state, members.connected], ['resolved', ['c']]);
  members.silent.add('d');
  client.setEndpoints(['d']);
  await members.advance();
  assert.deepEqual(members.connected, ['d']);
  client.setEndpoints(['e']);
  assert.deepEqual(members.connected, [], 'no call waits');
  client.setEndpoints(['d']);
  const waiting = track(client.get('k'));
  client.setEndpoints(['f']);
  await members.advance();
  assert.deepEqual([waiting.state, members.connected], ['resolved', ['f']]);
});

test('a silent member gets a probe after 300 ms, and keeps its connection if it responds before another one', async () => {
  const members = await connectTo('a', 'b');
  members.silent.add('a').add('b');
  const write = track(members.client.put('k', 'v'));
  await members.advance(749);
  assert.deepEqual([members.sent(Check), attempts(members)], [['a@300'], 'a@0']);
  await members.advance(1);
  const read = track(members.client.get('k'));
  await members.advance(149);
  assert.deepEqual([attempts(members), members.sent(Range)], ['a@0 b@750', []]);
  members.silent.delete('a');
  members.last(Check).respond({});
  await members.advance(1);
  assert.deepEqual([read.state, write.state, members.connected], ['resolved', 'pending', ['a']]);
  members.silent.add('a');
  await members.advance(900);
  assert.equal(members.connected.at(-1), 'b', 'a second silence is noticed too');
  assert.equal(await members.leftovers(), 0);
});

test('a write on a replaced connection waits as long as its server sends something', async () => {
  for (const closesEarly of [false, true]) {
    const members = await connectTo('a', 'b');
    members.silent.add('a');
    const write = track(members.client.put('k', 'v'));
    await members.advance(1_000);
    members.last(Check).respond({});
    // A client that closes waits one more second for the write.
    await members.advance(closesEarly ? 2_749 : 3_749);
    assert.deepEqual([write.state, members.connected], ['pending', ['a', 'b']]);
    if (!closesEarly) await members.advance(1);
    assert.equal(await members.leftovers(), 0);
    assert.match(write.message, closesEarly ? /unknown.*closed/ : /unknown: the endpoint does not respond/);
  }
});

test('open streams get a probe every five seconds, and an idle connection gets none', async () => {
  const members = await connectTo('a');
  await members.advance(900);
  assert.equal(members.clock.timerCount, 0);
  track(members.client.maintenance.snapshot()[Symbol.asyncIterator]().next());
  await members.advance(10_000);
  assert.deepEqual(members.sent(Check), ['a@5100', 'a@10200']);
});

test('a probe that finds no leader moves the calls that need one, but no snapshot', async () => {
  const gateway = new Status(GrpcStatus.Unavailable, 'unexpected HTTP status 502');
  const cases: [name: string, Status, stream: 'watch' | 'both', endpoints: string[], expected: string][] = [
    ['no leader, and a second endpoint', statusOf('ErrGRPCNoLeader'), 'watch', ['a', 'b'], 'a@0 b@5100'],
    ['an HTTP error of a proxy', gateway, 'watch', ['a'], 'a@0 a@5100'],
    ['no leader during a snapshot', statusOf('ErrGRPCNoLeader'), 'both', ['a'], 'a@0'],
    ['a denied probe', statusOf('ErrGRPCPermissionDenied'), 'watch', ['a', 'b'], 'a@0'],
  ];
  for (const [name, status, stream, endpoints, expected] of cases) {
    const members = await connectTo(...endpoints);
    members.handle(Check, () => status);
    members.client.watch('k');
    if (stream === 'both') track(members.client.stream(Snapshot, {}).next());
    members.handle(services.Maintenance.methods.Status, () => ({}));
    await members.advance(5_200);
    assert.equal(attempts(members), expected, name);
    assert.equal(members.of(Watch).length, members.connections.length, name);
  }
  const members = await connectTo('a');
  members.handle(Check, () => statusOf('ErrGRPCNoLeader'));
  track(members.client.maintenance.status());
  await members.advance(1_000);
  assert.equal(attempts(members), 'a@0');
});

test('the only endpoint gets new connections with growing pauses, but not because of its load', async () => {
  const members = await connectTo('a');
  for (const stepMs of [49, 1, 99, 1, 199, 1, 5_001, 50]) {
    await members.advance(stepMs);
    members.client.avoidEndpoint('no leader');
    await members.advance();
  }
  await members.advance(2_000);
  members.client.avoidEndpoint(statusOf('ErrGRPCRequestTooManyRequests').message);
  await members.advance();
  assert.deepEqual([attempts(members), members.connected], ['a@0 a@50 a@150 a@350 a@5351 a@5401', ['a']]);
});

test('the client avoids an endpoint for a second, and prefers the one that has failed first', async () => {
  const members = await connectTo('a', 'b');
  for (const stepMs of [0, 10, 990, 0]) {
    await members.advance(stepMs);
    members.client.avoidEndpoint('no leader');
    await members.advance();
  }
  assert.equal(attempts(members), 'a@0 b@0 a@1000');
});

/** Endpoint `a` needs 100 ms for each response, and the first call has just shown that. */
async function slowlyConnected(prepare: (members: ScriptedMembers) => unknown = () => {}) {
  const members = await connectTo('a', 'b');
  members.delaysMs.set('a', 100).set('b', 1);
  prepare(members);
  await Promise.all([members.client.get('k'), members.advance(100)]);
  return members;
}

test('the client leaves a slow endpoint after three and nine probes, with its reads and watches but no write', async () => {
  const members = await slowlyConnected(({ client }) => client.watch('k', { fromRevision: 1 }));
  await members.advance(3_850);
  members.handle(Range, () => undefined);
  const write = track(members.client.put('k', 'v'));
  track(members.client.get('k'));
  assert.deepEqual(
    [attempts(members), members.sent(Check).filter((one) => one.startsWith('b')).length],
    ['a@0 a@940 b@940', 9],
  );
  await members.advance(100);
  assert.deepEqual(
    [members.sent(Range).at(-1), members.sent(Watch), members.sent(Put)],
    ['b@4000', ['a@0', 'b@4050'], ['a@3950']],
  );
  assert.deepEqual(members.connected, ['a', 'b']);
  members.last(Put).respond({});
  await members.advance();
  assert.deepEqual([write.state, members.connected], ['resolved', ['b']]);
});

test('the client stays if the other endpoint cannot serve, or if its own calls explain the delay', async () => {
  const failing = (status: Status) => (members: ScriptedMembers) =>
    members.handle(Check, (_, { endpoint }) => (endpoint === 'b' ? status : {}));
  const snapshot = ({ client }: ScriptedMembers) => track(client.stream(Snapshot, {}).next());
  const heavy = (count: number) => (members: ScriptedMembers) => {
    members.handle(Put, () => ({}));
    members.handle(services.KV.methods.Compact, () => ({}));
    track(members.client.compact(1));
    for (let i = 1; i < count; i++) track(members.client.put('k', 'v'.repeat(64 * 1024)));
  };
  const cases: [(members: ScriptedMembers) => unknown, string][] = [
    [failing(new Status(GrpcStatus.Unimplemented, 'unknown service')), 'b'],
    [failing(statusOf('ErrGRPCNoLeader')), 'a'],
    [snapshot, 'a'],
    [heavy(11), 'b'],
    [heavy(12), 'a'],
    [({ client }) => client.setEndpoints(['a', 'c']), 'a'],
  ];
  for (const [change, expected] of cases) {
    const members = await slowlyConnected();
    await members.advance(1_000);
    change(members);
    await members.advance(4_000);
    assert.deepEqual(members.connected, [expected], String(change));
  }
  const blocked = await slowlyConnected(snapshot);
  const recovered = await slowlyConnected();
  recovered.delaysMs.set('a', 1);
  for (const members of [blocked, recovered]) {
    await members.advance(2_000);
    assert.equal(attempts(members), 'a@0');
  }
});

test('only a slow call among several endpoints starts probes, and a close or a lost connection ends them', async () => {
  for (const [name, endpoints, delayMs, probes] of [
    ['a call that is just fast enough', ['a', 'b'], 19, 0],
    ['a slow call', ['a', 'b'], 20, 1],
    ['a slow call to the only endpoint', ['a'], 20, 0],
  ] as const) {
    const members = await connectTo(...endpoints);
    members.delaysMs.set('a', delayMs);
    await Promise.all([members.client.get('k'), members.client.get('k'), members.advance(100)]);
    assert.equal(members.of(Check).length, probes, name);
  }
  const [closed, broken] = [await slowlyConnected(), await slowlyConnected()];
  await closed.advance(1_000);
  assert.equal(await closed.leftovers(), 0);
  await broken.advance(1_000);
  broken.connections[0]?.observer.onLost('connection reset');
  await broken.advance();
  assert.deepEqual(broken.connected, []);
});
