import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BufferPool, concatBytes, nextBelow, SeededRandom } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { CapturedStream } from '../testing/captured-stream.ts';
import { frame, parseFrames, type RawFrame, zeros } from '../testing/raw-frames.ts';
import { FloodGuard, FloodKind } from './flood-guard.ts';
import { FrameReader } from './frame-reader.ts';
import { sendGoaway, sendHeaderBlock, sendPing, sendReset, sendSettings, sendSettingsAck } from './frame-writer.ts';
import { HeaderBlockAssembly } from './header-block-assembly.ts';
import type { Http2Stream } from './http2-stream.ts';
import { defaultHttp2Limits } from './limits.ts';
import { Output, slabBytes } from './output.ts';
import { ProxyDetector } from './proxy-detector.ts';
import { RecentIds } from './recent-ids.ts';
import { SendQueue } from './send-queue.ts';
import { StreamTable } from './stream-table.ts';

const pattern = Uint8Array.from({ length: 80_000 }, (_, i) => i % 251);

test('a frame reader returns the same frames for every split of the input', () => {
  const random = new SeededRandom(1);
  const frames = [0, 1, 300, 70_000, 9, 0, 65_793, 2].map((length, i) => ({
    type: i + 1,
    flags: 2 * i + 20,
    streamId: 0x0102_0304 * (i + 1),
    payload: pattern.slice(i, i + length),
  }));
  const input = concatBytes(frames.map((one) => frame(one.type, one.flags, one.streamId, one.payload)));
  for (let round = 0; round < 30; round++) {
    const found: RawFrame[] = [];
    const reader = new FrameReader(
      {
        onFrame: (type, flags, streamId, source, start, end) =>
          found.push({ type, flags, streamId, payload: new Uint8Array(source.subarray(start, end)) }) > 0,
        onOversizedFrame: () => assert.fail('no frame exceeds the limit'),
      },
      70_000,
    );
    for (let at = 0; at < input.length;) {
      const length = round === 0 ? input.length : 1 + nextBelow(random, nextBelow(random, 4) === 0 ? 90_000 : 12);
      reader.push(input.subarray(at, at + length), 0);
      at += length;
    }
    assert.deepEqual(found, frames);
  }
});

test('a frame reader stops when its sink needs no more frames', () => {
  const input = concatBytes([frame(1, 0, 1, zeros(2)), frame(2, 0, 1)]);
  for (const split of [0, 4, 10]) {
    const types: number[] = [];
    const reader = new FrameReader({ onFrame: (type) => types.push(type) < 0, onOversizedFrame() {} }, 100);
    for (const part of [input.subarray(0, split), input.subarray(split)]) reader.push(part, 0);
    assert.deepEqual(types, [1]);
  }
});

test('a stream table behaves like a map', () => {
  const random = new SeededRandom(2);
  for (const keptShare of [2, 30, 90]) {
    const [table, map] = [new StreamTable<Http2Stream>(), new Map<number, Http2Stream>()];
    for (let id = 1; id < 1500; id += 2) {
      const stream = { id } as Http2Stream;
      table.set(stream);
      map.set(id, stream);
      for (const gone of [nextBelow(random, 100) < keptShare ? 0 : id, nextBelow(random, 4 * id)]) {
        table.delete(gone);
        map.delete(gone);
      }
      assert.equal(table.size, map.size);
    }
    for (let id = 0; id < 1600; id++) assert.equal(table.get(id), map.get(id));
    assert.deepEqual(
      table.values().sort((a, b) => a.id - b.id),
      [...map.values()],
    );
  }
});

test('the recent ids are the last 128, each with its kind of end', () => {
  const recent = new RecentIds();
  for (let id = 1; id <= 300; id++) recent.add(id, id % 3 === 0);
  for (let id = 1; id <= 302; id++) {
    const isRecent = id > 172 && id <= 300;
    assert.deepEqual([recent.has(id), recent.wasReset(id)], [isRecent, isRecent && id % 3 === 0], `${id}`);
  }
});

test('a flood guard allows its limit in each window, and more for the useful frames of that window', () => {
  const clock = new ManualClock();
  clock.advance(5000);
  const guard = new FloodGuard(clock, 1000, [0, 1, 2, 3, 3, 3, 3, 3]);
  const allowed = (kind: number) => {
    let count = 0;
    while (count < 100 && !guard.exceeds(kind)) count++;
    return count;
  };
  guard.usefulFrames = 2;
  assert.deepEqual(Object.values(FloodKind).map(allowed), [0, 1, 2, 7, 7, 19, 5, 7]);
  clock.advance(999);
  assert.equal(allowed(FloodKind.ping), 0);
  clock.advance(1);
  assert.equal(allowed(FloodKind.ping), 3);
  guard.usefulFrames++;
  assert.equal(allowed(FloodKind.priority), 5);
  clock.advance(1000);
  assert.equal(allowed(FloodKind.reset), 0);
  guard.exceeds(FloodKind.streamError);
  clock.advance(1000);
  assert.equal(allowed(FloodKind.streamError), 1);
});

test('a header block may have one more CONTINUATION for each 4 KiB', () => {
  const assembly = new HeaderBlockAssembly({ ...defaultHttp2Limits, continuationsMax: 2 });
  for (const [name, bytes, expected] of [
    ['one byte less than 4 KiB', 4095, 2],
    ['4 KiB', 4096, 3],
    ['an empty block', 0, 2],
  ] as const) {
    assert.ok(assembly.begin(1, false, false, pattern, 7, 7 + bytes), name);
    let count = 0;
    while (count < 9 && assembly.append(pattern, 3, 3)) count++;
    assert.equal(count, expected, name);
    assert.deepEqual(new Uint8Array(assembly.finish()), pattern.slice(7, 7 + bytes), name);
  }
});

/** Returns an output, and the number of slabs that it has not given back. */
function openOutput() {
  const pool = new BufferPool(1 << 20);
  const lent = new Set<Uint8Array>();
  pool.acquire = (size) => [...lent.add(zeros(size))].at(-1) as Uint8Array;
  pool.release = (slab) => assert.ok(lent.delete(slab));
  const [output, stream] = [new Output(pool), new CapturedStream(new ManualClock())];
  const send = () => {
    output.flush(stream);
    stream.finishWrite();
    output.onWritten();
    return new Uint8Array(stream.takeOutput());
  };
  return { output, stream, lent, send };
}

test('an output sends copies and references in order, counts them, and gives its slabs back', () => {
  const random = new SeededRandom(3);
  const { output, lent, send } = openOutput();
  const sizes = [1, 64, 65, 3000, slabBytes - 1, slabBytes, slabBytes + 1];
  let total = 0;
  for (let round = 0; round < 40; round++) {
    const parts = Array.from({ length: 1 + nextBelow(random, 5) }, () => {
      const start = nextBelow(random, 3);
      const end = start + (sizes[nextBelow(random, sizes.length)] as number);
      const source = pattern.slice(0, end + nextBelow(random, 2));
      if (nextBelow(random, 4) === 0) output.reference(pattern.subarray(start, end));
      else output.copy(source, start, end);
      source.fill(0);
      return pattern.subarray(start, end);
    });
    const expected = new Uint8Array(concatBytes(parts));
    total += expected.length;
    assert.deepEqual([output.isEmpty, output.bufferedBytes], [false, expected.length]);
    assert.deepEqual(send(), expected);
    assert.deepEqual([output.isEmpty, output.writtenBytes, lent.size], [true, total, 0]);
  }
});

test('an output has one write at a time, and runs a callback when its own write is complete', () => {
  const { output, stream, send } = openOutput();
  const calls: string[] = [];
  output.flush(stream);
  for (const name of ['first', 'second']) {
    output.copy(pattern, 0, 3);
    output.whenWritten(() => calls.push(name));
    output.flush(stream);
  }
  assert.deepEqual([stream.writes, output.inFlightBytes, calls], [1, 3, []]);
  for (const expected of [['first'], ['second'], []]) {
    send();
    assert.deepEqual(calls.splice(0), expected);
  }
});

test('a send queue moves any number of bytes, and reports only the write of its last byte', () => {
  const { output, send } = openOutput();
  const queue = new SendQueue();
  let sent = 0;
  for (const [start, end] of [
    [0, 10],
    [10, 10],
    [10, 9000],
    [9000, 9005],
  ])
    queue.push(pattern.subarray(start, end));
  queue.onSent = () => sent++;
  let position = 0;
  for (const length of [3, 7, 5, 4000, 4987, 3]) {
    assert.deepEqual([queue.bytes, sent], [9005 - position, 0]);
    queue.moveTo(output, length);
    assert.deepEqual(send(), pattern.slice(position, position + length));
    position += length;
  }
  queue.push(pattern);
  queue.moveTo(output, 1);
  send();
  queue.clear();
  queue.push(pattern.subarray(50, 52));
  queue.moveTo(output, 2);
  assert.deepEqual([send(), queue.bytes, sent], [pattern.slice(50, 52), 0, 1]);
});

test('a header block is split into frames of the allowed size, and a setting has a 16-bit id', () => {
  const { output, send } = openOutput();
  const framesOf = (length: number, endStream: boolean) => {
    sendHeaderBlock(output, 0x0102_0305, pattern.subarray(0, length), endStream, 4);
    return parseFrames(send()).map(({ type, flags, payload }) => `${type} ${flags} ${payload}`);
  };
  assert.deepEqual(framesOf(4, false), ['1 4 0,1,2,3']);
  assert.deepEqual(framesOf(9, true), ['1 1 0,1,2,3', '9 0 4,5,6,7', '9 4 8']);
  sendSettings(output, [0x0102, 0x0304_0506]);
  assert.deepEqual([...send()], [0, 0, 6, 4, 0, 0, 0, 0, 0, 1, 2, 3, 4, 5, 6]);
});

test('a control frame stays whole at the end of a slab', () => {
  const { output, send } = openOutput();
  const writers = [
    () => sendReset(output, 1, 2),
    () => sendPing(output, true, pattern, 3),
    () => sendSettings(output, [1, 2]),
    () => sendSettingsAck(output),
    () => sendGoaway(output, 1, 2, pattern.subarray(1, 4)),
  ];
  for (const write of writers) {
    write();
    const expected = send();
    output.copy(pattern, 0, slabBytes - expected.length + 1);
    write();
    assert.deepEqual(send().slice(slabBytes - expected.length + 1), expected);
  }
});

test('a peer is blocked only if it is silent for two checks before and after its acknowledgement', () => {
  const detector = new ProxyDetector();
  const checks = (count: number) => Array.from({ length: count }, () => [detector.check(), detector.isBlocked].join());
  detector.onAcknowledgement();
  assert.deepEqual(checks(4), ['false,false', 'true,false', 'false,false', 'false,false']);
  detector.onAcknowledgement();
  assert.deepEqual(checks(3), ['false,false', 'false,true', 'false,true']);
  detector.onProgress(7);
  assert.deepEqual([detector.isBlocked, detector.progressMs], [false, 7]);
});
