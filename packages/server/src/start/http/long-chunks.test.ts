import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { type TestContext, test } from 'node:test';
import { services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { call, startWithClient } from '../../testing/member-client.ts';

const prefix = { key: btoa('p/'), range_end: btoa('p0') };

/** Yields each chunk of a response. */
async function* piecesOf(url: string, path: string, request: object): AsyncGenerator<string> {
  const body = JSON.stringify(request);
  const socket = connect(Number(new URL(url).port), '127.0.0.1').setEncoding('latin1');
  socket.write(`POST /v3/${path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  let text = '';
  for await (const data of socket) {
    text += data;
    for (;;) {
      const [head, hex] = /^(?:HTTP.*?\r\n)?\r\n([\da-f]+)\r\n/s.exec(text) ?? [];
      const end = (head?.length ?? 0) + Number.parseInt(hex ?? '', 16);
      if (!(text.length >= end)) break;
      yield text.slice(head?.length, end);
      text = text.slice(end);
    }
  }
}

async function start(t: TestContext) {
  const { member, client } = await startWithClient(t);
  const put = (key: string, bytes: number) =>
    call(client, services.KV.methods.Put, { key: utf8ToBytes(key), value: Buffer.alloc(bytes, 'x') });
  for (let i = 0; i < 100; i++) await put(`p/${i}`, 2000);
  return { put, open: (path: string, request: object) => piecesOf(member.clientUrls[0] as string, path, request) };
}

test('a range of more than 2 KiB of JSON is one chunk', async (t) => {
  const { open } = await start(t);
  for (const limit of [1, 20, 100]) {
    const pieces = open('kv/range', { ...prefix, limit });
    const { kvs } = JSON.parse((await pieces.next()).value);
    await pieces.return(undefined);
    const values = kvs.map(({ value }: { value: string }) => atob(value));
    assert.deepEqual(values, Array(limit).fill('x'.repeat(2000)));
  }
});

test('each message of a watch is one chunk, in the catch-up and for a long event', async (t) => {
  const { put, open } = await start(t);
  const lengths: number[] = [];
  for await (const piece of open('watch', { create_request: { ...prefix, start_revision: 1 } })) {
    for (const { kv } of JSON.parse(piece).result.events ?? []) lengths.push(atob(kv.value).length);
    if (lengths.length === 100) await put('p/long', 1_000_000);
    if (lengths.length === 101) await put('p/short', 1);
    if (lengths.length === 102) break;
  }
  assert.deepEqual(lengths, [...Array(100).fill(2000), 1_000_000, 1]);
});

test('short messages of a watch that are sent in the same turn are separate chunks', async (t) => {
  const { put, open } = await start(t);
  const count = 50;
  let events = 0;
  for await (const piece of open('watch', { create_request: prefix })) {
    const { result } = JSON.parse(piece);
    if (result.created) await Promise.all(Array.from({ length: count }, (_, i) => put(`p/${i}`, 1)));
    events += result.events?.length ?? 0;
    if (events === count) break;
  }
});
