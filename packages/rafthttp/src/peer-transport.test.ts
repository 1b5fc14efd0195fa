import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { createEntry, createMessage, type Message, type MessageInit, MessageType } from '@quorate/raft';
import { MetricsRegistry } from '@quorate/telemetry';
import { encodeMessage } from './codec/message-codec.ts';
import { encodeSizedMessage } from './codec/message-stream-codec.ts';
import type { PeerLimits } from './peer-limits.ts';
import type { MemberPeerSource } from './peer-source.ts';
import { type ListeningPeerTransport, makePeerTransport } from './peer-transport.ts';
import { FakeNetwork, type FakeStream } from './testing/fake-network.ts';
import { countedSnapshot, RecordingSource } from './testing/recording-source.ts';

const a = 0xan;
const b = 0xbn;
const unknownId = 0xcn;
const clusterId = 0xc1n;
const urlA = 'http://a:1';
const urlB = 'http://b:1';

/** Creates a message from a to b. */
function message(type: MessageType, init: Omit<MessageInit, 'type'> = {}): Message {
  return createMessage({ type, from: a, to: b, term: 2, ...init });
}

function append(index: number, init: Omit<MessageInit, 'type'> = {}): Message {
  const entries = [createEntry(2, index + 1, 0, Uint8Array.of(index))];
  return message(MessageType.MsgApp, { logTerm: 2, index, entries, commit: index, ...init });
}

function snapshot(): Message {
  const confState = { voters: [a, b], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  return message(MessageType.MsgSnap, {
    snapshot: { data: Uint8Array.of(1), metadata: { confState, index: 9, term: 2 } },
  });
}

interface Node {
  readonly source: RecordingSource;
  readonly transport: ListeningPeerTransport;
  readonly metrics: MetricsRegistry;
}

let clock: ManualClock;
let network: FakeNetwork;
/** The log of member a. */
let lines: string[];
let nodes: Node[];

const log = (text: string) => void lines.push(text);
const timesLogged = (text: string) => lines.filter((line) => line === text).length;

function node(id: bigint, url: string, limits: Partial<PeerLimits> = {}, member?: MemberPeerSource): Node {
  const source = new RecordingSource(id, clusterId);
  const metrics = new MetricsRegistry();
  const logger = id === a ? { debug() {}, info: log, warn: log, error: log } : silentLogger;
  const options = { serverVersion: '3.7.1', peerUrls: [url], limits };
  const transport = makePeerTransport({ clock, logger, metrics, dialer: network }, options, source, member);
  network.handlers.set(url, transport.handler);
  const made = { source, transport, metrics };
  nodes.push(made);
  return made;
}

/** Creates two members that know each other, with all four streams open. */
async function connected(limits: Partial<PeerLimits> = {}): Promise<[Node, Node]> {
  const pair: [Node, Node] = [node(a, urlA, limits), node(b, urlB, limits)];
  pair[0].transport.setPeer(b, [urlB]);
  pair[1].transport.setPeer(a, [urlA]);
  // The first attempt of a fails, since b does not know it yet.
  await clock.advanceAsync(150);
  assert.equal(network.streams.filter((stream) => stream.isOpen).length, 4);
  return pair;
}

/** Returns the stream on which a sends to b. */
function streamTo(kind: 'msgapp' | 'message'): FakeStream {
  const [stream] = network.openStreams(`/raft/stream/${kind}/b`);
  assert.ok(stream, `b has a ${kind} stream open`);
  return stream;
}

/** Sends the messages, and waits until the network is idle. */
async function send(from: Node, messages: Message[]): Promise<void> {
  from.transport.send(messages);
  await clock.settleAsync();
}

/** Opens another append stream at a with the headers of b, and ignores its data. */
async function openStreamAsB(): Promise<void> {
  const path = '/raft/stream/msgapp/b';
  const headers = network.requests.find((each) => each.path === path)?.headers ?? {};
  network.openStream({ method: 'GET', url: urlA, path, headers }, { answered() {}, data() {}, ended() {} });
  await clock.settleAsync();
}

function value(of: Node, metric: string): string | undefined {
  return new RegExp(`^${metric.replace(/[{}]/g, '\\$&')} (.*)$`, 'm').exec(of.metrics.expose())?.[1];
}

beforeEach(() => {
  clock = new ManualClock();
  network = new FakeNetwork(clock);
  lines = [];
  nodes = [];
});

afterEach(async () => {
  for (const { transport } of nodes) await transport.stop();
  assert.equal(clock.timerCount, 0, 'a stopped transport leaves no timer');
});

describe('the channel of a message', () => {
  test('is the msgapp stream for appends, the message stream for all others, and a POST without streams', async () => {
    const [one, two] = await connected();
    const posts = network.count('/raft');
    await send(one, [append(4), message(MessageType.MsgHeartbeat, { commit: 3 })]);
    assert.deepEqual(two.source.messages, [append(4), message(MessageType.MsgHeartbeat, { commit: 3 })]);
    assert.ok(streamTo('msgapp').written > 10 && streamTo('message').written > 10);
    assert.equal(network.count('/raft'), posts);

    network.hangs = (request) => request.path.startsWith('/raft/stream/');
    streamTo('msgapp').cut();
    await send(one, [append(5)]);
    assert.deepEqual(two.source.messages.at(-1), append(5), 'an append goes on the other stream');
    streamTo('message').cut();
    await send(one, [append(6)]);
    assert.deepEqual(two.source.messages.at(-1), append(6));
    assert.equal(network.count('/raft'), posts + 1);
  });

  test('does not exist for messages to id 0, to the member itself, to removed members and to unknown ones', async () => {
    const [one, two] = await connected();
    one.source.removed.add(b);
    one.transport.send([append(1), message(MessageType.MsgApp, { to: 0n }), message(MessageType.MsgApp, { to: a })]);
    await send(one, [message(MessageType.MsgApp, { to: unknownId })]);
    assert.deepEqual(two.source.messages, []);
    assert.deepEqual(one.source.unreachable, []);
  });

  test('carries only the last of several acknowledgements in a batch for the same member', async () => {
    const [one, two] = await connected();
    const acks = [1, 2, 3].map((index) => message(MessageType.MsgAppResp, { index }));
    const heartbeat = message(MessageType.MsgHeartbeatResp);
    const other = message(MessageType.MsgAppResp, { to: unknownId, index: 9 });
    await send(one, [acks[0] as Message, heartbeat, acks[1] as Message, acks[2] as Message, other]);
    assert.deepEqual(two.source.messages, [heartbeat, acks[2]]);
  });

  test('never delivers messages that raft must not receive', async () => {
    const [, two] = await connected();
    const stream = streamTo('message');
    const forged = message(MessageType.MsgStorageAppendResp, { from: 0xffff_ffff_ffff_ffffn, term: 0, index: 99 });
    const misled = message(MessageType.MsgHeartbeat, { to: unknownId });
    const local = message(MessageType.MsgHup);
    const future = message(40 as MessageType);
    two.source.removed.add(0xdn);
    const removed = message(MessageType.MsgHeartbeat, { from: 0xdn });
    for (const each of [forged, misled, local, future, removed, snapshot()]) stream.write(encodeSizedMessage(each));
    await clock.settleAsync();
    assert.deepEqual(two.source.messages, []);
    stream.write(encodeSizedMessage(message(MessageType.MsgTimeoutNow)));
    await clock.settleAsync();
    assert.equal(two.source.messages.length, 1);
  });
});

describe('streams', () => {
  test('the request for a stream has the headers of etcd', async () => {
    await connected();
    const request = network.requests.find((each) => each.path === '/raft/stream/msgapp/a');
    assert.deepEqual(request?.headers, {
      'X-Server-From': 'a',
      'X-Server-Version': '3.7.1',
      'X-Min-Cluster-Version': '3.0.0',
      'X-Etcd-Cluster-Id': 'c1',
      'X-Peerurls': urlA,
      'X-Raft-To': 'b',
    });
  });

  test('a stream is opened again at most every 100 ms, and after a failure with the next URL', async () => {
    const one = node(a, urlA);
    one.transport.setPeer(b, ['http://b:2', urlB]);
    node(b, 'http://b:3').transport.setPeer(a, [urlA]);
    await clock.advanceAsync(0);
    network.requests.length = 0;
    await clock.advanceAsync(1000);
    const dials = network.requests.filter((request) => request.path === '/raft/stream/msgapp/a');
    assert.ok(dials.length >= 10 && dials.length <= 11, `${dials.length} attempts in a second`);
    for (const [i, dial] of dials.entries()) assert.ok(i === 0 || dial.atMs - (dials[i - 1]?.atMs ?? 0) >= 100);
    assert.deepEqual(new Set(network.requests.map(({ url }) => url)), new Set([urlB, 'http://b:2']));
  });

  test('a stream that breaks after a while is opened again at once', async () => {
    const [one] = await connected();
    await clock.advanceAsync(2000);
    const before = network.count('/raft/stream/msgapp/b');
    streamTo('msgapp').cut();
    await clock.advanceAsync(1);
    assert.equal(network.count('/raft/stream/msgapp/b'), before + 1);
    assert.equal(network.openStreams('/raft/stream/msgapp/b').length, 1);
    assert.ok(one.transport.activeSince(b) !== undefined);
  });

  test('heartbeats every 1.667 s keep the streams open', async () => {
    const [one, two] = await connected();
    const streams = [...network.streams];
    const before = streamTo('msgapp').written;
    await clock.advanceAsync(60_000);
    assert.ok(streams.every((stream) => stream.isOpen));
    assert.equal(streamTo('msgapp').written - before, 36);
    assert.deepEqual([...one.source.messages, ...two.source.messages], []);
  });

  test('a pause of both processes closes no stream, but a stream that stays silent ends a second later', async () => {
    await connected();
    const [silent, other] = [streamTo('message'), streamTo('msgapp')];
    silent.isStuck = true;
    clock.skip(7_000);
    await clock.advanceAsync(900);
    assert.deepEqual([silent.isOpen, other.isOpen], [true, true]);
    await clock.advanceAsync(200);
    assert.deepEqual([silent.isOpen, other.isOpen], [false, true]);
  });

  test('a reader that receives nothing for 5 s opens another stream, which replaces the old one', async () => {
    const [one, two] = await connected();
    const old = streamTo('message');
    const opened = network.count('/raft/stream/message/b');
    old.isStuck = true;
    await clock.advanceAsync(4_700);
    assert.equal(network.count('/raft/stream/message/b'), opened);
    await clock.advanceAsync(2_000);
    assert.equal(network.count('/raft/stream/message/b'), opened + 1);
    assert.ok(!old.isOpen);
    await send(one, [message(MessageType.MsgHeartbeat)]);
    assert.equal(two.source.messages.length, 1);
  });

  test('a new stream of the same peer closes the previous one', async () => {
    const [one, two] = await connected();
    const old = streamTo('msgapp');
    one.transport.send([append(1)]);
    // b has restarted: it opens a stream before a notices the end of the old one.
    await openStreamAsB();
    assert.ok(!old.isOpen);
    assert.equal(timesLogged('closed TCP streaming connection with remote peer'), 1);
    assert.equal(two.source.messages.length, 1);
  });

  test('invalid data ends a stream, which is then opened again', async () => {
    const [, two] = await connected();
    await clock.advanceAsync(1000);
    const old = streamTo('msgapp');
    old.write(Uint8Array.of(9));
    await clock.advanceAsync(1);
    assert.ok(!old.isOpen);
    assert.ok(streamTo('msgapp').isOpen);
    assert.equal(value(two, 'etcd_network_peer_received_failures_total{From="a"}'), '1');
  });

  for (const [version, works] of [
    ['3.7.9', true],
    ['3.4.23', true],
    ['2.1.0', true],
    ['2.0.9', false],
    ['nonsense', false],
    [undefined, false],
  ] as const) {
    test(`the stream of a member with version ${version} is ${works ? 'accepted' : 'rejected'}`, async () => {
      const one = node(a, urlA);
      network.handlers.set(urlB, { handle: () => assert.fail('the network answers') });
      const headers: Record<string, string> = version === undefined ? {} : { 'X-Server-Version': version };
      const attach = () => ({ flushed() {}, closed() {} });
      network.respondWith = () => ({ kind: 'stream', headers, attach });
      one.transport.setPeer(b, [urlB]);
      await clock.settleAsync();
      assert.equal(one.transport.activeSince(b) !== undefined, works);
    });
  }
});

describe('a peer that does not keep up', () => {
  test('4096 messages can wait; further ones are dropped, and raft gets one report that the peer is unreachable', async () => {
    const [one, two] = await connected({ streamBufferBytes: 100 });
    streamTo('msgapp').isStuck = true;
    const burst = Array.from({ length: 5000 }, (_, i) => append(i));
    await send(one, burst);
    assert.deepEqual(one.source.unreachable, [b]);
    assert.equal(timesLogged('dropped internal Raft message since sending buffer is full'), 1);
    const dropped = Number(value(one, 'etcd_network_peer_sent_failures_total{To="b"}'));
    assert.ok(dropped > 890 && dropped < 905, `${dropped} dropped`);
    streamTo('msgapp').isStuck = false;
    streamTo('msgapp').flush();
    await clock.settleAsync();
    assert.deepEqual(two.source.messages, burst.slice(0, 5000 - dropped), 'waiting messages arrive in order');
  });

  test('there are no reports after a stop, when the node may not exist any more', async () => {
    const [one] = await connected({ streamBufferBytes: 100 });
    streamTo('msgapp').isStuck = true;
    one.transport.send(Array.from({ length: 5000 }, (_, i) => append(i)));
    await one.transport.stop();
    await clock.settleAsync();
    assert.deepEqual(one.source.unreachable, []);
  });

  test('the bytes in the socket exceed the limit by at most one message', async () => {
    const [one] = await connected({ streamBufferBytes: 10_000 });
    const stream = streamTo('msgapp');
    stream.isStuck = true;
    const entries = [createEntry(2, 1, 0, new Uint8Array(3000))];
    one.transport.send(Array.from({ length: 100 }, (_, i) => append(i, { entries })));
    assert.ok(stream.queuedBytes >= 10_000 && stream.queuedBytes < 13_200, `${stream.queuedBytes} bytes`);
  });

  test('an append that raft repeats is sent again only after the first one was sent', async () => {
    const [one, two] = await connected({ streamBufferBytes: 100 });
    streamTo('msgapp').isStuck = true;
    const probe = append(4);
    for (let heartbeat = 0; heartbeat < 50; heartbeat++) one.transport.send([{ ...probe }]);
    one.transport.send([append(3), probe]);
    streamTo('msgapp').isStuck = false;
    streamTo('msgapp').flush();
    await clock.settleAsync();
    assert.deepEqual(two.source.messages, [probe, append(3), probe]);
    await send(one, [probe]);
    assert.equal(two.source.messages.length, 4);
  });

  test('a stream that is not read for 5 s is closed, and raft gets a report about the waiting messages', async () => {
    const [one, two] = await connected({ streamBufferBytes: 100 });
    // Only the time limit of the writer may close the stream.
    two.transport.removePeer(a);
    one.transport.setPeer(b, [urlB]);
    await clock.advanceAsync(10);
    await openStreamAsB();
    const stream = streamTo('msgapp');
    stream.isStuck = true;
    one.source.unreachable.length = 0;
    one.transport.send([append(1), append(2), append(3)]);
    await clock.advanceAsync(4_000);
    assert.ok(stream.isOpen);
    await clock.advanceAsync(4_000);
    assert.ok(!stream.isOpen);
    assert.deepEqual(one.source.unreachable, [b]);
  });

  test('a stream that closes with waiting messages is reported to raft', async () => {
    const [one] = await connected();
    streamTo('message').isStuck = true;
    one.transport.send([message(MessageType.MsgHeartbeat)]);
    one.transport.removePeer(b);
    await clock.settleAsync();
    assert.deepEqual(one.source.unreachable, [b]);
  });
});

test('a peer that has not started is dialed rarely, and at once when it connects', async () => {
  const one = node(a, urlA);
  one.transport.setPeer(b, [urlB]);
  await clock.advanceAsync(2_500);
  assert.equal(network.requests.filter((request) => request.path.startsWith('/raft/stream/')).length, 2 * 2);
  node(b, urlB).transport.setPeer(a, [urlA]);
  await clock.advanceAsync(10);
  assert.equal(network.streams.filter((stream) => stream.isOpen).length, 4);
});

test('a peer that has served is dialed often, because it may not know the address of this member', async () => {
  const member = double<MemberPeerSource>({ members: () => [{ id: b, clientUrls: ['http://b:2'] }] });
  node(a, urlA, {}, member).transport.setPeer(b, [urlB]);
  await clock.advanceAsync(950);
  assert.equal(network.requests.filter((request) => request.path.startsWith('/raft/stream/')).length, 2 * 10);
});

describe('POSTs', () => {
  test('one is active until the peer responds, and 64 can wait; further ones are dropped', async () => {
    const [one, two] = [node(a, urlA), node(b, urlB)];
    network.hangs = (request) => request.path.startsWith('/raft/stream/');
    one.transport.setPeer(b, [urlB]);
    const votes = Array.from({ length: 70 }, (_, i) => message(MessageType.MsgVote, { index: i }));
    await send(one, votes);
    assert.deepEqual(one.source.unreachable, [b]);
    assert.equal(two.source.messages.length, 65);
    assert.ok(one.transport.activeSince(b) !== undefined, 'a successful POST makes the peer active');
    const post = network.requests.find((request) => request.path === '/raft');
    assert.equal(post?.headers['Content-Type'], 'application/protobuf');
    assert.deepEqual(post?.body, encodeMessage(votes[0] as Message));
    assert.equal(post?.headers['X-Raft-To'], undefined);
  });

  test('four are active once the peer has responded', async () => {
    const [one] = [node(a, urlA), node(b, urlB)];
    network.hangs = (request) => request.path.startsWith('/raft/stream/');
    one.transport.setPeer(b, [urlB]);
    await send(one, [message(MessageType.MsgVote)]);
    network.hangs = () => true;
    await send(
      one,
      Array.from({ length: 10 }, () => message(MessageType.MsgVote)),
    );
    assert.equal(network.requests.filter((request) => request.path === '/raft').length, 1 + 4);
  });

  test('four are active while the peer responds, although its streams cannot be opened', async () => {
    const [one] = [node(a, urlA), node(b, urlB)];
    network.hangs = (request) => request.path.startsWith('/raft/stream/');
    one.transport.setPeer(b, [urlB]);
    await clock.advanceAsync(4_000);
    await send(one, [message(MessageType.MsgVote)]);
    await clock.advanceAsync(1_500);
    assert.equal(one.transport.activeSince(b), undefined);
    network.hangs = () => true;
    await send(
      one,
      Array.from({ length: 10 }, () => message(MessageType.MsgVote)),
    );
    assert.equal(network.requests.filter((request) => request.path === '/raft').length, 1 + 4);
  });

  test('a waiting message is dropped if a later one says more, but no entry, proposal or rejection is', async () => {
    const [one, two] = [node(a, urlA), node(b, urlB)];
    network.hangs = (request) => request.path.startsWith('/raft/stream/');
    one.transport.setPeer(b, [urlB]);
    const { MsgAppResp, MsgHeartbeat, MsgProp, MsgVote } = MessageType;
    const kept = [
      message(MsgProp),
      message(MsgProp),
      append(1, { entries: [createEntry(2, 1, 0, new Uint8Array(1))] }),
      message(MsgAppResp, { index: 3, reject: true }),
      message(MsgHeartbeat, { context: Uint8Array.of(2) }),
      message(MsgHeartbeat),
      message(MsgAppResp, { index: 5 }),
      append(2, { entries: [] }),
    ];
    const outdated = [
      message(MsgHeartbeat, { context: Uint8Array.of(1) }),
      message(MsgAppResp, { index: 4 }),
      append(1, { entries: [] }),
    ];
    for (const each of [message(MsgVote), ...outdated, ...kept]) one.transport.send([each]);
    await clock.settleAsync();
    assert.deepEqual(new Set(two.source.messages.slice(1)), new Set(kept));
    assert.equal(two.source.messages.length, 1 + kept.length);
  });

  test('one that fails after the streams have opened leaves the peer active', async () => {
    const [one, two] = [node(a, urlA), node(b, urlB)];
    let fail: (error: Error) => void = () => {};
    const reply = new Promise<never>((_, reject) => {
      fail = reject;
    });
    const request = network.request.bind(network);
    network.request = (each) => (each.path === '/raft' ? { reply, cancel() {} } : request(each));
    one.transport.setPeer(b, [urlB]);
    await send(one, [message(MessageType.MsgVote)]);
    two.transport.setPeer(a, [urlA]);
    await clock.advanceAsync(150);
    fail(new Error('connection reset'));
    await clock.advanceAsync(1);
    assert.deepEqual(one.source.unreachable, [b]);
    assert.notEqual(one.transport.activeSince(b), undefined);
  });

  test('a failure is reported to raft, and the next POST uses another URL', async () => {
    const [one, two] = [node(a, urlA), node(b, urlB)];
    network.hangs = (request) => request.path.startsWith('/raft/stream/');
    one.transport.setPeer(b, ['http://a-first:1', urlB]);
    await send(one, [message(MessageType.MsgVote)]);
    assert.deepEqual(one.source.unreachable, [b]);
    await send(one, [message(MessageType.MsgVote)]);
    assert.equal(two.source.messages.length, 1);
    assert.equal(value(one, 'etcd_network_peer_sent_failures_total{To="b"}'), '1');
  });

  for (const [status, text, removals] of [
    [403, '', 1],
    [412, 'cluster ID mismatch', 0],
    [500, 'error processing raft message', 0],
  ] as const) {
    test(`a response with status ${status} ${text} fails the POST`, async () => {
      const one = node(a, urlA);
      network.handlers.set(urlB, { handle: () => assert.fail('the network answers') });
      network.hangs = (request) => request.path.startsWith('/raft/stream/');
      network.respondWith = () => ({ kind: 'whole', status, headers: {}, body: `${text}\n` });
      one.transport.setPeer(b, [urlB]);
      await send(one, [message(MessageType.MsgVote), message(MessageType.MsgVote)]);
      assert.equal(one.source.removalReports, removals);
      assert.deepEqual(one.source.unreachable, [b, b]);
    });
  }
});

describe('snapshots', () => {
  test('a snapshot is one request with the message and the database, and raft gets a report of the result', async () => {
    const [one, two] = await connected();
    const outgoing = countedSnapshot(snapshot(), [new Uint8Array(1000), new Uint8Array(2000)]);
    one.source.snapshotOf = async () => outgoing;
    await send(one, [snapshot()]);
    assert.deepEqual(one.source.snapshotReports, ['11 finished']);
    assert.equal(two.source.databaseBytes, 3000);
    assert.equal(outgoing.closes, 1);
    assert.equal(value(one, 'etcd_network_snapshot_send_success{To="b"}'), '1');
    assert.equal(value(two, 'etcd_network_snapshot_receive_success{From="a"}'), '1');
    assert.equal(value(two, 'etcd_network_snapshot_receive_inflights_total{From="a"}'), '0');
  });

  test('a snapshot that is rejected or cannot be opened has failed', async () => {
    const [one, two] = await connected();
    await send(one, [snapshot()]);
    assert.deepEqual(one.source.snapshotReports, ['11 failed']);
    assert.deepEqual(one.source.unreachable, [b]);
    one.source.snapshotOf = async (of) => countedSnapshot(of, [new Uint8Array(10)]);
    two.source.onSnapshot = () => Promise.reject(new Error('no space'));
    await send(one, [snapshot()]);
    assert.deepEqual(one.source.snapshotReports, ['11 failed', '11 failed']);
    assert.equal(value(one, 'etcd_network_snapshot_send_failures{To="b"}'), '2');
    assert.equal(value(two, 'etcd_network_snapshot_receive_failures{From="a"}'), '1');
  });

  test('a snapshot for a member that is not a peer has failed', async () => {
    const one = node(a, urlA);
    one.transport.addRemote(b, [urlB]);
    await send(one, [snapshot()]);
    assert.deepEqual(one.source.snapshotReports, ['11 failed']);
    assert.equal(network.requests.length, 0);
  });

  test('a second snapshot fails while the first one is active, and there are no reports for a removed peer', async () => {
    const [one] = await connected();
    one.source.snapshotOf = async (of) => countedSnapshot(of, [new Uint8Array(10)]);
    network.hangs = (request) => request.path === '/raft/snapshot';
    await send(one, [snapshot()]);
    await send(one, [snapshot()]);
    assert.deepEqual(one.source.snapshotReports, ['11 failed']);
    one.transport.removePeer(b);
    await clock.settleAsync();
    assert.deepEqual(one.source.snapshotReports, ['11 failed']);
  });
});

describe('the connection state of a peer', () => {
  test('is active while a stream is open and after its regular end, but not after a failure', async () => {
    const [one] = await connected();
    const since = one.transport.activeSince(b);
    assert.ok(since !== undefined && since <= clock.nowMs());
    assert.equal(value(one, 'etcd_network_active_peers{Local="a",Remote="b"}'), '1');
    network.openStreams('/raft/stream/message/a')[0]?.close();
    await clock.settleAsync();
    assert.equal(one.transport.activeSince(b), since);
    network.down.add(urlB);
    network.hangs = (request) => request.url === urlA;
    for (const stream of [...network.streams]) stream.cut();
    await clock.advanceAsync(1000);
    assert.equal(one.transport.activeSince(b), undefined);
    assert.equal(value(one, 'etcd_network_active_peers{Local="a",Remote="b"}'), '0');
    assert.equal(value(one, 'etcd_network_disconnected_peers_total{Local="a",Remote="b"}'), '1');
    assert.equal(timesLogged('peer became inactive (message send to peer failed)'), 1, 'no flood');
    network.down.clear();
    await clock.advanceAsync(200);
    assert.equal(timesLogged('peer became active'), 2);
    assert.ok((one.transport.activeSince(b) ?? 0) > since);
  });

  test('ends when the peer is removed, and its streams are closed', async () => {
    const [one] = await connected();
    one.transport.removePeer(b);
    await clock.settleAsync();
    assert.equal(one.transport.activeSince(b), undefined);
    for (const id of ['a', 'b']) assert.deepEqual(network.openStreams(`/raft/stream/msgapp/${id}`), []);
    assert.equal(value(one, 'etcd_network_known_peers{Local="a",Remote="b"}'), undefined);
    assert.equal(value(one, 'etcd_network_active_peers{Local="a",Remote="b"}'), undefined);
  });

  test('new URLs are used from the next attempt on', async () => {
    const [one] = await connected();
    one.transport.setPeer(b, ['http://b:7']);
    network.requests.length = 0;
    for (const stream of network.openStreams('/raft/stream/msgapp/a')) stream.cut();
    await clock.advanceAsync(200);
    assert.ok(network.requests.some((request) => request.url === 'http://b:7'));
    assert.ok(network.requests.every((request) => request.url !== urlB));
  });

  test('invalid URLs are rejected', async () => {
    const one = node(a, urlA);
    one.transport.setPeer(b, ['nonsense']);
    one.transport.addRemote(b, ['http://x:1/path']);
    await send(one, [append(1)]);
    assert.equal(network.requests.length, 0);
  });
});

describe('removed and unknown members', () => {
  test('status 410 on a stream stops the member, and is reported once', async () => {
    const [one, two] = [node(a, urlA), node(b, urlB)];
    two.source.removed.add(a);
    one.transport.setPeer(b, [urlB]);
    await clock.advanceAsync(1000);
    assert.equal(one.source.removalReports, 1);
  });

  test('a sender that is not a member gets its response by POST at the URLs in its headers', async () => {
    const [one, two] = [node(a, urlA), node(b, urlB)];
    // a knows b, but b does not know a yet.
    one.transport.setPeer(b, [urlB]);
    await clock.settleAsync();
    const response = createMessage({ type: MessageType.MsgAppResp, from: b, to: a, term: 2, index: 1 });
    await send(two, [response]);
    assert.deepEqual(one.source.messages, [response]);
    assert.equal(network.count('/raft/stream/msgapp/b'), 0, 'b opens no streams to it');
  });

  test('senders with invalid URLs and senders above the limit are ignored', async () => {
    const two = node(b, urlB, { remotesMax: 2 });
    const headers = (from: string, urls: string) => ({
      'X-Server-From': from,
      'X-Server-Version': '3.7.1',
      'X-Min-Cluster-Version': '3.0.0',
      'X-Etcd-Cluster-Id': 'c1',
      'X-Peerurls': urls,
    });
    const body = encodeMessage(message(MessageType.MsgVote, { from: unknownId }));
    const post = (from: string, urls: string) =>
      network.request({ method: 'POST', url: urlB, path: '/raft', headers: headers(from, urls), body }).reply;
    const replies = [post('c', ':// ,x'), post('d', 'http://d:1'), post('e', 'http://e:1'), post('f', 'http://f:1')];
    await clock.settleAsync();
    assert.deepEqual(
      (await Promise.all(replies)).map((reply) => reply.status),
      [204, 204, 204, 204],
    );
    network.requests.length = 0;
    for (const to of [0xcn, 0xdn, 0xen, 0xfn])
      await send(two, [createMessage({ type: MessageType.MsgVote, from: b, to })]);
    assert.deepEqual(
      network.requests.map((request) => request.url),
      ['http://d:1', 'http://e:1'],
    );
  });
});

describe('probes', () => {
  test('are sent every 4 s, less often on healthy pooled connections, and cause a metric and, if they fail, a log line', async () => {
    const [one] = await connected();
    network.requests.length = 0;
    await clock.advanceAsync(8_100);
    assert.equal(network.requests.filter((each) => each.path === '/raft/probing' && each.url === urlB).length, 3);
    assert.equal(value(one, 'etcd_network_peer_round_trip_time_seconds_count{To="b"}'), '2');
    assert.equal(timesLogged('prober detected unhealthy status'), 0);
    network.down.add(urlB);
    await clock.advanceAsync(33_000);
    assert.ok(timesLogged('prober detected unhealthy status') >= 2);
  });
});
