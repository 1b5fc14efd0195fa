import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AnyIdWatchRequest, etcdserverpb, GrpcStatus, services } from '@quorate/api';
import { silentLogger, utf8ToBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { createGrpcServer, type GrpcServer } from '@quorate/transport';
import { AuditLog } from './audit-log.ts';

const { PutRequest, TxnRequest, RequestOp, RangeRequest, WatchRequest, WatchCreateRequest, AuthenticateRequest } =
  etcdserverpb;
const bytes = utf8ToBytes;
const putPath = services.KV.methods.Put.path;
const txnPath = services.KV.methods.Txn.path;
const watchPath = services.Watch.methods.Watch.path;
const authenticatePath = services.Auth.methods.Authenticate.path;

interface Line {
  readonly user: string;
  readonly address: string;
  readonly method: string;
  readonly keys?: readonly { readonly key: string; readonly range_end?: string }[];
  readonly keys_omitted?: number;
  readonly request_bytes: number;
  readonly response_bytes: number;
  readonly took_ms: number;
  readonly code: string;
  readonly error?: string;
}

function setUp(): { server: GrpcServer; lines: Line[] } {
  const clock = new NodeClock();
  const lines: Line[] = [];
  const wrapper = new AuditLog({
    clock,
    userOf: (call) => call.metadata.get('token') ?? '',
    write: (line) => {
      assert.ok(line.endsWith('\n'), 'a whole line');
      lines.push(JSON.parse(line) as Line);
    },
  });
  const server = createGrpcServer({ clock, logger: silentLogger }, { wrapper });
  server.registerUnary(putPath, (call) => call.reply(new Uint8Array(9), 0, 7));
  server.registerUnary(txnPath, (call) => call.fail(GrpcStatus.PermissionDenied, 'etcdserver: permission denied'));
  server.registerUnary(authenticatePath, (call) => call.fail(GrpcStatus.InvalidArgument, 'no'));
  server.registerStream(watchPath, (call) => {
    call.onMessage(() => {
      call.write(new Uint8Array(3));
      call.writeShared(new Uint8Array(2), new Uint8Array(4));
    });
    call.onEnd(() => call.end());
  });
  return { server, lines };
}

const asAlice = { metadata: [['token', 'alice'] as const] };

test('a call is logged as one line with its user, address, method, keys, sizes, duration and status', async () => {
  const { server, lines } = setUp();
  const request = PutRequest.encode(PutRequest.create({ key: bytes('k'), value: bytes('secret') }));
  await server.local.unary(putPath, request, asAlice);
  const [line] = lines;
  const { took_ms, ts: _, ...rest } = line as Line & { ts: unknown };
  assert.ok(took_ms >= 0);
  const caller = { user: 'alice', address: 'in-process' };
  const sizes = { request_bytes: request.length, response_bytes: 7 };
  assert.deepEqual(rest, { ...caller, method: putPath, keys: [{ key: 'k' }], ...sizes, code: 'OK' });
});

test("a call that came over HTTP is logged with the client's address", async () => {
  const { server, lines } = setUp();
  const metadata = [['x-forwarded-for', 'claimed, 10.0.0.9'] as const];
  await server.local.unary(putPath, Uint8Array.of(), { metadata });
  assert.equal(lines[0]?.address, '10.0.0.9');
});

test('a rejected transaction is logged with the keys of all its branches, binary ones as base64', async () => {
  const { server, lines } = setUp();
  const request = TxnRequest.create({
    success: [RequestOp.create({ requestPut: PutRequest.create({ key: Uint8Array.of(0xff) }) })],
    failure: [RequestOp.create({ requestRange: RangeRequest.create({ key: bytes('a'), rangeEnd: Uint8Array.of(0) }) })],
  });
  await assert.rejects(server.local.unary(txnPath, TxnRequest.encode(request), asAlice));
  assert.deepEqual(lines[0]?.keys, [
    { key: 'base64:/w==', op: 'success.put' },
    { key: 'a', range_end: '\0', op: 'failure.range' },
  ]);
  assert.deepEqual([lines[0]?.code, lines[0]?.error], ['PermissionDenied', 'etcdserver: permission denied']);
});

test('the reads of a transaction displace no written key, and the line counts what it omits', async () => {
  const { server, lines } = setUp();
  const names = (prefix: string, length: number) => Array.from({ length }, (_, i) => `${prefix}${i}`);
  const put = (key: string) => RequestOp.create({ requestPut: PutRequest.create({ key: bytes(key) }) });
  const request = TxnRequest.create({
    compare: names('read', 100).map((key) => etcdserverpb.Compare.create({ key: bytes(key) })),
    success: names('won', 128).map(put),
    failure: names('lost', 128).map(put),
  });
  await assert.rejects(server.local.unary(txnPath, TxnRequest.encode(request), asAlice));
  assert.deepEqual(
    [lines[0]?.keys?.map(({ key }) => key), lines[0]?.keys_omitted],
    [[...names('read', 32), ...names('won', 128), ...names('lost', 128)], 68],
  );
});

test('a failed authentication is logged with the user name and without the password', async () => {
  const { server, lines } = setUp();
  const request = AuthenticateRequest.create({ name: 'mallory', password: 'guess' });
  await assert.rejects(server.local.unary(authenticatePath, AuthenticateRequest.encode(request)));
  assert.deepEqual([lines[0]?.user, lines[0]?.code], ['mallory', 'InvalidArgument']);
  assert.ok(!JSON.stringify(lines).includes('guess'));
});

test('a stream is logged as one line when it ends, with all watched keys', async () => {
  const { server, lines } = setUp();
  const stream = server.local.stream(watchPath, asAlice);
  const ended = new Promise((resolve) => stream.onEnd(resolve));
  for (const [key, watchId] of [
    ['a', 0],
    ['b', 2n ** 60n],
  ] as const) {
    const createRequest = { ...WatchCreateRequest.create({ key: bytes(key) }), watchId };
    stream.write(AnyIdWatchRequest.encode(AnyIdWatchRequest.create({ createRequest })));
  }
  stream.end();
  await ended;
  assert.deepEqual(lines[0]?.keys, [{ key: 'a' }, { key: 'b' }]);
  assert.deepEqual([lines[0]?.response_bytes, lines[0]?.code], [18, 'OK']);
});

test('a call that its client cancels is logged', async () => {
  const { server, lines } = setUp();
  const stream = server.local.stream(watchPath, asAlice);
  stream.write(WatchRequest.encode(WatchRequest.create({})));
  await new Promise((resolve) => stream.onMessage(resolve));
  stream.cancel();
  await new Promise(setImmediate);
  assert.equal(lines[0]?.code, 'Canceled');
});

test('malformed requests are logged without keys', async () => {
  const { server, lines } = setUp();
  await server.local.unary(putPath, Uint8Array.of(0xff), asAlice);
  assert.equal(lines[0]?.keys, undefined);
});
