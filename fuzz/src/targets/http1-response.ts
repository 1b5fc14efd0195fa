import { type IncomingMessage, request } from 'node:http';
import { Duplex } from 'node:stream';
import {
  CodedError,
  concatBytes,
  copyBytes,
  equalBytes,
  latin1FromBytes,
  nextBelow,
  type Random,
  utf8ToBytes,
} from '@quorate/base';
import { codeOf, type Target, verify } from '../engine/target.ts';
import { ResponseParser } from './internals.ts';

const isExpected = (error: unknown): boolean => error instanceof CodedError && error.code === 'peer/bad-message';

const dictionary = [
  ...['HTTP/1.1 200 OK\r\n', 'HTTP/1.0 200\r\n', 'HTTP/1.1 204 \r\n', 'HTTP/1.1 103 Hints\r\n\r\n', '\r\n', '\n'],
  ...['Transfer-Encoding: chunked\r\n', 'Content-Length: 5\r\n', 'Content-Length: 0\r\n', 'X: y\r\n', '0\r\n\r\n'],
  ...['5\r\nhello\r\n', 'a;x=y\r\n', 'gzip, ', ', gzip', '\t', ' ', ':', 'ffffffffffff'],
].map(utf8ToBytes);

interface Response {
  readonly status: number;
  readonly body: Uint8Array;
  /** False if the connection must not end here. */
  readonly isComplete: boolean;
  readonly code: string;
}

function parseInChunks(bytes: Uint8Array, chunkBytes: number): Response {
  let status = 0;
  const body: Uint8Array[] = [];
  const parser = new ResponseParser({
    head: (value) => {
      status = value;
    },
    data: (part) => body.push(copyBytes(part)),
    end: () => {},
  });
  let code = 'ok';
  try {
    for (let at = 0; at < bytes.length; at += chunkBytes) parser.parse(bytes.subarray(at, at + chunkBytes));
  } catch (error) {
    code = codeOf(error, isExpected);
  }
  return { status, body: concatBytes(body), isComplete: code === 'ok' && parser.mayEnd, code };
}

/** Returns what Node's client makes of the bytes; undefined if it rejects them or changes the protocol. */
function parseWithNode(bytes: Uint8Array): Promise<Response | undefined> {
  return new Promise((resolve) => {
    const socket = new Duplex({
      read: () => {},
      write: (_chunk, _encoding, done) => done(),
    });
    const sent = request({ createConnection: () => socket });
    sent.on('error', () => resolve(undefined));
    sent.on('upgrade', () => resolve(undefined));
    sent.on('response', (response) => void readBody(response).then(resolve));
    sent.end();
    socket.push(bytes);
    socket.push(null);
  });
}

async function readBody(response: IncomingMessage): Promise<Response | undefined> {
  const chunks: Uint8Array[] = [];
  try {
    for await (const chunk of response as AsyncIterable<Uint8Array>) chunks.push(chunk);
  } catch {
    return undefined;
  }
  return { status: response.statusCode ?? 0, body: concatBytes(chunks), isComplete: response.complete, code: 'ok' };
}

function randomResponse(random: Random): Uint8Array {
  const bodies = Array.from({ length: nextBelow(random, 4) }, () => 'x'.repeat(1 + nextBelow(random, 40)));
  const length = bodies.join('').length;
  const text = [
    `HTTP/1.1 200 OK\r\nContent-Length: ${length}\r\n\r\n${bodies.join('')}`,
    `HTTP/1.${nextBelow(random, 2)} 410 Gone\r\nX: y\r\n\r\n${bodies.join('')}`,
    `HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n${bodies.map((body) => `${body.length.toString(16)}\r\n${body}\r\n`).join('')}0\r\n\r\n`,
  ][nextBelow(random, 3)];
  return utf8ToBytes(text as string);
}

/** Responses of other members to requests for a stream. */
export const http1ResponseTarget: Target = {
  name: 'http1-response',
  coveredPaths: ['rafthttp/src/protocol/response-parser'],
  inputBytesMax: 4096,
  testRuns: 2000,
  dictionary,
  seeds: async (random) => [...Array.from({ length: 30 }, () => randomResponse(random))],
  async run(input) {
    const whole = parseInChunks(input, Math.max(1, input.length));
    for (const chunkBytes of [1, 7]) {
      const chunked = parseInChunks(input, chunkBytes);
      verify(
        chunked.code === whole.code && chunked.status === whole.status,
        `another result in chunks of ${chunkBytes}`,
      );
      verify(equalBytes(chunked.body, whole.body), `another body in chunks of ${chunkBytes}`);
    }
    // Node.js accepts a carriage return alone as the end of some lines, and does not remove a tab after a value.
    if (/\r(?!\n)|\t\r?\n/.test(latin1FromBytes(input, 0, input.length))) return `${whole.code}, not compared`;
    const node = await parseWithNode(input);
    if (node === undefined || node.status < 200) return `${whole.code}, rejected by Node.js`;
    verify(whole.code === 'ok', `Node.js accepts the response: ${node.status}`);
    verify(node.status === whole.status, `status ${whole.status}, with Node.js ${node.status}`);
    verify(!node.isComplete || equalBytes(node.body, whole.body), 'another body than with Node.js');
    return 'ok';
  },
};
