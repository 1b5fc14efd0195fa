import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { type TestContext, test } from 'node:test';
import { type ErrorSymbol, etcdserverpb, services } from '@quorate/api';
import { emptyBytes, SeededRandom, silentLogger, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { double } from '@quorate/base/testing';
import type { Identity, StreamOptions, WatchCreate, WatchHub, WatchOutput } from '@quorate/state-machine';
import { createGrpcServer, type GrpcServer, type StreamCall, type StreamHandler } from '@quorate/transport';
import { createGrpcClient, listen } from '@quorate/transport/node';
import { type MemberContext, OpenStreams } from './member-context.ts';
import { registerWatch } from './watch.ts';

/**
 * Serves watches of a client whose token is unknown until `apply` is called. The key of a watch determines whether it
 * is rejected, and the key `backlog` makes the stream backlogged until its output drains.
 */
function serveWatches(server: GrpcServer) {
  const log: string[] = [];
  let resume: (() => void) | undefined;
  let isApplied = false;
  let isBacklogged = false;
  const hub = double<WatchHub>({
    openStream: (output: WatchOutput, { authorize }: StreamOptions) => {
      output.onDrain(() => {
        isBacklogged = false;
      });
      return {
        get isBacklogged() {
          return isBacklogged;
        },
        create: (request: WatchCreate) => {
          const error = authorize?.(request.key, request.rangeEnd);
          log.push(`create ${utf8FromBytes(request.key)}${error === undefined ? '' : `: ${error}`}`);
          isBacklogged ||= utf8FromBytes(request.key) === 'backlog';
          return !isBacklogged;
        },
        requestProgress: () => log.push('progress') > 0,
        close: () => log.push('close'),
      };
    },
  });
  const access = {
    waitForToken: (_call: unknown, then: () => void) => {
      if (!isApplied) resume = then;
      return !isApplied;
    },
    permissions: { checkRange: (_identity: unknown, key: Uint8Array) => errors[utf8FromBytes(key)] },
    guardParts: () => () => {},
    authorize: <Result>(_call: unknown, check: (identity: Identity) => Result) => check(double({})),
  };
  const streams = new OpenStreams();
  const member = double<MemberContext>({
    streams,
    access,
    serving: { kind: 'serving' },
    isLearner: () => false,
    isLeaderLost: () => false,
  });
  registerWatch(server, member, hub);
  const apply = () => {
    isApplied = true;
    resume?.();
  };
  return { log, streams, apply };
}

function encodeCreate(key: string): Uint8Array {
  const createRequest = etcdserverpb.WatchCreateRequest.create({ key: utf8ToBytes(key) });
  return etcdserverpb.WatchRequest.encode(etcdserverpb.WatchRequest.create({ createRequest }));
}

/**
 * Sends create requests over HTTP/2, whose `resume` delivers buffered requests at once. Resolves when the server has
 * received them.
 */
async function sendOverSocket(t: TestContext, keys: readonly string[]) {
  const deps = { clock: new NodeClock(), logger: silentLogger, random: new SeededRandom(1) };
  const server = createGrpcServer(deps, {});
  server.registerUnary('/test.Test/Ping', (call) => call.replyChunks([]));
  const watches = serveWatches(server);
  const listener = await listen(server, { host: '127.0.0.1' });
  const client = createGrpcClient(deps, { address: `127.0.0.1:${listener.port}` });
  t.after(() => {
    client.close();
    server.close();
    return listener.close();
  });
  const stream = client.stream(services.Watch.methods.Watch.path);
  for (const key of keys) stream.write(encodeCreate(key));
  // The second call starts when the connection is open, so it follows the requests.
  for (let i = 0; i < 2; i++) await client.unary('/test.Test/Ping', emptyBytes);
  return watches;
}

/** Opens a stream on a mock of the transport. */
function openStream() {
  const handlers: StreamHandler[] = [];
  const server = double<GrpcServer>({
    registerStream: (_path: string, handler: StreamHandler) => handlers.push(handler),
  });
  const { log, streams, apply } = serveWatches(server);
  const events = new EventEmitter();
  const send = (bytes: Uint8Array) => events.emit('message', bytes);
  const call = double<StreamCall>({
    metadata: new Map(),
    onDrain: (callback: () => void) => events.on('drain', callback),
    onEnd() {},
    onMessage: (callback: typeof send) => events.on('message', callback),
    onCancel: (callback: () => void) => events.on('cancel', callback),
    sendHeaders() {},
    pause: () => log.push('pause'),
    resume: () => log.push('resume'),
    fail: (_code: number, message: string) => log.push(`fail ${message}`),
  });
  handlers[0]?.(call);
  return {
    log,
    streams,
    cancel: () => events.emit('cancel'),
    create: (key: string) => {
      const bytes = encodeCreate(key);
      send(bytes);
      // The receive buffer is reused.
      bytes.fill(0);
    },
    requestProgress: () => {
      const progressRequest = etcdserverpb.WatchProgressRequest.create();
      send(etcdserverpb.WatchRequest.encode(etcdserverpb.WatchRequest.create({ progressRequest })));
    },
    apply,
    drain: () => events.emit('drain'),
  };
}

const errors: Readonly<Record<string, ErrorSymbol>> = {
  denied: 'ErrGRPCPermissionDenied',
  old: 'ErrGRPCAuthOldRevision',
  nobody: 'ErrGRPCUserEmpty',
  forged: 'ErrGRPCInvalidAuthToken',
  other: 'ErrGRPCUserNotFound',
};

test('requests of a client whose token is not known yet wait, and keep their order', () => {
  const stream = openStream();
  stream.create('a');
  stream.requestProgress();
  assert.deepEqual(stream.log, ['pause']);
  stream.apply();
  stream.create('b');
  assert.deepEqual(stream.log, ['pause', 'create a', 'progress', 'resume', 'create b']);
});

test('a request that has waited for the token precedes the requests that the transport has buffered', async (t) => {
  const { log, apply } = await sendOverSocket(t, ['a', 'b', 'c']);
  assert.deepEqual(log, []);
  apply();
  assert.deepEqual(log, ['create a', 'create b', 'create c']);
});

test('a stream stays paused if the request that has waited for the token makes it backlogged', async (t) => {
  const { log, apply } = await sendOverSocket(t, ['backlog', 'b']);
  apply();
  assert.deepEqual(log, ['create backlog']);
});

test('a backlogged stream resumes when its output drains, and not when the token becomes known', () => {
  const stream = openStream();
  stream.create('backlog');
  stream.drain();
  stream.apply();
  assert.deepEqual(stream.log, ['pause', 'create backlog', 'pause']);
  stream.drain();
  assert.equal(stream.log.at(-1), 'resume');
});

test('a stream that ends while it waits creates no watch', () => {
  const cancelled = openStream();
  cancelled.create('a');
  cancelled.cancel();
  cancelled.apply();
  assert.deepEqual(cancelled.log, ['pause', 'close', 'resume']);
  const stopped = openStream();
  stopped.create('a');
  stopped.streams.close('ErrGRPCStopped');
  stopped.apply();
  assert.deepEqual(stopped.log, ['pause', 'close', 'fail etcdserver: server stopped', 'resume']);
});

test('a rejected watch gets an error text that Go clients recognize', () => {
  const stream = openStream();
  stream.apply();
  for (const key of ['ok', ...Object.keys(errors)]) stream.create(key);
  const denied = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied';
  assert.deepEqual(stream.log, [
    'create ok',
    `create denied: ${denied}`,
    'create old: rpc error: code = InvalidArgument desc = etcdserver: revision of auth store is old',
    'create nobody: rpc error: code = InvalidArgument desc = etcdserver: user name is empty',
    'create forged: rpc error: code = Unauthenticated desc = etcdserver: invalid auth token',
    `create other: ${denied}`,
  ]);
});
