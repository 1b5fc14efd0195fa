import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FrameFlag, FrameType, Http2Code, SettingId } from '../http2/constants.ts';
import { frame, unaryRequest } from '../testing/raw-frames.ts';
import { ServerHarness } from '../testing/server-harness.ts';

/** grpc-go calls this payload `bdpPing`. */
const bandwidthPing: Uint8Array = Uint8Array.of(2, 4, 16, 16, 9, 14, 7, 7);

function connect(peerSettings: readonly number[] = []) {
  const harness = ServerHarness.start({}, peerSettings);
  let streamId = -1;
  /** Returns the payloads of the acknowledgements since the last call. */
  const acknowledged = () =>
    harness
      .frames()
      .filter(({ type, flags }) => type === FrameType.ping && flags === FrameFlag.ack)
      .map(({ payload }) => [...payload]);
  return {
    harness,
    acknowledged,
    ping(payload = bandwidthPing) {
      harness.feed(frame(FrameType.ping, 0, 0, payload));
      return acknowledged();
    },
    echo(bytes: number) {
      streamId += 2;
      harness.feed(unaryRequest(streamId, '/t.T/Echo', new Uint8Array(bytes)));
      return acknowledged();
    },
  };
}

const once = [[...bandwidthPing]];

test('a bandwidth ping among short responses is acknowledged once, within a second', () => {
  const { harness, acknowledged, ping, echo } = connect();
  for (let round = 0; round < 3; round++) {
    assert.deepEqual([echo(100), ping(), echo(100)], [[], [], []]);
    harness.clock.advance(1000);
    assert.deepEqual(acknowledged(), once);
  }
  harness.clock.advance(5000);
  assert.deepEqual(acknowledged(), []);
});

test('a held acknowledgement is sent with the response that completes 32 KiB', () => {
  const { ping, echo } = connect();
  assert.deepEqual([echo(16_000), ping(), echo(16_000), echo(1000)], [[], [], [], once]);
  assert.deepEqual([echo(16_000), ping()], [[], []]);
});

test('a client with a larger window gets the acknowledgement after half of that window', () => {
  const { ping, echo } = connect([SettingId.initialWindowSize, 100_000]);
  assert.deepEqual([echo(16_000), ping(), echo(16_000), echo(16_000), echo(3000)], [[], [], [], [], once]);
});

test('a bandwidth ping after long responses is acknowledged at once', () => {
  const { ping, echo } = connect();
  assert.deepEqual([echo(16_000), echo(16_000), echo(16_000), ping()], [[], [], [], once]);
});

test('other pings, and a second bandwidth ping, do not wait', () => {
  const { ping, echo } = connect();
  const keepalive = new Uint8Array(8);
  assert.deepEqual(
    [echo(1), ping(), echo(1), ping(keepalive), echo(1), ping()],
    [[], [], [], [[...keepalive]], [], once],
  );
});

test('bandwidth pings without responses between them end the connection like other pings', () => {
  const { harness, ping } = connect();
  for (let i = 0; i < 3; i++) {
    ping();
    harness.clock.advance(1000);
  }
  harness.feed(frame(FrameType.ping, 0, 0, bandwidthPing));
  assert.equal(harness.goaway()?.code, Http2Code.enhanceYourCalm);
});
