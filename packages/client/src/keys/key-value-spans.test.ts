import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeUtf8, etcdserverpb, mvccpb } from '@quorate/api';
import { nextBelow, SeededRandom } from '@quorate/base';
import { decodeText } from './decode-text.ts';
import { decodeRangeResponse, decodeWatchResponse } from './key-value-spans.ts';

const { RangeResponse, ResponseHeader, WatchResponse } = etcdserverpb;

/** Returns the decoded message in its canonical encoding, or undefined if it is rejected. */
function outcomeOf(recode: () => Uint8Array): Uint8Array | undefined {
  try {
    return recode();
  } catch {
    return undefined;
  }
}

test('the decoders agree with the generated ones, also on damaged responses', () => {
  for (let seed = 1; seed <= 600; seed++) {
    const random = new SeededRandom(seed);
    const below = (bound: number) => nextBelow(random, bound);
    const number = () => 2 ** below(53) - below(3);
    const bytes = () => Uint8Array.from({ length: below(2 ** below(9)) }, () => below(130));
    const keyValue = () =>
      mvccpb.KeyValue.create({
        key: bytes(),
        value: bytes(),
        createRevision: number(),
        modRevision: number(),
        version: below(3),
        lease: BigInt(number()) << 10n,
      });
    const kvs = Array.from({ length: below(4) }, keyValue);
    const header = ResponseHeader.create({ revision: number() });
    const events = kvs.map((kv) =>
      mvccpb.Event.create({ kv, type: below(2), prevKv: below(3) === 0 ? keyValue() : undefined }),
    );
    const range = RangeResponse.encode(RangeResponse.create({ header, kvs, count: below(3) }));
    const watch = WatchResponse.encode(WatchResponse.create({ header, events, watchId: below(3) }));
    if (seed % 2 === 0) for (const message of [range, watch]) message[below(message.length)] = below(256);
    assert.deepEqual(
      outcomeOf(() => RangeResponse.encode(decodeRangeResponse(range))),
      outcomeOf(() => RangeResponse.encode(RangeResponse.decode(range))),
      `seed ${seed}`,
    );
    assert.deepEqual(
      outcomeOf(() => WatchResponse.encode(decodeWatchResponse(watch))),
      outcomeOf(() => WatchResponse.encode(WatchResponse.decode(watch))),
      `seed ${seed}`,
    );
    for (const { key } of kvs)
      assert.equal(decodeText(key, 0, key.length), decodeUtf8(key, 0, key.length), `seed ${seed}`);
  }
});
