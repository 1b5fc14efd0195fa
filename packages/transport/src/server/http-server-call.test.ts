import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8ToBytes } from '@quorate/base';
import { SettingId } from '../http2/constants.ts';
import { cancel, data, headersFrame, httpHeaders, lastData, windowUpdate, zeros } from '../testing/raw-frames.ts';
import { RecordedServer } from '../testing/recorded-server.ts';
import type { HttpRequest, HttpResponse } from './http-fallback.ts';

/** Returns a request whose response has a window of 10 bytes. */
function start(method: string, isComplete = true) {
  const head = httpHeaders(method, '/a?b', [
    [':authority', 'first'],
    ['host', 'second'],
  ]);
  const server = new RecordedServer({ streamHighWaterBytes: 8, limits: { streamWindowBytes: 100 } });
  server.begin([SettingId.initialWindowSize, 10], headersFrame(1, head, isComplete));
  const [request, response] = server.requests[0] as readonly [HttpRequest, HttpResponse];
  return { server, request, response };
}

test('the fallback sees the parts of the request line and the headers', () => {
  const { method, path, authority, headers } = start('GET').request;
  assert.deepEqual([method, path, authority, headers.get('host')], ['GET', '/a?b', 'first', 'second']);
});

test('a whole response has a content-length, and the response to HEAD has no body', () => {
  const cases: [string, number, string[]][] = [
    ['GET', 3, ['HEADERS 1 :status=201 x=y content-length=3', 'DATA 1 3 end']],
    ['GET', 0, ['HEADERS 1 :status=201 x=y content-length=0 end']],
    ['HEAD', 3, ['HEADERS 1 :status=201 x=y content-length=3 end']],
  ];
  for (const [method, length, expected] of cases) {
    const { server, response } = start(method);
    response.send(201, [['x', 'y']], zeros(length));
    assert.deepEqual(server.exchange(), expected, `${method} with ${length} bytes`);
    assert.deepEqual(server.exchange(data(1, zeros(1))), ['RST 1 streamClosed'], `${method} with ${length} bytes`);
  }
});

test('a response in parts waits for its window, and ends with its last byte', () => {
  const { server, response } = start('GET');
  response.begin(200, []);
  assert.deepEqual(server.exchange(), ['HEADERS 1 :status=200']);
  response.begin(500, []);
  response.send(500, [], zeros(1));
  assert.deepEqual([response.write(zeros(18)), response.write(zeros(1))], [true, false]);
  assert.deepEqual(server.exchange(windowUpdate(1, 4)), ['DATA 1 10', 'DATA 1 4']);
  assert.deepEqual(server.exchange(windowUpdate(1, 1)), ['http drain', 'DATA 1 1']);
  assert.deepEqual(server.exchange(windowUpdate(1, 1)), ['DATA 1 1']);
  response.end();
  assert.deepEqual(server.exchange(windowUpdate(1, 2)), ['DATA 1 2']);
  assert.deepEqual(server.exchange(windowUpdate(1, 2)), ['DATA 1 1 end']);
});

test('a response in parts to HEAD drops its body, and an early end stops the request', () => {
  const { server, response } = start('HEAD', false);
  response.begin(200, []);
  assert.equal(response.write(zeros(100)), true);
  assert.deepEqual(server.exchange(), ['HEADERS 1 :status=200']);
  response.end();
  assert.deepEqual(server.exchange(), ['DATA 1 0 end', 'RST 1 noError']);
  assert.deepEqual(server.exchange(data(1, zeros(1))), []);
});

test('after any end of a response, its methods do nothing and its request delivers nothing', () => {
  const ends: [name: string, (started: ReturnType<typeof start>) => void, string[]][] = [
    ['a cancellation', ({ server }) => server.feed(cancel(1)), ['http cancel']],
    ['a failure', ({ response }) => response.fail?.(13, ''), ['http cancel', 'RST 1 internalError']],
    [
      'a whole response',
      ({ response }) => response.send(200, [], zeros(11)),
      ['HEADERS 1 :status=200 content-length=11', 'DATA 1 10'],
    ],
    [
      'a streamed response',
      ({ response }) => [response.begin(200, []), response.write(zeros(11)), response.end()],
      ['HEADERS 1 :status=200', 'DATA 1 10'],
    ],
  ];
  for (const [name, end, expected] of ends) {
    const started = start('POST', false);
    const { server, response } = started;
    end(started);
    response.begin(500, []);
    response.send(500, [], zeros(1));
    assert.equal(response.write(zeros(100)), true, name);
    response.end();
    response.fail?.(13, '');
    assert.deepEqual(server.exchange(), expected, name);
    if (expected.includes('DATA 1 10'))
      assert.deepEqual(server.exchange(lastData(1, zeros(1)), windowUpdate(1, 200)), ['DATA 1 1 end'], name);
  }
});

test('a paused request keeps its body in the counted memory, and gets its window after the pause', () => {
  const { server, request } = start('POST', false);
  const { requestMemory } = server.server;
  server.exchange(data(1, zeros(1)));
  request.resume();
  request.pause();
  assert.deepEqual([server.exchange(data(1, zeros(30)), data(1, zeros(30))), requestMemory.bytes], [[], 60]);
  request.resume();
  assert.deepEqual([server.exchange(), requestMemory.bytes], [['http data 60 bytes', 'WINDOW 1 61'], 0]);
  request.pause();
  request.resume();
  assert.deepEqual(server.exchange(), []);
  request.pause();
  assert.deepEqual(server.exchange(lastData(1, utf8ToBytes('z'))), []);
  request.resume();
  assert.deepEqual(server.exchange(), ['http data z', 'http end']);
  request.pause();
  request.resume();
  assert.deepEqual(server.exchange(), []);
});

test('a reader that pauses at the last part gets the end only after it resumes', () => {
  for (const wasPaused of [false, true]) {
    const { server, request } = start('POST', false);
    request.onData(() => request.pause());
    if (wasPaused) request.pause();
    server.feed(lastData(1, zeros(1)));
    if (wasPaused) request.resume();
    assert.deepEqual(server.exchange(), []);
    request.resume();
    assert.deepEqual(server.exchange(), ['http end']);
  }
});

test('a request is refused only while more than the limit is queued for other responses', () => {
  const get = (id: number) => headersFrame(id, httpHeaders('GET', '/'), true);
  const server = new RecordedServer({ limits: { streamBytesMax: 5 } }).begin([SettingId.initialWindowSize, 0], get(1));
  const response = server.requests[0]?.[1] as HttpResponse;
  response.write(zeros(5));
  assert.deepEqual(server.exchange(get(3)), ['http end']);
  response.write(zeros(1));
  assert.deepEqual(server.exchange(get(5)), ['refusal unread-responses', 'RST 5 refusedStream']);
  assert.deepEqual(server.exchange(get(5)), []);
});
