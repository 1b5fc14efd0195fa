import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { basename, join } from 'node:path';
import { after, afterEach, describe, test } from 'node:test';
import { CodedError, delay, noMetrics, SeededRandom, silentLogger, utf8ToBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { scratchDir, waitUntil } from '@quorate/harness';
import { createConfState, createEntry, createMessage, type Message, MessageType } from '@quorate/raft';
import type { TlsSettings } from '@quorate/tls';
import { selfSignedFiles, TlsMaterial } from '@quorate/tls/node';
import { Authority, CertificateFolder, tlsSettings } from '@quorate/tls/testing';
import type { PeerLimits } from '../peer-limits.ts';
import { type ListeningPeerTransport, makePeerTransport } from '../peer-transport.ts';
import { makeBootstrap } from '../testing/bootstrap.ts';
import { RaftMember } from '../testing/raft-member.ts';
import { countedSnapshot, RecordingSource } from '../testing/recording-source.ts';
import { NodePeerDialer } from './node-peer-dialer.ts';
import { listenPeers, type PeerListener } from './peer-listener.ts';

const clock = new NodeClock();
const a = 0xan;
const b = 0xbn;
const fromAToB = { from: a, to: b, term: 2 };
const closers: (() => Promise<void> | void)[] = [];
const folder = scratchDir('peers');

afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

interface TestMember {
  readonly source: RecordingSource;
  readonly transport: ListeningPeerTransport;
  readonly listener: PeerListener;
  readonly url: string;
  /** The number of streams that the other member has opened. */
  served: number;
}

interface MemberOptions {
  readonly url?: string;
  readonly tls?: TlsMaterial;
  readonly limits?: Partial<PeerLimits>;
}

async function startMember(source: RecordingSource, options: MemberOptions = {}): Promise<TestMember> {
  const { url = 'http://127.0.0.1:0', tls, limits = {} } = options;
  const secure = tls === undefined ? {} : { tls };
  const listener = await listenPeers([url], { logger: silentLogger, ...secure });
  const dialer = new NodePeerDialer({ dialTimeoutMs: 2000, ...secure });
  const [bound] = listener.urls as [string];
  const transport = makePeerTransport(
    { clock, logger: silentLogger, metrics: noMetrics, dialer },
    { serverVersion: '3.7.1', peerUrls: [bound], limits },
    source,
    source,
  );
  const member: TestMember = { source, transport, listener, url: bound, served: 0 };
  listener.serve({
    handle: async (request) => {
      const response = await transport.handler.handle(request);
      if (response.kind === 'stream') member.served++;
      return response;
    },
  });
  closers.push(async () => {
    await transport.stop();
    dialer.close();
    await listener.close();
  });
  return member;
}

const startBoth = async (options: MemberOptions = {}, other = options): Promise<[TestMember, TestMember]> => [
  await startMember(new RecordingSource(a, 1n), options),
  await startMember(new RecordingSource(b, 1n), other),
];

async function pair(options: MemberOptions = {}, other = options): Promise<[TestMember, TestMember]> {
  const ends = await startBoth(options, other);
  ends[0].transport.setPeer(b, [ends[1].url]);
  ends[1].transport.setPeer(a, [ends[0].url]);
  return ends;
}

/** Waits until all four streams are open. */
async function connected(ends: readonly TestMember[]): Promise<void> {
  await waitUntil('both have opened their streams', 20_000, () => ends.every((each) => each.served >= 2));
}

function vote(index: number): Message {
  return createMessage({ type: MessageType.MsgVote, ...fromAToB, index });
}

function append(index: number, size = 100): Message {
  const entries = [createEntry(2, index + 1, 0, new Uint8Array(size).fill(index))];
  return createMessage({ type: MessageType.MsgApp, ...fromAToB, logTerm: 2, index, entries, commit: index });
}

/** Sends the message until it arrives, since the streams may not be open yet. */
async function arrives(ends: [TestMember, TestMember], message: Message): Promise<void> {
  const before = ends[1].source.messages.length;
  await waitUntil('a message arrives', 20_000, () => {
    ends[0].transport.send([message]);
    return ends[1].source.messages.length > before;
  });
}

/** A connection between two members that the test can close. */
class Relay {
  readonly sockets = new Set<Socket>();
  isClosed = false;
  /** The number of connections that the closed relay has reset. */
  resets = 0;
  private readonly server: Server;

  constructor(target: string) {
    const { hostname, port } = new URL(target);
    this.server = createServer((socket) => {
      if (this.isClosed) {
        this.resets++;
        socket.destroy();
        return;
      }
      const onward = connect(Number(port), hostname);
      for (const each of [socket, onward]) {
        this.sockets.add(each);
        each.on('error', () => {});
        each.on('close', () => {
          this.sockets.delete(each);
          socket.destroy();
          onward.destroy();
        });
      }
      socket.pipe(onward).pipe(socket);
    });
  }

  async listen(): Promise<string> {
    await once(this.server.listen(0, '127.0.0.1'), 'listening');
    closers.push(() => {
      this.cut();
      this.server.close();
    });
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  cut(): void {
    for (const socket of this.sockets) socket.destroy();
  }
}

describe('over loopback', { timeout: 60_000 }, () => {
  test('the messages of each stream arrive in order', async () => {
    const ends = await pair();
    await connected(ends);
    const votes = Array.from({ length: 500 }, (_, i) => vote(i));
    const appends = Array.from({ length: 500 }, (_, i) => append(i, (i * 37) % 5000));
    for (let i = 0; i < 500; i += 10) ends[0].transport.send([...appends.slice(i, i + 10), ...votes.slice(i, i + 10)]);
    const { messages } = ends[1].source;
    await waitUntil('all are there', 20_000, () => messages.length === 1000);
    const ofType = (type: MessageType) => messages.filter((message) => message.type === type);
    assert.deepEqual(ofType(MessageType.MsgVote), votes);
    assert.deepEqual(ofType(MessageType.MsgApp), appends);
    assert.deepEqual(ends[0].source.unreachable, []);
  });

  test('lost connections are opened again, and POSTs replace them meanwhile', async () => {
    const ends = await startBoth();
    const [one, two] = ends;
    const [forth, back] = [new Relay(two.url), new Relay(one.url)];
    one.transport.setPeer(b, [await forth.listen()]);
    two.transport.setPeer(a, [await back.listen()]);
    await connected(ends);
    await arrives(ends, append(1));
    back.isClosed = true;
    back.cut();
    await waitUntil('the streams to b are closed', 20_000, () => back.sockets.size === 0);
    two.source.messages.length = 0;
    await arrives(ends, append(2));
    assert.ok(two.source.messages.every((message) => message.index === 2));
    back.isClosed = false;
    await waitUntil('the streams to b are open again', 20_000, () => back.sockets.size >= 4);
    await arrives(ends, append(3));
    forth.cut();
    back.cut();
    await waitUntil('both notice', 20_000, () => forth.sockets.size >= 4 && back.sockets.size >= 4);
    await arrives(ends, append(4));
    await waitUntil('b is active', 20_000, () => one.transport.activeSince(b) !== undefined);
  });

  test('a member is reported as refusing only when no stream from or to it is left', async () => {
    const [one, two] = await startBoth();
    const forth = new Relay(two.url);
    one.transport.setPeer(b, [await forth.listen()]);
    two.transport.setPeer(a, [one.url]);
    await connected([one, two]);
    forth.isClosed = true;
    forth.cut();
    // Each of the two streams dials again only after its previous attempt has failed.
    await waitUntil('a has failed to connect', 20_000, () => forth.resets > 2);
    assert.deepEqual([one.source.refused, two.source.refused], [[], []]);
    await two.transport.stop();
    await waitUntil('a reports b', 20_000, () => one.source.refused.includes(b));
  });

  test('a member that has closed its port is reported as refusing', async () => {
    const [one, two] = await pair();
    await connected([one, two]);
    assert.deepEqual(one.source.refused, []);
    await closers.pop()?.();
    await waitUntil('a reports b', 20_000, () => one.source.refused.includes(b));
  });

  test('a pooled connection that is closed while it is used again causes no failure', async () => {
    let connections = 0;
    const server = createServer((socket) => {
      connections++;
      let requests = 0;
      socket.on('error', () => {});
      socket.on('data', () => {
        if (++requests === 1) socket.write('HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok');
        else socket.resetAndDestroy();
      });
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const dialer = new NodePeerDialer({ dialTimeoutMs: 1000 });
    closers.push(() => dialer.close());
    closers.push(() => void server.close());
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    for (let i = 1; i <= 3; i++) {
      const reply = await dialer.request({ method: 'GET', url, path: '/', headers: {} }).reply;
      assert.deepEqual([reply.status, Buffer.from(reply.body).toString(), connections], [200, 'ok', i]);
    }
  });

  test('members connect over unix sockets', async () => {
    const ends = await pair({ url: `unix://${join(folder, 'a.sock')}` }, { url: `unix://${join(folder, 'b.sock')}` });
    await connected(ends);
    await arrives(ends, vote(1));
  });

  test('two raft nodes elect a leader and apply the same entries', async () => {
    const bootstrap = makeBootstrap({ a: 'http://a:1', b: 'http://b:1' }, 'tok');
    const members = bootstrap.members.map(
      ({ id }, i) => new RaftMember({ memberId: id, bootstrap, clock, random: new SeededRandom(i) }),
    ) as [RaftMember, RaftMember];
    const ends = [await startMember(members[0]), await startMember(members[1])] as const;
    ends[0].transport.setPeer(members[1].memberId, [ends[1].url]);
    ends[1].transport.setPeer(members[0].memberId, [ends[0].url]);
    for (const [i, member] of members.entries()) {
      member.start((ends[i] as TestMember).transport);
      member.tick();
    }
    closers.push(() => {
      for (const member of members) member.stop();
    });
    await waitUntil('one leads', 20_000, () => members.some((member) => member.isLeader));
    const leader = members.find((member) => member.isLeader) as RaftMember;
    const follower = members.find((member) => member !== leader) as RaftMember;
    for (let i = 0; i < 100; i++) leader.propose(utf8ToBytes(`leader ${i}`));
    await waitUntil('the follower knows who leads', 20_000, () => follower.leader === leader.memberId);
    follower.propose(utf8ToBytes('follower'));
    await waitUntil('all is applied on both', 20_000, () => members.every((member) => member.applied.length >= 104));
    assert.deepEqual(members[0].applied, members[1].applied);
  });
});

describe('snapshots over loopback', { timeout: 120_000 }, () => {
  const mebibyte = 1024 * 1024;
  const metadata = { confState: createConfState({ voters: [a, b] }), index: 7, term: 2 };
  const snapshot = { data: utf8ToBytes('{}'), metadata };
  const message = createMessage({ type: MessageType.MsgSnap, ...fromAToB, snapshot });

  /** Sends the snapshot, and returns the reports that raft gets about it. */
  async function sendSnapshot({ transport, source }: TestMember): Promise<string[]> {
    transport.send([message]);
    await waitUntil('the transfer has ended', 20_000, () => source.snapshotReports.length > 0);
    return source.snapshotReports;
  }

  test('50 MiB are sent at the speed of the receiver, with limited memory', async () => {
    const ends = await pair();
    await connected(ends);
    let producedBytes = 0;
    let receivedBytes = 0;
    let aheadMax = 0;
    const hashes = [createHash('sha256'), createHash('sha256')] as const;
    ends[0].source.snapshotOf = async () => ({
      message,
      sizeBytes: 50 * mebibyte,
      async *chunks() {
        // All chunks use the same buffer, as the interface allows.
        const chunk = Buffer.alloc(mebibyte / 4);
        for (let i = 0; i < 200; i++) {
          chunk.fill(i);
          hashes[0].update(chunk);
          producedBytes += chunk.length;
          yield chunk;
        }
      },
      close() {},
    });
    ends[1].source.onSnapshot = async (_, database) => {
      for await (const chunk of database) {
        hashes[1].update(chunk);
        receivedBytes += chunk.length;
        aheadMax = Math.max(aheadMax, producedBytes - receivedBytes);
        if (receivedBytes % (8 * mebibyte) < chunk.length) await delay(clock, 1);
      }
    };
    assert.deepEqual(await sendSnapshot(ends[0]), ['11 finished']);
    assert.equal(receivedBytes, 50 * mebibyte);
    assert.equal(hashes[0].digest('hex'), hashes[1].digest('hex'));
    assert.ok(aheadMax < 10 * mebibyte, `the sender was ${(aheadMax / mebibyte).toFixed(1)} MiB ahead`);
  });

  test('a sender that stops in the middle is disconnected, and the snapshot fails', async () => {
    const ends = await pair({ limits: { stallMs: 200 } });
    let failure = '';
    ends[0].source.snapshotOf = async () => ({
      ...countedSnapshot(message, []),
      async *chunks() {
        yield Buffer.alloc(1000);
        await new Promise<never>(() => {});
      },
    });
    ends[1].source.onSnapshot = async (_, database) => {
      try {
        for await (const chunk of database) assert.ok(chunk.length > 0);
      } catch (error) {
        failure = (error as Error).message;
        throw error;
      }
    };
    assert.deepEqual(await sendSnapshot(ends[0]), ['11 failed']);
    assert.equal(failure, 'i/o timeout');
  });

  test('a receiver may pause between chunks for longer than the stall timeout', async () => {
    const ends = await pair({ limits: { stallMs: 100 } });
    ends[0].source.snapshotOf = async () => countedSnapshot(message, [Buffer.alloc(4 * mebibyte)]);
    ends[1].source.onSnapshot = async (_, database) => {
      let pauses = 0;
      for await (const chunk of database) {
        assert.ok(chunk.length > 0);
        if (pauses++ < 2) await delay(clock, 150);
      }
    };
    assert.deepEqual(await sendSnapshot(ends[0]), ['11 finished']);
  });

  test('a receiver that fails in the middle stops the sender', async () => {
    const ends = await pair();
    const parts = Array.from({ length: 200 }, () => Buffer.alloc(mebibyte / 4));
    const outgoing = countedSnapshot(message, parts);
    ends[0].source.snapshotOf = async () => outgoing;
    ends[1].source.onSnapshot = async (_, database) => {
      let chunks = 0;
      for await (const chunk of database) {
        assert.ok(chunk.length > 0);
        if (++chunks === 3) throw new CodedError('disk/full', 'no space left');
      }
    };
    assert.deepEqual(await sendSnapshot(ends[0]), ['11 failed']);
    assert.equal(outgoing.closes, 1);
  });
});

describe('over TLS', { timeout: 60_000 }, () => {
  const files = new CertificateFolder();
  after(() => files.remove());
  const url = 'https://127.0.0.1:0';
  const authority = new Authority();
  const ca = files.write(authority.certificate);
  const good = authority.issueFiles(files, { commonName: 'good', hosts: ['127.0.0.1', 'peer.example'] });
  const open = (settings: Partial<TlsSettings>) =>
    TlsMaterial.open(silentLogger, tlsSettings({ ...good, trustedCaFile: ca, ...settings }), { dials: true });

  /** Starts a member. Returns the function that requests its version as a client with this material. */
  async function startWithClient(tls: TlsMaterial) {
    const member = await startMember(new RecordingSource(b, 1n), { url, tls: await open({}) });
    const dialer = new NodePeerDialer({ dialTimeoutMs: 2000, tls });
    closers.push(() => dialer.close());
    return () => dialer.request({ method: 'GET', url: member.url, path: '/version', headers: {} }).reply;
  }

  async function failToSend(ends: [TestMember, TestMember]): Promise<void> {
    for (const { transport } of ends) transport.send([vote(1)]);
    await waitUntil('a post has failed', 20_000, () => ends[0].source.unreachable.length > 0);
  }

  test('members with certificates of one authority connect in both directions', async () => {
    const ends = await pair({ url, tls: await open({ clientCertAuth: true }) });
    await connected(ends);
    await arrives(ends, vote(1));
    await arrives(ends, append(1));
  });

  test('a client with a certificate of another authority is rejected', async () => {
    const foreign = await open(new Authority('other').issueFiles(files));
    const ends = await pair({ url, tls: foreign }, { url, tls: await open({}) });
    await failToSend(ends);
    assert.deepEqual(ends[1].source.messages, []);
    assert.equal(ends[0].transport.activeSince(b), undefined);
  });

  test('a client without a certificate is rejected', async () => {
    const bare = await TlsMaterial.open(silentLogger, tlsSettings({ trustedCaFile: ca }), { dials: true });
    const sendRequest = await startWithClient(bare);
    await assert.rejects(sendRequest(), { code: 'peer/unreachable' });
  });

  test('a client with a certificate for another address is rejected, unless the check is disabled', async () => {
    const client = await open(authority.issueFiles(files, { hosts: ['10.9.8.7'] }));
    const strict = await pair({ url, tls: client }, { url, tls: await open({}) });
    await failToSend(strict);
    assert.deepEqual(strict[1].source.messages, []);
    const unchecked = await pair({ url, tls: client }, { url, tls: await open({ skipClientSanVerification: true }) });
    await arrives(unchecked, vote(1));
  });

  for (const [allowed, works] of [
    [{ allowedCommonNames: ['good'] }, true],
    [{ allowedCommonNames: ['bad'] }, false],
    [{ allowedHostnames: ['peer.example'] }, true],
    [{ allowedHostnames: ['127.0.0.1'] }, true],
    [{ allowedHostnames: ['other.example'] }, false],
  ] as const) {
    test(`a member with ${JSON.stringify(allowed)} ${works ? 'accepts' : 'rejects'} its peer, as a client and as a server`, async () => {
      const restricted = await open(allowed);
      for (const [dials, serves] of [
        [await open({}), restricted],
        [restricted, await open({})],
      ] as const) {
        const ends = await pair({ url, tls: dials }, { url, tls: serves });
        if (works) await arrives(ends, vote(1));
        else await failToSend(ends);
        assert.equal(ends[1].source.messages.length > 0, works);
      }
    });
  }

  test('a revoked certificate is rejected', async () => {
    const serialNumber = Buffer.from('00a1b2', 'hex');
    const revoked = await open(authority.issueFiles(files, { serialNumber }));
    const crlFile = files.write(authority.revoke(serialNumber));
    const ends = await pair({ url, tls: revoked }, { url, tls: await open({ crlFile }) });
    await failToSend(ends);
    assert.deepEqual(ends[1].source.messages, []);
  });

  test('outgoing connections also use renewed files', async () => {
    const pair = new Authority('other').issueFiles(files);
    const tls = await open(pair);
    const sendRequest = await startWithClient(tls);
    await assert.rejects(sendRequest(), { code: 'peer/unreachable' });
    const { cert, key } = authority.issue();
    files.write(cert, basename(pair.certFile));
    files.write(key, basename(pair.keyFile));
    // This request starts to read the new files, and does not wait for them.
    await assert.rejects(sendRequest(), { code: 'peer/unreachable' });
    await tls.refresh();
    assert.equal((await sendRequest()).status, 200);
  });

  test('members with self-signed certificates do not verify each other', async () => {
    const own = async (name: string) => {
      const request = { folder: join(files.path, name), hosts: ['10.9.8.7'], validityYears: 1 };
      const made = await selfSignedFiles(silentLogger, request);
      const settings = tlsSettings({ ...made, autoTls: true, skipClientSanVerification: true });
      return TlsMaterial.open(silentLogger, settings, { dials: true });
    };
    const ends = await pair({ url, tls: await own('a') }, { url, tls: await own('b') });
    await connected(ends);
    await arrives(ends, vote(1));
  });

  test('an https URL requires a certificate', () =>
    assert.rejects(listenPeers(['https://127.0.0.1:0'], { logger: silentLogger }), { code: 'peer/listen' }));
});
