import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errors, etcdserverpb } from '@quorate/api';
import { concatBytes } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import type { StreamCall } from '@quorate/transport';
import { SnapshotStreams } from './snapshot-streams.ts';

const kibibyte = 1024;

/** A client that reads only when the test calls `read`. Its stream accepts 256 KiB before it reports a full buffer. */
class SlowCall {
  readonly messages: etcdserverpb.SnapshotResponse[] = [];
  queued = 0;
  cancelled = false;
  ended: string | undefined;
  private readonly unread: { chunks: readonly Uint8Array[]; onSent: (() => void) | undefined }[] = [];
  private drain = () => {};
  private cancel = () => {};

  readonly call = {
    writeChunks: (chunks: readonly Uint8Array[], onSent?: () => void) => {
      this.unread.push({ chunks, onSent });
      for (const { length } of chunks) this.queued += length;

      return this.queued <= 256 * kibibyte;
    },
    onDrain: (callback: () => void) => {
      this.drain = callback;
    },
    onCancel: (callback: () => void) => {
      this.cancel = callback;
    },
    end: () => {
      this.ended = 'ok';
    },
    fail: (code: number, message: string) => {
      this.ended = `${code} ${message}`;
    },
  };

  asCall(): StreamCall {
    return Object.defineProperty(double<StreamCall>({ ...this.call }), 'cancelled', { get: () => this.cancelled });
  }

  read(): void {
    for (const { chunks, onSent } of this.unread.splice(0)) {
      this.messages.push(etcdserverpb.SnapshotResponse.decode(concatBytes(chunks)));
      onSent?.();
    }
    this.queued = 0;
    this.drain();
  }

  disconnect(): void {
    this.cancelled = true;
    this.cancel();
  }
}

function start(chunks: number, streamsMax = 8, chunk = 256 * kibibyte) {
  const clock = new ManualClock({ turns: 'automatic' });
  const counts = { read: 0, open: 0 };
  const streams = new SnapshotStreams(
    {
      clock,
      openSnapshot: async () => {
        counts.open++;
        return {
          sizeBytes: chunks * chunk,
          consistentIndex: 1,
          consistentTerm: 1,
          chunks: async function* () {
            const reused = new Uint8Array(chunk);
            for (let i = 0; i < chunks; i++) {
              counts.read++;
              yield reused.fill(i);
            }
          },
          close: () => {
            counts.open--;
          },
        };
      },
      guard: () => () => {},
      storageVersion: () => '3.7.0',
      sha256: () => ({ update() {}, finish: () => new Uint8Array(32).fill(7) }),
    },
    { streamsMax, stallMs: 60_000 },
  );
  return { clock, counts, streams };
}

test('the database is read only as fast as the client reads', async () => {
  const { streams, counts, clock } = start(1000);
  const slow = new SlowCall();
  const sent = streams.send(slow.asCall());
  await clock.settleAsync();
  assert.equal(counts.read, 1);
  assert.ok(slow.queued <= 256 * kibibyte + 33 * kibibyte, `${slow.queued} bytes are queued`);
  slow.read();
  await clock.settleAsync();
  assert.equal(counts.read, 2);
  slow.disconnect();
  await sent;
  assert.deepEqual([counts.open, clock.timerCount, slow.ended], [0, 0, undefined]);
});

test('a client receives the database in order, and then its digest', async () => {
  const { streams, counts, clock } = start(3);
  const slow = new SlowCall();
  const sent = streams.send(slow.asCall());
  while (slow.ended === undefined) {
    slow.read();
    await clock.settleAsync();
  }
  await sent;
  slow.read();
  const blobs = slow.messages.map(({ blob }) => blob.length);
  assert.deepEqual(blobs, [...Array.from({ length: 24 }, () => 32 * kibibyte), 32]);
  assert.deepEqual(slow.messages.map(({ remainingBytes }) => Number(remainingBytes)).slice(-3), [32_768, 0, 0]);
  assert.equal(slow.messages[0]?.version, '3.7.0');
  assert.deepEqual([slow.ended, counts.open], ['ok', 0]);
});

test('no chunk is overwritten before the transport has sent it, although the stream accepts more', async () => {
  const { streams, clock } = start(3, 8, 64 * kibibyte);
  const slow = new SlowCall();
  void streams.send(slow.asCall());
  while (slow.messages.length < 7) {
    await clock.settleAsync();
    slow.read();
  }
  assert.deepEqual(
    slow.messages.map(({ blob }) => blob[0]),
    [0, 0, 1, 1, 2, 2, 7],
  );
});

test('the stream of a client that stalls fails, so that its pages can be reused', async () => {
  const { streams, counts, clock } = start(1000);
  const slow = new SlowCall();
  const sent = streams.send(slow.asCall());
  await clock.advanceAsync(59_000);
  slow.read();
  await clock.advanceAsync(59_000);
  assert.deepEqual([slow.ended, counts.open], [undefined, 1]);
  await clock.advanceAsync(1_000);
  await sent;
  assert.deepEqual([slow.ended, counts.open], ['4 the reader of the snapshot has stalled', 0]);
  assert.ok(counts.read < 10, 'the rest is not read');
});

test('the number of streams is limited, and the next one is served when another one has ended', async () => {
  const { streams, counts, clock } = start(1000, 2);
  const calls = [new SlowCall(), new SlowCall(), new SlowCall()] as const;
  for (const each of calls) void streams.send(each.asCall());
  await clock.settleAsync();
  const refusal = errors.ErrGRPCRequestTooManyRequests;
  assert.equal(calls[2].ended, `${refusal.sentCode} ${refusal.message}`);
  assert.equal(counts.open, 2);
  calls[0].disconnect();
  await clock.settleAsync();
  const late = new SlowCall();
  void streams.send(late.asCall());
  await clock.settleAsync();
  assert.deepEqual([counts.open, late.ended], [2, undefined]);
  calls[1].disconnect();
  late.disconnect();
  await clock.settleAsync();
  assert.equal(counts.open, 0);
});
