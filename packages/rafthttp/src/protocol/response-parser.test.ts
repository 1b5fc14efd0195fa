import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { hasCode, latin1FromBytes, utf8ToBytes } from '@quorate/base';
import { ResponseParser } from './response-parser.ts';

/** Parses a response in two parts and returns its events as text. Parts of the body are joined. */
function parse(text: string, splitAt = text.length): { readonly events: string; readonly mayEnd: boolean } {
  const events: string[] = [];
  const parser = new ResponseParser({
    head: (status, header) => events.push(`${status} ${header('x-kind') ?? 'none'}:`),
    data: (bytes) => events.push(latin1FromBytes(bytes)),
    end: () => events.push('.'),
  });
  const bytes = utf8ToBytes(text);
  parser.parse(bytes.subarray(0, splitAt));
  parser.parse(bytes.subarray(splitAt));
  return { events: events.join(''), mayEnd: parser.mayEnd };
}

const chunked = 'HTTP/1.1 200 OK\r\nX-Kind: a\r\nX-KIND:b \r\nTransfer-Encoding: chunked\r\n\r\n';

describe('the parser of responses', () => {
  const responses: readonly [name: string, text: string, events: string, mayEnd: boolean][] = [
    ['chunks', `${chunked}5\r\nhello\r\nA;x=y\r\n, world.\r\n\r\n`, '200 a, b:hello, world.\r\n', false],
    ['a last chunk and a trailer', `${chunked}1\r\nx\r\n0\r\nA: b\r\n\r\n`, '200 a, b:x.', true],
    ['a length', 'HTTP/1.1 412 No\r\nContent-Length: 3\r\n\r\nabcd', '412 none:abc.', true],
    ['an empty body', 'HTTP/1.1 410 Gone\r\ncontent-length: 0\r\n\r\n', '410 none:.', true],
    ['no body', 'HTTP/1.1 204 \r\n\r\n', '204 none:.', true],
    ['a body until the end of the connection', 'HTTP/1.0 200 OK\n\nab', '200 none:ab', true],
    // Only spaces and tabs may surround a value.
    ['another encoding', 'HTTP/1.1 200 OK\r\nTransfer-Encoding:\u00a0chunked\r\n\r\nab', '200 none:ab', true],
    ['an interim response', `HTTP/1.1 103 Hints\r\nLink: x\r\n\r\n${chunked}1\r\nx\r\n`, '200 a, b:x', false],
  ];
  for (const [name, text, events, mayEnd] of responses) {
    test(`reads ${name}, wherever the parts begin`, () => {
      for (let at = 0; at <= text.length; at++) assert.deepEqual(parse(text, at), { events, mayEnd }, `split at ${at}`);
    });
  }

  test('rejects what is not a response', () => {
    const texts = [
      'SSH-2.0-x\r\n\r\n',
      'HTTP/2 200\r\n\r\n',
      'HTTP/1.1 000 \r\n\r\n',
      'HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n',
      `${chunked}xyz\r\n`,
      `${chunked}1\r\nab\r\n`,
      `${chunked}fffffffffffffff\r\n`,
      `HTTP/1.1 200 OK\r\nX: ${'x'.repeat(70_000)}`,
    ];
    const isBadMessage = (error: unknown) => hasCode(error, 'peer/bad-message');
    for (const text of texts) assert.throws(() => parse(text), isBadMessage, text);
  });
});
