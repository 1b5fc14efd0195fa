import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { concatBytes, equalBytes, nextBelow, SeededRandom, utf8ToBytes } from '@quorate/base';
import { createEntry, createMessage, type Message, MessageType } from '@quorate/raft';
import { randomAppends, randomRaftMessage } from '../testing/random-raft-message.ts';
import { MessageStreamDecoder, messageBytesMax, messageStreamEncoder } from './message-stream-codec.ts';
import { MsgAppDecoder, MsgAppEncoder } from './msgapp-codec.ts';
import type { StreamDecoder } from './stream-codec.ts';

const badMessage = { code: 'peer/bad-message' };

function bytes(hex: string): Uint8Array {
  return Uint8Array.from(Buffer.from(hex.replaceAll(' ', ''), 'hex'));
}

function decodeAll(decoder: StreamDecoder, chunks: readonly Uint8Array[]): Message[] {
  const messages: Message[] = [];
  for (const chunk of chunks) {
    // A socket reuses its buffer, so the decoder must not keep a view of the chunk.
    const slab = chunk.slice();
    decoder.decode(slab, (message) => messages.push(message));
    slab.fill(0xff);
  }
  return messages;
}

function split(whole: Uint8Array, sizeOf: () => number): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  for (let start = 0; start < whole.length;) {
    const size = sizeOf();
    chunks.push(whole.subarray(start, start + size));
    start += size;
  }
  return chunks;
}

describe('msgappv2 has the format of etcd (docs/spec/peer-protocol.md#append-stream)', () => {
  const data = utf8ToBytes('a put of twenty-five byte');
  const app = (index: number, commit: number, entries: Message['entries'] = [], term = 2) =>
    createMessage({ type: MessageType.MsgApp, from: 1n, to: 2n, term, logTerm: term, index, commit, entries });
  const entry = createEntry(2, 6, 0, data);

  test('the first message is complete, and the messages that continue it consist of entries and the commit index', () => {
    const encoder = new MsgAppEncoder();
    const first = concatBytes(encoder.encode(app(4, 2, [createEntry(2, 5, 0, new Uint8Array(0))])));
    assert.equal(first[0], 2);
    const record = `01 0000000000000001 0000000000000021 080010021806 2219 ${data.toHex()} 0000000000000005`;
    assert.equal(concatBytes(encoder.encode(app(5, 5, [entry]))).toHex(), record.replaceAll(' ', ''));
    assert.equal(concatBytes(encoder.encode(app(6, 6))).toHex(), '0100000000000000000000000000000006');
    assert.equal(encoder.encodeHeartbeat().toHex(), '00');
    assert.equal(encoder.encode(app(5, 6))[0]?.[0], 2, 'a message with an earlier index is complete');
    assert.equal(encoder.encode(app(5, 6, [], 3))[0]?.[0], 2, 'a message with another term is complete');
    assert.equal(encoder.encode(app(5, 7, [], 3))[0]?.[0], 1);
  });

  test('the decoder calculates the index from the number of entries', () => {
    const encoder = new MsgAppEncoder();
    const decoder = new MsgAppDecoder(1n, 2n);
    const whole = concatBytes([
      ...encoder.encode(app(5, 5)),
      bytes(`00 01 0000000000000001 0000000000000021 080010021806 2219 ${data.toHex()} 0000000000000005`),
      bytes('01 0000000000000000 0000000000000006'),
    ]);
    assert.deepEqual(decodeAll(decoder, [whole]), [app(5, 5), app(5, 5, [entry]), app(6, 6)]);
  });

  test('no entry shares memory with the chunks, whether it is split or not', () => {
    const messages = [app(4, 2, [createEntry(2, 5, 0, data)]), app(5, 2, [createEntry(2, 6, 0, data)])];
    for (const size of [1, 40, 1000]) {
      const encoder = new MsgAppEncoder();
      const whole = concatBytes(messages.flatMap((message) => encoder.encode(message)));
      const chunks = split(whole, () => size);
      assert.deepEqual(decodeAll(new MsgAppDecoder(1n, 2n), chunks), messages);
    }
  });

  test('long data is sent from its own memory', () => {
    const entries = [10, 4096, 5, 100_000, 4095].map((size, i) =>
      createEntry(2, 6 + i, 0, new Uint8Array(size).fill(i)),
    );
    const encoder = new MsgAppEncoder();
    const chunks = [...encoder.encode(app(5, 5)), ...encoder.encode(app(5, 6, entries))];
    assert.deepEqual(
      chunks.filter((chunk) => entries.some(({ data }) => data === chunk)),
      [entries[1]?.data, entries[3]?.data],
    );
    const read = decodeAll(new MsgAppDecoder(1n, 2n), chunks);
    assert.deepEqual(read, [app(5, 5), app(5, 6, entries)]);
  });

  test('unknown records, and counts and sizes above the limits, are errors', () => {
    const aboveLimit = (messageBytesMax + 1).toString(16).padStart(16, '0');
    for (const hex of ['03', '02 ffffffffffffffff', `02 ${aboveLimit}`, '01 0020000000000000']) {
      assert.throws(() => decodeAll(new MsgAppDecoder(1n, 2n), [bytes(hex)]), badMessage, hex);
    }
    const brokenEntry = bytes('01 0000000000000001 0000000000000002 0809 0000000000000000');
    assert.throws(() => decodeAll(new MsgAppDecoder(1n, 2n), [brokenEntry]), badMessage);
  });

  test('encoder and decoder agree on random streams that are split at random', () => {
    const random = new SeededRandom(99);
    for (let round = 0; round < 100; round++) {
      const messages = randomAppends(random, 1n, 2n, 30);
      const encoder = new MsgAppEncoder();
      const records = messages.flatMap((message) =>
        nextBelow(random, 4) === 0 ? [encoder.encodeHeartbeat(), ...encoder.encode(message)] : encoder.encode(message),
      );
      const whole = concatBytes(records);
      const sizes = [1, 7, 64, 1000, 70_000];
      const sizeMax = sizes[nextBelow(random, sizes.length)] as number;
      const step = round % 20 === 0 ? () => 1 : () => 1 + nextBelow(random, sizeMax);
      const read = decodeAll(new MsgAppDecoder(1n, 2n), split(whole, step));
      assert.deepEqual(read, messages, `round ${round}`);
    }
  });

  test('a chunk may be exactly one record, or look like one', () => {
    const lookalike = createEntry(2, 7, 0, bytes('01 0000000000000000 0000000000000009'));
    const messages = [app(5, 5), app(5, 5, [entry]), app(6, 6), app(6, 6, [lookalike]), app(7, 7)];
    const encoder = new MsgAppEncoder();
    const whole = concatBytes(messages.flatMap((message) => encoder.encode(message)));
    for (let start = 0; start < whole.length; start++) {
      for (let end = start; end <= whole.length; end++) {
        const chunks = [whole.subarray(0, start), whole.subarray(start, end), whole.subarray(end)];
        assert.deepEqual(decodeAll(new MsgAppDecoder(1n, 2n), chunks), messages, `cut at ${start} and ${end}`);
      }
    }
  });

  test('a short stream can be split into two chunks at any position', () => {
    const encoder = new MsgAppEncoder();
    const messages = [
      app(4, 2, [createEntry(2, 5, 0, data)]),
      app(5, 3, [entry, createEntry(2, 7, 1, data)]),
      app(7, 7),
    ];
    const whole = concatBytes(messages.flatMap((message) => encoder.encode(message)));
    for (let at = 0; at <= whole.length; at++) {
      const chunks = [whole.subarray(0, at), whole.subarray(at)];
      assert.deepEqual(decodeAll(new MsgAppDecoder(1n, 2n), chunks), messages, `cut at ${at}`);
    }
  });
});

describe('the stream of all messages has the format of etcd (docs/spec/peer-protocol.md#message-stream)', () => {
  test('encoder and decoder agree on random streams with heartbeats that are split at random', () => {
    const random = new SeededRandom(3);
    for (let round = 0; round < 40; round++) {
      const messages = Array.from({ length: 20 }, () => randomRaftMessage(random));
      const { encode, encodeHeartbeat } = messageStreamEncoder;
      const whole = concatBytes(messages.flatMap((message) => [encodeHeartbeat(), ...encode(message)]));
      const sizeMax = [3, 50, 5000, 100_000][nextBelow(random, 4)] as number;
      const chunks = split(whole, () => 1 + nextBelow(random, sizeMax));
      assert.deepEqual(decodeAll(new MessageStreamDecoder(), chunks), messages, `round ${round}`);
    }
  });

  test('a very long message is read part by part', () => {
    const entries = [createEntry(1, 2, 0, new Uint8Array(40_000_000).fill(7))];
    const long = createMessage({ type: MessageType.MsgApp, from: 1n, to: 2n, term: 1, entries });
    const chunks = split(concatBytes(messageStreamEncoder.encode(long)), () => 1_000_000);
    const read = decodeAll(new MessageStreamDecoder(), chunks)[0]?.entries[0]?.data ?? new Uint8Array(0);
    assert.ok(equalBytes(read, new Uint8Array(40_000_000).fill(7)));
  });

  test('a message above 512 MiB and an invalid message are errors', () => {
    assert.throws(() => decodeAll(new MessageStreamDecoder(), [bytes('0000000020000001')]), badMessage);
    assert.deepEqual(decodeAll(new MessageStreamDecoder(), [bytes('0000000020000000')]), []);
    assert.throws(() => decodeAll(new MessageStreamDecoder(), [bytes('0000000000000001ff')]), badMessage);
  });
});
