import * as api from '@quorate/api';
import { type AnyMessageCodec, DecodeError } from '@quorate/api';
import { concatBytes, copyBytes, equalBytes, nextBelow, type Random } from '@quorate/base';
import { codeOf, type Target, verify } from '../engine/target.ts';
import { randomMessage, TestRandom } from './internals.ts';
import { compareWithProtobufjs, plain } from './protobuf-reference.ts';

const namespaces = [
  api.authpb,
  api.etcdserverpb,
  api.healthpb,
  api.leasepb,
  api.membershippb,
  api.mvccpb,
  api.raftpb,
  api.snappb,
  api.v3electionpb,
  api.v3lockpb,
  api.walpb,
];

/** Every message type, in a stable order. */
export const messageTypes: readonly AnyMessageCodec[] = namespaces
  .flatMap((namespace) => Object.values(namespace as object) as unknown[])
  .filter((value): value is AnyMessageCodec => typeof value === 'object' && value !== null && 'fields' in value)
  .sort((a, b) => (a.name < b.name ? -1 : 1));

/** The first byte chooses the message type. */
export function typeOf(input: Uint8Array): AnyMessageCodec {
  return messageTypes[(input[0] ?? 0) % messageTypes.length] as AnyMessageCodec;
}

export function withType(index: number, bytes: Uint8Array): Uint8Array {
  return concatBytes([Uint8Array.of(index), bytes]);
}

/** Moves, removes and duplicates whole fields of the outermost message, or inserts a message of another type. */
function withChangedFields(input: Uint8Array, random: Random): Uint8Array {
  const fields = splitFields(input.subarray(1));
  const at = nextBelow(random, fields.length + 1);
  switch (nextBelow(random, 4)) {
    case 0:
      fields.splice(at, 1);
      break;
    case 1:
      fields.splice(nextBelow(random, fields.length + 1), 0, fields[at] ?? Uint8Array.of(0x08, 0));
      break;
    case 2: {
      const type = messageTypes[nextBelow(random, messageTypes.length)] as AnyMessageCodec;
      const inner = copyBytes(type.encode(randomMessage(new TestRandom(random.nextUint32()), type, 1)));
      const length = Math.min(inner.length, 127);
      const tag = ((1 + nextBelow(random, 15)) << 3) | 2;
      fields.splice(at, 0, concatBytes([Uint8Array.of(tag, length), inner.subarray(0, length)]));
      break;
    }
    default: {
      // A group, which no codec writes and every codec skips.
      const number = 1 + nextBelow(random, 15);
      const inner = fields[at] ?? Uint8Array.of();
      fields[at] = concatBytes([Uint8Array.of((number << 3) | 3), inner, Uint8Array.of((number << 3) | 4)]);
    }
  }
  return concatBytes([input.subarray(0, 1), ...fields]);
}

function splitFields(bytes: Uint8Array): Uint8Array[] {
  const fields: Uint8Array[] = [];
  try {
    for (let position = 0; position < bytes.length;) {
      const tag = api.readTag(bytes, position, bytes.length);
      const end = api.skipField(bytes, api.cursor.position, bytes.length, tag);
      fields.push(bytes.subarray(position, end));
      position = end;
    }
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
  }
  return fields;
}

/** Checks that the decoder for stored messages fails only with its own error. */
function decodeLeniently(type: AnyMessageCodec, bytes: Uint8Array): void {
  try {
    if (type === api.etcdserverpb.InternalRaftRequest) api.decodeStored(type, bytes);
  } catch (error) {
    codeOf(error, (thrown) => thrown instanceof DecodeError);
  }
}

/** Checks that the canonical encoding has the same values, and that another encoding of them is not shorter. */
function checkCanonical(type: AnyMessageCodec, message: object, bytes: Uint8Array): void {
  const values = JSON.stringify(plain(type, message));
  const canonical = api.canonicalEncoding(type, message, bytes);
  const decoded = type.decode(canonical);
  verify(JSON.stringify(plain(type, decoded)) === values, `${type.name}: the canonical encoding has other values`);
  const text = JSON.stringify(decoded, (_key, value) => (typeof value === 'bigint' ? 0 : value));
  verify(!text.includes('"unknown":'), `${type.name}: the canonical encoding has unknown fields`);
  // A number above 2^53 is shorter after it was decoded.
  const isSaturated = values.includes(String(Number.MAX_SAFE_INTEGER));
  verify(isSaturated || type.byteLength(decoded) === canonical.length, `${type.name}: the encoding is not canonical`);
}

export const protobufTarget: Target = {
  name: 'protobuf',
  coveredPaths: ['/api/src/'],
  inputBytesMax: 4096,
  testRuns: 5000,
  async seeds(random) {
    return messageTypes.map((type, i) =>
      withType(i, copyBytes(type.encode(randomMessage(new TestRandom(random.nextUint32()), type)))),
    );
  },
  mutate: withChangedFields,
  run(input) {
    const type = typeOf(input);
    const bytes = input.slice(1);
    let message: object;
    let code = 'ok';
    try {
      message = type.decode(bytes);
    } catch (error) {
      code = codeOf(error, (thrown) => thrown instanceof DecodeError);
      compareWithProtobufjs(type, bytes, undefined, code);
      decodeLeniently(type, bytes);
      return code;
    }
    const encoded = type.encode(message);
    verify(encoded.length === type.byteLength(message), 'byteLength returns another length');
    const again = type.decode(encoded);
    verify(equalBytes(type.encode(again), encoded), `${type.name}: the message changes when it is written and read`);
    verify(JSON.stringify(plain(type, again)) === JSON.stringify(plain(type, message)), `${type.name}: other values`);
    compareWithProtobufjs(type, bytes, message, code);
    if (/^etcdserverpb\.\w+Request$/.test(type.name)) checkCanonical(type, message, bytes);
    return code;
  },
};
