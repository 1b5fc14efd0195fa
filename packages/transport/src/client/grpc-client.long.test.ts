import assert from 'node:assert/strict';
import { test } from 'node:test';
import { concatBytes } from '@quorate/base';
import { FrameFlag, FrameType, Http2Code } from '../http2/constants.ts';
import { okHeaders, startCall } from '../testing/client-harness.ts';
import { frame, headerBlock, headerFrames, message, word } from '../testing/raw-frames.ts';

test('the client accepts a server that pings, resets completed streams and sends much metadata', () => {
  const harness = startCall({ limits: { unknownFramesMax: 50, windowUpdatesMax: 50, prioritiesMax: 50 } });
  harness.frames();
  const trailers = headerBlock([
    ['grpc-status', '0'],
    ['x-large', 'v'.repeat(100_000)],
  ]);
  for (let id = 1; id < 4000; id += 2) {
    if (id > 1) harness.call();
    harness.last.feed(
      concatBytes([
        frame(FrameType.ping, 0, 0, new Uint8Array(8)),
        frame(FrameType.headers, FrameFlag.endHeaders, id, okHeaders),
        frame(FrameType.data, 0, id, message(new Uint8Array(1))),
        frame(FrameType.windowUpdate, 0, 0, word(8)),
        headerFrames(FrameFlag.endStream, id, trailers),
        frame(FrameType.rstStream, 0, id, word(Http2Code.noError)),
      ]),
    );
    assert.equal(harness.results.length, (id + 1) / 2);
  }
  assert.deepEqual([...new Set(harness.results)], ['ok 1']);
  assert.equal(harness.streams.length, 1);
});
