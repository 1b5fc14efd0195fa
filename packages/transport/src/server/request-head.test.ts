import assert from 'node:assert/strict';
import { test } from 'node:test';
import { grpcHeaders, headerBlock, headersFrame, lastData, textMessage } from '../testing/raw-frames.ts';
import { RecordedServer } from '../testing/recorded-server.ts';
import { HeadCache } from './head-cache.ts';
import { RequestHead } from './request-head.ts';
import type { GrpcServerSettings } from './server-options.ts';

const pseudo = ':method=POST :scheme=http :path=/t.T/Hold';
const valid = `${pseudo} :authority=a content-type=application/grpc`;
const blockOf = (text: string) => headerBlock(text.split(' ').map((field) => field.split('=') as [string, string]));

function send(text: string, settings: GrpcServerSettings = {}): string[] {
  return new RecordedServer(settings).connect().exchange(headersFrame(1, blockOf(text)), lastData(1, textMessage('a')));
}

const rejected = (fields: string) => [`HEADERS 1 ${fields} end`, 'RST 1 noError'];
const rejectedAs = (httpStatus: number, code: number, message: string) =>
  rejected(`:status=${httpStatus} content-type=application/grpc grpc-status=${code} grpc-message=${message}`);

test('a request that violates section 8 of RFC 9113 is reset', () => {
  const malformed = [
    ...[':method=POST', ':scheme=http', ':path=/t.T/Hold'].flatMap((field) => [
      `${field} ${valid}`,
      valid.replace(`${field} `, ''),
    ]),
    `:authority=b ${valid}`,
    `:path= ${valid}`,
    `:status=200 ${valid}`,
    `:other=1 ${valid}`,
    `${pseudo} content-type=application/grpc :authority=a`,
    `x=1 ${valid}`,
    ...['te=gzip', 'connection=close', 'Upper=1', 'content-length=x', 'content-length=0 content-length=6'].map(
      (field) => `${valid} ${field}`,
    ),
  ];
  for (const text of malformed) assert.deepEqual(send(text), ['RST 1 protocolError'], text);
});

test('the server accepts the variants of a valid request', () => {
  const variants = [
    `${valid}+proto`,
    `${valid};x`,
    `${pseudo} host=a content-type=application/grpc`,
    `${valid} te=trailers host=b grpc-encoding=identity grpc-status=1 grpc-message=x x=1 grpc-timeout=1S`,
    `${valid} content-length=6 content-length=6`,
  ];
  for (const text of variants) assert.deepEqual(send(text), ['Hold request a'], text);
});

test('the server rejects a request with the status and the text of grpc-go', () => {
  const unknown = (message: string) => rejected(`grpc grpc-status=12 grpc-message=${message}`);
  const noDecompressor = (accepted: string, name: string) =>
    rejected(
      `grpc grpc-accept-encoding=${accepted} grpc-status=12 grpc-message=grpc: Decompressor is not installed for grpc-encoding "${name}"`,
    );
  const cases: [string, string[]][] = [
    [`${valid}-web`, rejectedAs(415, 3, 'invalid gRPC request content-type "application/grpc-web"')],
    [':method=CONNECT :authority=a', rejectedAs(415, 3, 'invalid gRPC request content-type ""')],
    [`${valid} grpc-timeout=1x`, rejectedAs(400, 13, 'malformed grpc-timeout: "1x"')],
    [valid.replace(' :authority=a', ''), rejectedAs(400, 13, 'no host or :authority header present')],
    [
      valid.replace('POST', 'PUT'),
      rejectedAs(405, 13, 'Received a HEADERS frame with :method "PUT" which should be POST'),
    ],
    [valid.replace('Hold', 'No'), unknown('unknown method No for service t.T')],
    [valid.replace('t.T', 't.U'), unknown('unknown service t.U')],
    [valid.replace('t.T', ''), unknown('unknown service ')],
    [valid.replace('/Hold', ''), unknown('malformed method name: "/t.T"')],
    [`${valid} grpc-encoding=gzip`, noDecompressor('identity', 'gzip')],
  ];
  for (const [text, expected] of cases) assert.deepEqual(send(text), expected, text);
  assert.deepEqual(
    send(`${valid} grpc-encoding=br`, { gunzip: (bytes) => bytes }),
    noDecompressor('identity,gzip', 'br'),
  );
});

test('the headers of a request may have exactly the size of the limit', () => {
  const bytes = valid.split(' ').reduce((sum, field) => sum + field.length - 1 + 32, 0);
  assert.deepEqual(send(valid, { limits: { headerListBytesMax: bytes } }), ['Hold request a']);
  assert.deepEqual(send(valid, { limits: { headerListBytesMax: bytes - 1 } }), [
    'refusal header-size',
    ...rejectedAs(431, 8, 'request header list larger than the limit'),
  ]);
});

test('a rejected request that was complete needs no reset, and its stream is closed', () => {
  const server = new RecordedServer().begin();
  assert.deepEqual(server.exchange(headersFrame(1, grpcHeaders('/u.U/No'), true), lastData(1, textMessage('a'))), [
    'HEADERS 1 grpc grpc-status=12 grpc-message=unknown service u.U end',
    'RST 1 streamClosed',
  ]);
});

test('equal header blocks give different metadata after the HPACK table has changed', () => {
  const server = new RecordedServer().begin();
  const head = [...grpcHeaders('/t.T/Watch')];
  // The first block adds the field `t` to the table, and the second one refers to the newest entry.
  const adding = (value: string) => Uint8Array.of(...head, 0x40, 1, 0x74, 1, value.charCodeAt(0));
  const newest = Uint8Array.of(...head, 0xbe);
  const blocks = [adding('a'), newest, newest, newest, adding('b'), newest, adding('a'), adding('a'), newest];
  server.exchange(...blocks.map((block, i) => headersFrame(2 * i + 1, block)));
  assert.equal(server.watches.map(({ metadata }) => metadata.get('t')).join(''), 'aaaabbaaa');
});

test('the cache returns a head only for a short block that came twice, with the same bytes and table', () => {
  const head = new RequestHead([]);
  for (const length of [0, 1, 128, 129]) {
    const cache = new HeadCache();
    const source = Uint8Array.from({ length: length + 5 }, (_, i) => i + 1);
    const block = source.slice(3, 3 + length);
    cache.put(source, 3, 3 + length, 7, head);
    assert.equal(cache.get(block, 0, length, 7), null);
    cache.put(block, 0, length, 7, head);
    assert.equal(cache.get(source, 3, 3 + length, 7), length === 1 || length === 128 ? head : null);
    assert.equal(cache.get(block, 0, length, 8), null);
    // Some of these blocks have the same slot as the cached one.
    for (let other = 140; other < 256; other++) {
      assert.equal(cache.get(Uint8Array.of(...block.subarray(0, -1), other), 0, length, 7), null);
      assert.equal(cache.get(Uint8Array.of(...block, other), 0, length + 1, 7), null);
    }
  }
});
