import { DecodeError, raftpb } from '@quorate/api';
import { CodedError, concatBytes, copyBytes, equalBytes, nextBelow } from '@quorate/base';
import { type Message, MessageType } from '@quorate/raft';
import { codeOf, type Target, verify } from '../engine/target.ts';
import {
  decodeMessage,
  encodeMessage,
  MessageStreamDecoder,
  MsgAppDecoder,
  MsgAppEncoder,
  messageStreamEncoder,
  randomAppends,
  randomRaftMessage,
  type StreamDecoder,
} from './internals.ts';

const from = 0x2737_ecedn;
const to = 0x4036_b1dbn;
const isExpected = (error: unknown): boolean => error instanceof CodedError && error.code === 'peer/bad-message';

/** The first byte chooses one of the two stream formats, or a single message. */
const forms = 3;

interface Decoded {
  readonly messages: Message[];
  readonly code: string;
}

function decodeInChunks(decoder: StreamDecoder, bytes: Uint8Array, chunkBytes: number): Decoded {
  const messages: Message[] = [];
  try {
    for (let at = 0; at < bytes.length; at += chunkBytes) {
      decoder.decode(copyBytes(bytes, at, Math.min(bytes.length, at + chunkBytes)), (message) =>
        messages.push(message),
      );
    }
  } catch (error) {
    return { messages, code: codeOf(error, isExpected) };
  }
  return { messages, code: 'ok' };
}

/** Message types of later versions are read, but never written. */
function isKnown({ type }: Message): boolean {
  return type >= 0 && type <= MessageType.MsgForgetLeader;
}

function sameMessage(a: Message, b: Message): boolean {
  return a.type === b.type && (!isKnown(a) || equalBytes(encodeMessage(a), encodeMessage(b)));
}

/**
 * Checks that the messages do not depend on the chunk size, and that they do not change when they are written and read.
 */
function checkStream(makeDecoder: () => StreamDecoder, bytes: Uint8Array): string {
  const whole = decodeInChunks(makeDecoder(), bytes, Math.max(1, bytes.length));
  for (const chunkBytes of [1, 7, 64]) {
    const chunked = decodeInChunks(makeDecoder(), bytes, chunkBytes);
    verify(chunked.code === whole.code, `in chunks of ${chunkBytes}: ${chunked.code}, in one piece: ${whole.code}`);
    // An oversized frame ends the stream before the decoder returns the other messages of its chunk. This loses
    // nothing, because the connection fails.
    const missing = chunked.messages.length - whole.messages.length;
    verify(
      missing === 0 || (missing > 0 && whole.code !== 'ok'),
      `in chunks of ${chunkBytes}: ${missing} more messages`,
    );
    for (const [i, message] of whole.messages.entries()) {
      verify(sameMessage(message, chunked.messages[i] as Message), 'another message in chunks');
    }
  }
  for (const message of whole.messages.filter(isKnown)) {
    verify(
      sameMessage(decodeMessage(encodeMessage(message)), message),
      'the message changes when it is written and read',
    );
  }
  return `${whole.code} ${Math.min(whole.messages.length, 3)}`;
}

/** Checks that the generated codec of the API decodes the same values. */
function checkMessage(bytes: Uint8Array): string {
  let message: Message;
  try {
    message = decodeMessage(bytes);
  } catch (error) {
    return `message: ${codeOf(error, isExpected)}`;
  }
  if (!isKnown(message)) return 'message: later type';
  const encoded = encodeMessage(message);
  let generated: raftpb.Message;
  try {
    generated = raftpb.Message.decode(bytes);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    verify(false, `accepted, the generated codec rejects it: ${error.message}`);
  }
  const again = raftpb.Message.decode(encoded);
  for (const name of ['type', 'to', 'from', 'term', 'logTerm', 'index', 'commit', 'reject', 'rejectHint'] as const) {
    verify(generated[name] === again[name], `the generated codec decodes another ${name}`);
  }
  verify(generated.entries.length === again.entries.length, 'another number of entries');
  verify(equalBytes(generated.context ?? new Uint8Array(0), again.context ?? new Uint8Array(0)), 'another context');
  return `message: ok${message.type === MessageType.MsgSnap ? ' snap' : ''}`;
}

export const peerTarget: Target = {
  name: 'peer',
  coveredPaths: ['/rafthttp/src/codec/'],
  inputBytesMax: 16 * 1024,
  testRuns: 4000,
  // Each of the four decoders of an input reserves up to 16 MiB for an announced frame.
  memoryBytesMax: 80 * 1024 * 1024,
  async seeds(random) {
    const seeds: Uint8Array[] = [];
    for (let i = 0; i < 8; i++) {
      const encoder = new MsgAppEncoder();
      const appends = randomAppends(random, from, to, 1 + nextBelow(random, 6));
      seeds.push(concatBytes([Uint8Array.of(0), ...appends.flatMap((message) => encoder.encode(message))]));
      const others = Array.from({ length: 1 + nextBelow(random, 4) }, () => randomRaftMessage(random));
      const frames = others.flatMap((message) => messageStreamEncoder.encode(message));
      seeds.push(concatBytes([Uint8Array.of(1), messageStreamEncoder.encodeHeartbeat(), ...frames]));
    }
    for (let type = 0; type < 24; type++) {
      seeds.push(concatBytes([Uint8Array.of(2), encodeMessage(randomRaftMessage(random, type as MessageType))]));
    }
    return seeds;
  },
  run(input) {
    const bytes = input.subarray(1);
    switch ((input[0] ?? 0) % forms) {
      case 0:
        return checkStream(() => new MsgAppDecoder(from, to), bytes);
      case 1:
        return checkStream(() => new MessageStreamDecoder(), bytes);
      default:
        return checkMessage(bytes);
    }
  },
};
