import assert from 'node:assert/strict';
import { once } from 'node:events';
import {
  Agent,
  type ClientRequest,
  request as httpRequest,
  type IncomingHttpHeaders,
  type IncomingMessage,
} from 'node:http';
import { connect } from 'node:net';
import { text as textOf } from 'node:stream/consumers';
import { after, before, beforeEach, describe, test } from 'node:test';
import { etcdserverpb, leasepb } from '@quorate/api';
import { CodedError, noMetrics, silentLogger, utf8ToBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { createMessage, MessageType } from '@quorate/raft';
import { encodeMessage } from '../codec/message-codec.ts';
import { encodeSizedMessage } from '../codec/message-stream-codec.ts';
import { type ListeningPeerTransport, makePeerTransport } from '../peer-transport.ts';
import { implementationName, PeerHeader } from '../protocol/headers.ts';
import { encodeRenewRequests, encodeRenewResponses } from '../protocol/lease-codec.ts';
import { RecordingSource } from '../testing/recording-source.ts';
import { NodePeerDialer } from './node-peer-dialer.ts';
import { listenPeers, type PeerListener } from './peer-listener.ts';

/* The expected responses are byte for byte those of etcd 3.7.1 (and of 3.4.23, if it has the path). */

interface TestResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

interface TestRequest {
  readonly method?: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | string;
}

const localId = 0xbn;
const peerId = 0xan;
const cluster = 'c1';
/** The headers of a valid peer. */
const validHeaders = {
  'X-Server-From': 'a',
  'X-Server-Version': '3.4.23',
  'X-Min-Cluster-Version': '3.0.0',
  'X-Etcd-Cluster-ID': cluster,
};
const plain = { 'content-type': 'text/plain; charset=utf-8', 'x-content-type-options': 'nosniff' };
const withCluster = { 'x-etcd-cluster-id': cluster };
const onStream = { ...withCluster, 'x-server-version': '3.7.1' };
const plainError = { ...plain, ...withCluster };
const json = { 'content-type': 'application/json' };
const jsonResult = { ...withCluster, ...json };

const clock = new NodeClock();
const agent = new Agent({ keepAlive: true });
const dialer = new NodePeerDialer({ dialTimeoutMs: 1000 });
let source: RecordingSource;
let transport: ListeningPeerTransport;
let listener: PeerListener;
let port: number;

before(async () => {
  listener = await listenPeers(['http://127.0.0.1:0'], { logger: silentLogger });
  port = Number(new URL(listener.urls[0] as string).port);
});

const deps = { clock, logger: silentLogger, metrics: noMetrics, dialer };
const options = { serverVersion: '3.7.1', peerUrls: ['http://127.0.0.1:1'], limits: { stallMs: 200 } };

beforeEach(async () => {
  await transport?.stop();
  source = new RecordingSource(localId, BigInt(`0x${cluster}`));
  transport = makePeerTransport(deps, options, source, source);
  transport.setPeer(peerId, ['http://127.0.0.1:1']);
  listener.serve(transport.handler);
});

after(async () => {
  await transport.stop();
  dialer.close();
  agent.destroy();
  await listener.close();
});

async function sendRequest({ method = 'GET', path, headers = {}, body }: TestRequest): Promise<TestResponse> {
  const length = body === undefined ? {} : { 'Content-Length': String(Buffer.byteLength(body)) };
  const sent = httpRequest({ agent, host: '127.0.0.1', port, method, path, headers: { ...headers, ...length } });
  const response = await responseTo(sent.end(body));
  return {
    status: response.statusCode ?? 0,
    headers: response.headers,
    body: await textOf(response.setEncoding('latin1')),
  };
}

const responseTo = (request: ClientRequest) =>
  new Promise<IncomingMessage>((resolve, reject) => request.on('response', resolve).on('error', reject));

/** Sends a request and checks the response, which has these headers and only date and length in addition. */
async function expectResponse(
  request: TestRequest,
  status: number,
  headers: Record<string, string>,
  body: string,
  name = `${request.method ?? 'GET'} ${request.path}`,
) {
  const response = await sendRequest(request);
  const { date, 'content-length': length, ...rest } = response.headers;
  assert.deepEqual({ status: response.status, headers: rest, body: response.body }, { status, headers, body }, name);
  assert.ok(date !== undefined, name);
  assert.equal(length, status === 204 ? undefined : String(body.length), name);
}

function message(init: { to?: bigint; from?: bigint; type?: MessageType } = {}) {
  return createMessage({ type: MessageType.MsgVote, from: peerId, to: localId, term: 2, ...init });
}

test('a web page gets no stream and delivers no message, even with the headers of a member', async () => {
  const post = { method: 'POST', path: '/raft', body: encodeMessage(message()) };
  const foreign = await sendRequest({ ...post, headers: { ...validHeaders, Origin: 'http://evil.example' } });
  assert.equal(foreign.status, 403);
  const named = { ...validHeaders, Host: 'any.example' };
  const headers = { ...named, 'X-Raft-To': 'b', 'Accept-Language': '' };
  const stream = await responseTo(
    httpRequest({ port, host: '127.0.0.1', path: '/raft/stream/message/a', headers }).end(),
  );
  assert.equal(stream.destroy().statusCode, 403);
  assert.equal((await sendRequest({ ...post, headers: named })).status, 204);
});

describe('methods and paths', () => {
  for (const [path, allow] of [
    ['/raft', 'POST'],
    ['/raft/snapshot', 'POST'],
    ['/members/promote/5', 'POST'],
    ['/leases', undefined],
    ['/leases/internal', undefined],
  ] as const) {
    test(`GET ${path} is not allowed`, () =>
      expectResponse({ path }, 405, allow === undefined ? plain : { ...plain, allow }, 'Method Not Allowed\n'));
  }
  for (const path of ['/raft/stream/x', '/members', '/members/hashkv', '/version', '/downgrade/enabled']) {
    test(`POST ${path} is not allowed`, () =>
      expectResponse({ method: 'POST', path }, 405, { ...plain, allow: 'GET' }, 'Method Not Allowed\n'));
  }
  for (const path of ['/', '/other', '/members/', '/raft/x', '/raft/', '/version/']) {
    test(`there is no ${path}`, () => expectResponse({ path }, 404, plain, '404 page not found\n'));
  }

  test('an application that is not etcd serves only the paths for raft', async () => {
    listener.serve(makePeerTransport(deps, options, source).handler);
    const paths = ['/members', '/members/hashkv', '/members/promote/5', '/version', '/leases', '/downgrade/enabled'];
    for (const path of paths) await expectResponse({ path }, 404, plain, '404 page not found\n');
    assert.equal((await sendRequest({ path: '/raft/probing' })).status, 200);
    await expectResponse({ path: '/raft' }, 405, { ...plain, allow: 'POST' }, 'Method Not Allowed\n');
  });

  test('POST /quorate/speed returns the report, whatever the size of the request', async () => {
    const request = { method: 'POST', path: '/quorate/speed' };
    assert.equal((await sendRequest({ ...request, body: '{}' })).status, 404);
    Object.assign(source, { speed: () => '{"id":"b"}' });
    for (const body of ['{}', '{}', '{"later":true}'])
      assert.equal((await sendRequest({ ...request, body })).body, '{"id":"b"}');
    assert.equal((await sendRequest({ ...request, method: 'PUT', body: '{}' })).status, 405);
  });

  test('the query is ignored, and probes accept any method', async () => {
    assert.equal((await sendRequest({ path: '/members?x=1' })).status, 200);
    for (const method of ['GET', 'POST', 'PUT']) {
      const beforeMs = Date.now();
      const response = await sendRequest({ method, path: '/raft/probing' });
      assert.equal(response.headers['content-type'], 'text/plain; charset=utf-8');
      assert.match(response.body, /^\{"OK":true,"Now":"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z"\}\n$/);
      const now = Date.parse((JSON.parse(response.body) as { Now: string }).Now);
      assert.ok(beforeMs <= now && now <= Date.now());
    }
    assert.equal((await sendRequest({ method: 'HEAD', path: '/raft/probing' })).body, '');
  });
});

describe('the checks of requests for raft have the order of etcd', () => {
  const paths = [
    ['GET', '/raft/stream/nonsense/zz', onStream],
    ['POST', '/raft', withCluster],
    ['POST', '/raft/snapshot', withCluster],
  ] as const;
  for (const [method, path, extra] of paths) {
    const headersOfError = { ...plain, ...extra };
    test(`${path} rejects requests with a missing, too old or too new version`, async () => {
      await expectResponse({ method, path }, 412, headersOfError, 'incompatible version\n');
      for (const versions of [
        { 'X-Server-Version': '2.3.8' },
        { 'X-Min-Cluster-Version': '3.8.0' },
        { 'X-Min-Cluster-Version': '4.0.0' },
      ]) {
        const headers = { ...validHeaders, ...versions, 'X-Etcd-Cluster-ID': 'other' };
        await expectResponse(
          { method, path, headers },
          412,
          headersOfError,
          'incompatible version\n',
          JSON.stringify(versions),
        );
      }
    });
    test(`${path} closes the connection for an invalid version`, async () => {
      const headers = { ...validHeaders, 'X-Server-Version': '3.5' };
      await assert.rejects(sendRequest({ method, path, headers }), { code: 'ECONNRESET' });
    });
    test(`${path} rejects requests of another cluster`, async () => {
      for (const id of ['c2', 'C1', '0c1', '']) {
        const headers = { ...validHeaders, 'X-Etcd-Cluster-ID': id };
        await expectResponse({ method, path, headers }, 412, headersOfError, 'cluster ID mismatch\n', `the id "${id}"`);
      }
    });
  }

  test('streams check the path, the sender, its membership and the receiver', async () => {
    const headersOfError = { ...plain, ...onStream };
    const stream = (path: string, headers: Record<string, string> = {}) => ({
      path: `/raft/stream/${path}`,
      headers: { ...validHeaders, 'X-Raft-To': 'b', ...headers },
    });
    for (const path of ['', 'other/a', 'msgapp', 'msgapp/a/b', 'msgappv2/a'])
      await expectResponse(stream(path), 404, headersOfError, 'invalid path\n');
    for (const path of ['msgapp/', 'message/xyz', 'message/11111111111111111'])
      await expectResponse(stream(path), 404, headersOfError, 'invalid from\n');
    source.removed.add(0xdn);
    await expectResponse(stream('message/d', { 'X-Raft-To': '1' }), 410, headersOfError, 'removed member\n');
    await expectResponse(stream('message/e', { 'X-Raft-To': '1' }), 404, headersOfError, 'error sender not found\n');
    for (const to of ['c', '0b', 'B', ''])
      await expectResponse(stream('message/a', { 'X-Raft-To': to }), 412, headersOfError, 'to field mismatch\n');
  });

  test('an accepted stream sends its headers at once', async () => {
    const socket = connect(port, '127.0.0.1');
    const headers = Object.entries({ ...validHeaders, 'X-Raft-To': 'b' }).map(
      ([name, value]) => `${name}: ${value}\r\n`,
    );
    socket.write(`GET /raft/stream/msgapp/a HTTP/1.1\r\nHost: x\r\n${headers.join('')}\r\n`);
    let text = '';
    while (!text.includes('\r\n\r\n')) text += ((await once(socket, 'data')) as [Buffer])[0].toString('latin1');
    const lines = text
      .split('\r\n\r\n')[0]
      ?.split('\r\n')
      .filter((line) => !line.startsWith('Date: '));
    assert.deepEqual(lines, [
      'HTTP/1.1 200 OK',
      'X-Etcd-Cluster-Id: c1',
      'X-Server-Version: 3.7.1',
      'x-server-implementation: quorate',
      'Transfer-Encoding: chunked',
    ]);
    socket.destroy();
  });
});

describe('POST /raft', () => {
  const post = (body: Uint8Array | string, headers: Record<string, string> = {}): TestRequest => ({
    method: 'POST',
    path: '/raft',
    headers: { ...validHeaders, ...headers },
    body,
  });

  test('a message is passed to raft', async () => {
    await expectResponse(post(encodeMessage(message())), 204, withCluster, '');
    assert.deepEqual(source.messages, [message()]);
  });

  test('an invalid message is rejected', async () => {
    await expectResponse(post('\x0a'), 400, plainError, 'error unmarshalling raft message\n');
  });

  test('a message that raft must not receive is dropped', async () => {
    await expectResponse(post(encodeMessage(message({ type: MessageType.MsgBeat }))), 204, withCluster, '');
    assert.deepEqual(source.messages, []);
  });

  test('a message for another member or from a removed one gets status 500, never 403, and the connection is closed', async () => {
    source.removed.add(0xdn);
    for (const wrong of [message({ to: 0xcn }), message({ from: 0xdn })]) {
      const headers = { ...plainError, connection: 'close' };
      await expectResponse(post(encodeMessage(wrong)), 500, headers, 'error processing raft message\n');
    }
    assert.deepEqual(source.messages, []);
  });

  test('a body that stops arriving is an error', async () => {
    const headers = { ...validHeaders, 'Content-Length': '100' };
    const sent = httpRequest({ host: '127.0.0.1', port, method: 'POST', path: '/raft', headers, agent: false });
    sent.write('half');
    const response = await responseTo(sent);
    assert.deepEqual([response.statusCode, await textOf(response)], [400, 'error reading raft message\n']);
  });

  test('invalid URLs of a sender are ignored', async () => {
    for (const urls of ['://', 'http://[::1', ',', '\xff\xfe', 'http://x:1,nonsense']) {
      const request = post(encodeMessage(message()), { 'X-Server-From': 'e', 'X-PeerURLs': urls });
      assert.equal((await sendRequest(request)).status, 204);
    }
  });
});

describe('POST /raft/snapshot', () => {
  const snapshotHeaders = { ...plainError, connection: 'close' };
  const post = (body: Uint8Array | string) => ({ method: 'POST', path: '/raft/snapshot', headers: validHeaders, body });
  const confState = { voters: [peerId, localId], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  const snapshot = createMessage({
    type: MessageType.MsgSnap,
    from: peerId,
    to: localId,
    term: 2,
    snapshot: { data: utf8ToBytes('{}'), metadata: { confState, index: 7, term: 2 } },
  });

  test('the response is sent when the database is received', async () => {
    const body = Buffer.concat([encodeSizedMessage(snapshot), Buffer.alloc(100_000)]);
    await expectResponse(post(body), 204, withCluster, '');
    assert.equal(source.databaseBytes, 100_000);
  });

  test('an invalid message and a message of another type are rejected', async () => {
    const tooLarge = Buffer.from('0000000004000001', 'hex');
    for (const [name, body, reason] of [
      ['a truncated length', 'abc', 'unexpected EOF'],
      ['a length above the limit', tooLarge, 'the message is too large'],
      ['a truncated message', Buffer.from('0000000000000001ff', 'hex'), 'message: truncated at byte 1'],
    ] as const)
      await expectResponse(post(body), 400, snapshotHeaders, `failed to decode raft message (${reason})\n`, name);
    await expectResponse(post(encodeSizedMessage(message())), 400, snapshotHeaders, 'wrong raft message type\n');
  });

  test('a snapshot for another member is rejected', async () => {
    const stray = encodeSizedMessage({ ...snapshot, to: 0xcn });
    const text = 'failed to process raft message (cannot process message to mismatch member)\n';
    await expectResponse(post(stray), 500, snapshotHeaders, text);
  });

  test('if the database cannot be stored, the sender receives the reason, also while it is still sending', async () => {
    source.onSnapshot = () => Promise.reject(new CodedError('disk/full', 'no space left'));
    const body = Buffer.concat([encodeSizedMessage(snapshot), Buffer.alloc(3_000_000)]);
    await expectResponse(post(body), 500, snapshotHeaders, 'failed to save KV snapshot (no space left)\n');
  });
});

describe('the other requests between members', () => {
  test('GET /members returns the members', async () => {
    const b = { id: 2_825_987_797_056_917_605n, peerUrls: ['http://127.0.0.1:23802'], name: 'b' };
    const unnamed = { id: 14_627_081_221_937_520_288n, peerUrls: ['http://127.0.0.1:23801'], name: '' };
    source.memberList = [
      { ...b, clientUrls: [], isLearner: false },
      { ...unnamed, clientUrls: ['http://127.0.0.1:23791'], isLearner: true },
    ];
    await expectResponse(
      { path: '/members' },
      200,
      jsonResult,
      '[{"id":2825987797056917605,"peerURLs":["http://127.0.0.1:23802"],"name":"b"},' +
        '{"id":14627081221937520288,"peerURLs":["http://127.0.0.1:23801"],"isLearner":true,"clientURLs":["http://127.0.0.1:23791"]}]\n',
    );
  });

  test('GET /version returns the versions, decided or not', async () => {
    const path = '/version';
    const headers = { ...json, 'x-server-implementation': 'quorate' };
    await expectResponse({ path }, 200, headers, '{"etcdserver":"3.7.1","etcdcluster":"3.7.0","storage":"3.7.0"}');
    source.version = undefined;
    await expectResponse(
      { path },
      200,
      headers,
      '{"etcdserver":"3.7.1","etcdcluster":"not_decided","storage":"unknown"}',
    );
  });

  test('POST /members/promote promotes a learner', async () => {
    const post = (id: string) => ({
      method: 'POST',
      path: `/members/promote/${id}`,
      headers: { Authorization: 't.1' },
    });
    const requests: string[] = [];
    const notInSync = 'etcdserver: can only promote a learner member which is in sync with leader\n';
    const outcomes = [
      [{ kind: 'not-found' }, 404, plainError, 'membership: ID not found\n'],
      [{ kind: 'not-ready' }, 412, plainError, notInSync],
      [{ kind: 'not-learner' }, 412, plainError, 'membership: can only promote a learner member\n'],
      [{ kind: 'promoted', members: [] }, 200, jsonResult, '[]\n'],
      [{ kind: 'retry', reason: 'no leader' }, 500, jsonResult, '{"message":"Internal Server Error"}'],
    ] as const;
    for (const [outcome, status, headers, body] of outcomes) {
      source.promotion = async (id, authorization) => {
        requests.push(`${id} ${authorization}`);
        return outcome;
      };
      await expectResponse(post('18446744073709551615'), status, headers, body, outcome.kind);
    }
    assert.deepEqual(new Set(requests), new Set(['18446744073709551615 t.1']));
    for (const id of ['xx', '', '-1', '18446744073709551616', 'a/b'])
      await expectResponse(post(id), 404, plainError, `member ${id} not found in cluster\n`);
  });

  test('GET /members/hashkv accepts a body and returns a hash', async () => {
    const get = (body: string, headers: Record<string, string> = {}) => ({ path: '/members/hashkv', headers, body });
    const hashed = { currentRevision: 2, hash: 3_305_255_506, compactRevision: -1, hashRevision: 2 };
    source.hash = async (revision) => ({ ...hashed, revision });
    const expected = '{"header":{"revision":2},"hash":3305255506,"compact_revision":-1,"hash_revision":2}';
    await expectResponse(get('{"revision":2}'), 200, jsonResult, expected);
    assert.equal((await sendRequest(get('{}', { 'X-Etcd-Cluster-ID': cluster }))).status, 200);
    await expectResponse(get('{}', { 'X-Etcd-Cluster-ID': '5' }), 412, plain, 'cluster ID mismatch\n');
    for (const body of ['x', '', '[]', '{"revision":"x"}'])
      await expectResponse(get(body), 400, plain, 'error unmarshalling request\n');
    source.hash = () => Promise.reject(new CodedError('mvcc/future', 'mvcc: required revision is a future revision'));
    await expectResponse(get('{"revision":9}'), 400, plain, 'mvcc: required revision is a future revision\n');
  });

  test('GET /downgrade/enabled returns the state of downgrades', async () => {
    const path = '/downgrade/enabled';
    await expectResponse({ path }, 200, { ...withCluster, 'content-type': 'text/plain' }, 'false');
    source.downgrade = async () => true;
    await expectResponse({ path }, 200, { ...withCluster, 'content-type': 'text/plain' }, 'true');
    source.downgrade = () => Promise.reject(new Error('etcdserver: no leader'));
    await expectResponse({ path }, 500, plainError, 'failed linearized read: etcdserver: no leader\n');
  });

  const protobuf = { 'content-type': 'application/protobuf' };

  test('POST /leases renews a lease', async () => {
    const post = (body: Uint8Array | string) => ({ method: 'POST', path: '/leases', body });
    const request = Buffer.from('08b424', 'hex');
    source.renewal = async (id) => Number(id);
    const response = etcdserverpb.LeaseKeepAliveResponse.encode(
      etcdserverpb.LeaseKeepAliveResponse.create({ id: 4660n, ttl: 4660 }),
    );
    const headers = { ...protobuf, [PeerHeader.implementation.toLowerCase()]: implementationName };
    await expectResponse(post(request), 200, headers, Buffer.from(response).toString('latin1'));
    await expectResponse(post('\x0a'), 400, plain, 'error unmarshalling request\n');
    await expectResponse(post('x'.repeat(70_000)), 413, { ...plain, connection: 'close' }, 'request body too large\n');
    for (const [code, status, text] of [
      ['peer/not-found', 404, 'lease not found'],
      ['peer/not-primary', 400, 'not a primary lessor'],
      ['peer/lagging', 408, 'waiting for node to catch up its applied index has timed out'],
    ] as const) {
      source.renewal = () => Promise.reject(new CodedError(code, 'why'));
      await expectResponse(post(request), status, plain, `${text}\n`, code);
    }
  });

  test('POST /quorate/renewals renews several leases, and does not wait for those that take longer', async () => {
    const post = (body: Uint8Array | string) => ({ method: 'POST', path: '/quorate/renewals', body });
    source.renewal = async (id) => {
      if (id === 1n) throw new CodedError('peer/not-found', 'why');
      if (id === 2n) throw new CodedError('peer/not-primary', 'why');
      return id === 3n ? new Promise(() => {}) : 60;
    };
    const expected = encodeRenewResponses(
      new Map([
        [1n, 0],
        [4n, 60],
      ]),
    );
    const request = post(encodeRenewRequests([1n, 2n, 3n, 4n]));
    await expectResponse(request, 200, protobuf, Buffer.from(expected).toString('latin1'));
    await expectResponse(post('\x05'), 400, plain, 'error unmarshalling request\n');
  });

  test('POST /leases/internal returns the time to live, and never sends 200 without the inner message', async () => {
    const post = (body: Uint8Array | string) => ({ method: 'POST', path: '/leases/internal', body });
    const requests: unknown[] = [];
    source.timeToLive = async (id, wantsKeys) => {
      requests.push([id, wantsKeys]);
      return { ttlSeconds: 5, grantedTtlSeconds: 60, keys: ['k'] };
    };
    const response = await sendRequest(post(Buffer.from('0a0308b424', 'hex')));
    assert.equal(response.status, 200);
    assert.equal(response.headers['content-type'], 'application/protobuf');
    const { leaseTimeToLiveResponse } = leasepb.LeaseInternalResponse.decode(Buffer.from(response.body, 'latin1'));
    assert.deepEqual(
      [leaseTimeToLiveResponse?.id, leaseTimeToLiveResponse?.ttl, leaseTimeToLiveResponse?.grantedTtl],
      [4660n, 5, 60],
    );
    await sendRequest(post(Buffer.from('0a0508b4241001', 'hex')));
    assert.deepEqual(requests, [
      [4660n, false],
      [4660n, true],
    ]);
    await expectResponse(post(''), 400, plain, 'error unmarshalling request\n');
    source.timeToLive = () => Promise.reject(new CodedError('peer/not-primary', 'not a primary lessor'));
    await expectResponse(post(Buffer.from('0a0308b424', 'hex')), 500, plain, 'not a primary lessor\n');
  });

  test('an internal error is logged, and the client does not get its text', async () => {
    source.renewal = () => Promise.reject(new Error('secret'));
    const response = await sendRequest({ method: 'POST', path: '/leases', body: Buffer.from('08b424', 'hex') });
    assert.deepEqual([response.status, response.body], [500, '{"message":"Internal Server Error"}']);
  });
});

test('requests that arrive before the member can respond wait for it', async () => {
  const early = await listenPeers(['http://127.0.0.1:0'], { logger: silentLogger });
  const earlyPort = Number(new URL(early.urls[0] as string).port);
  const sent = httpRequest({ agent: false, host: '127.0.0.1', port: earlyPort, path: '/version' });
  let status = 0;
  const responded = responseTo(sent.end()).then((response) => {
    status = response.resume().statusCode ?? 0;
  });
  // Invalid HTTP gets a response at once, after the earlier requests were read.
  const stray = connect(earlyPort, '127.0.0.1');
  stray.write('nonsense\r\n\r\n');
  const [rejection] = (await once(stray, 'data')) as [Buffer];
  assert.match(rejection.toString(), /^HTTP\/1\.1 400 /);
  stray.destroy();
  assert.equal(status, 0);
  early.serve(transport.handler);
  await responded;
  assert.equal(status, 200);
  await early.close();
});
