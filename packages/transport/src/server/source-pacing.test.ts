import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred } from '@quorate/base';
import { SettingId } from '../http2/constants.ts';
import { CountedSource } from '../testing/counted-source.ts';
import { cancel, openCall, windowUpdate } from '../testing/raw-frames.ts';
import { RecordedServer } from '../testing/recorded-server.ts';
import type { GrpcServerSettings } from './server-options.ts';

const kibi = 1024;
const wide = [SettingId.initialWindowSize, 1 << 30];

/** Returns a server with stream calls whose sources are not read yet. */
function start(settings: GrpcServerSettings, count: number, window = 1 << 30, peerSettings = wide) {
  const server = new RecordedServer(settings).begin(peerSettings, windowUpdate(0, window));
  const sources = Array.from({ length: count }, (_, i) => {
    const source = new CountedSource(1 << 24);
    server.feed(openCall(2 * i + 1, '/t.T/Watch'));
    server.watch.writeSource?.(source);
    return source;
  });
  server.stream.drains = false;
  /** Completes the pending write. Returns how much of each message is read, with its prefix. */
  const progress = () => {
    server.stream.finishWrite();
    server.clock.settle();
    return sources.map(({ readBytes }) => readBytes + 5);
  };
  return { server, sources, progress };
}

test('a write has a quarter of the free memory, between 15 KiB and 1 MiB', () => {
  for (const [name, allStreamBytesMax, expected] of [
    ['the lower bound', kibi, 15 * kibi],
    ['a quarter of the memory', 400 * kibi, 100 * kibi],
    ['the upper bound', 8192 * kibi, 1024 * kibi],
  ] as const) {
    const { server, progress } = start({ allStreamBytesMax, limits: { outputBytesMax: 1 << 24 } }, 1);
    assert.deepEqual(progress(), [expected], name);
    // The first write contains only the headers.
    server.stream.finishWrite();
    server.clock.settle();
    assert.deepEqual(progress(), [2 * expected], name);
  }
});

test('behind a pending write, sources fill only half of the output limit', () => {
  const { server, progress } = start({ limits: { outputBytesMax: 20_000 } }, 1);
  assert.deepEqual([progress(), server.stream.readingPaused], [[10_000], false]);
});

test('the calls of a connection take turns of 256 KiB', () => {
  const { progress } = start({ allStreamBytesMax: 2400 * kibi, limits: { outputBytesMax: 1 << 24 } }, 3);
  assert.deepEqual(progress(), [256 * kibi + 5, 256 * kibi + 5, 88 * kibi - 10]);
});

test('the pending writes of other connections reduce the free memory until these connections end', () => {
  for (const isClosed of [false, true]) {
    const { server, progress } = start({ allStreamBytesMax: 400 * kibi, limits: { outputBytesMax: 1 << 24 } }, 1);
    progress();
    if (isClosed) server.stream.close();
    const other = server.addClient(wide);
    other.exchange(windowUpdate(0, 1 << 30), openCall(1, '/t.T/Watch'));
    other.stream.drains = false;
    const source = new CountedSource(1 << 24);
    server.watch.writeSource?.(source);
    server.clock.settle();
    assert.equal(source.readBytes + 5, (isClosed ? 100 : 75) * kibi);
  }
});

test('only one piece of 16 KiB waits for the window of the connection', () => {
  const { server, sources, progress } = start({}, 2, 1);
  server.stream.drains = true;
  const total = () => progress().reduce((sum, bytes) => sum + bytes);
  assert.equal(total(), 80 * kibi);
  server.feed(windowUpdate(0, 16 * kibi - 1));
  assert.equal(total(), 80 * kibi);
  server.feed(windowUpdate(0, 1));
  assert.equal(total(), 96 * kibi);
  server.feed(cancel(1), cancel(3));
  assert.deepEqual([total(), sources.map(({ closes }) => closes)], [96 * kibi, [1, 1]]);
});

test('a source learns that it is still needed only while its connection makes progress', () => {
  const { server, sources, progress } = start({ allStreamBytesMax: kibi }, 1);
  const [source] = sources as [CountedSource];
  progress();
  server.clock.advance(1000);
  assert.equal(source.emptyReads, 1);
  const stopped = start({}, 1, 1, [SettingId.initialWindowSize, 10]);
  stopped.server.stream.drains = true;
  stopped.server.clock.advance(1000);
  assert.deepEqual([stopped.progress(), stopped.sources[0]?.emptyReads], [[10], 0]);
});

test('a source that waits for the disk stays in use, and continues when it is loaded unless its call has ended', async () => {
  for (const isCancelled of [false, true]) {
    const { server, sources, progress } = start({}, 1, 1, [SettingId.initialWindowSize, 100]);
    const [source] = sources as [CountedSource];
    const loaded = new Deferred();
    server.stream.drains = true;
    source.loading = loaded.promise;
    server.clock.advance(500);
    source.loading = undefined;
    server.feed(windowUpdate(1, 1));
    assert.deepEqual([progress(), source.emptyReads], [[5], 2]);
    if (isCancelled) server.feed(cancel(1));
    server.clock.advance(250);
    loaded.resolve();
    await loaded.promise;
    assert.deepEqual([progress(), source.closes], isCancelled ? [[5], 1] : [[101], 0]);
  }
});

test('a source that throws an unknown error ends its call with status 2', () => {
  const { server, sources } = start({}, 1);
  const [source] = sources as [CountedSource];
  server.stream.drains = true;
  source.read = () => {
    throw new Error('broken');
  };
  assert.deepEqual(server.exchange(), [
    'Watch cancel',
    'HEADERS 1 grpc',
    'DATA 1 5',
    'HEADERS 1 grpc-status=2 grpc-message=broken end',
    'RST 1 noError',
  ]);
  assert.equal(source.closes, 1);
});
