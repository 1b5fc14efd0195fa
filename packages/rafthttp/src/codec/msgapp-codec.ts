import { allocate, entryLength, writeEntry, writeEntryHead } from '@quorate/api';
import { assert, readUint64BE, writeUint64BE } from '@quorate/base';
import { draftMessage, type Entry, type Message, MessageType } from '@quorate/raft';
import { asBadMessage, badMessage } from './bad-message.ts';
import { readEntry } from './entry-codec.ts';
import { FrameQueue } from './frame-queue.ts';
import { decodeMessage, messageLength, writeMessage } from './message-codec.ts';
import { messageBytesMax } from './message-stream-codec.ts';
import type { StreamDecoder, StreamEncoder } from './stream-codec.ts';

/*
 * The stream of append messages, msgappv2 (docs/spec/peer-protocol.md#append-stream). Integers are u64 big-endian:
 *
 *   heartbeat    00
 *   AppEntries   01   count   (size  Entry)*   commit
 *   MsgApp       02   size  Message
 *
 * Both ends remember the term and the index of the last entry that was sent. A message that continues from there
 * consists only of its entries and its commit index. Any other message is sent completely.
 */

const Kind = { heartbeat: 0, appEntries: 1, msgApp: 2 } as const;

/** The smallest data that is cheaper to send from its own memory than to copy. */
const sharedBytesMin = 4 * 1024;

/** The kind and the count of AppEntries. */
const headBytes = 9;

const heartbeatBytes = Uint8Array.of(Kind.heartbeat);

/** The term and index of the last entry on the stream. A record that consists only of entries continues from it. */
interface Position {
  term: number;
  index: number;
}

function advance(position: Position, message: Message): void {
  position.term = message.term;
  position.index = message.entries.at(-1)?.index ?? message.index;
}

export class MsgAppEncoder implements StreamEncoder {
  private readonly position: Position = { term: 0, index: 0 };

  encode(message: Message): readonly Uint8Array[] {
    assert(message.type === MessageType.MsgApp, 'only append messages go on the msgapp stream');
    const { position } = this;
    if (position.index === message.index && position.term === message.logTerm && message.logTerm === message.term) {
      position.index += message.entries.length;
      return encodeAppEntries(message.entries, message.commit);
    }
    advance(position, message);
    return [encodeMsgApp(message)];
  }

  encodeHeartbeat(): Uint8Array {
    return heartbeatBytes;
  }
}

function encodeAppEntries(entries: readonly Entry[], commit: number): readonly Uint8Array[] {
  let length = headBytes + 8;
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i] as Entry;
    length += 8 + entryLength(entry) - (isShared(entry) ? entry.data.length : 0);
  }
  const bytes = allocate(length);
  const chunks: Uint8Array[] = [];
  let start = 0;
  bytes[0] = Kind.appEntries;
  writeUint64BE(entries.length, bytes, 1);
  let position = headBytes;
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i] as Entry;
    writeUint64BE(entryLength(entry), bytes, position);
    if (isShared(entry)) {
      position = writeEntryHead(entry, bytes, position + 8);
      chunks.push(bytes.subarray(start, position), entry.data);
      start = position;
    } else position = writeEntry(entry, bytes, position + 8);
  }
  writeUint64BE(commit, bytes, position);
  if (start === 0) return [bytes];
  chunks.push(bytes.subarray(start));
  return chunks;
}

function isShared({ data }: Entry): boolean {
  return data.length >= sharedBytesMin;
}

function encodeMsgApp(message: Message): Uint8Array {
  const length = messageLength(message);
  const bytes = allocate(9 + length);
  bytes[0] = Kind.msgApp;
  writeUint64BE(length, bytes, 1);
  writeMessage(message, bytes, 9);
  return bytes;
}

/** The part of a record that the decoder reads next. */
type ExpectedPart =
  | { readonly part: 'kind' }
  | { readonly part: 'message' }
  | { readonly part: 'count' }
  | { readonly part: 'entries'; readonly count: number; readonly entries: Entry[]; bytes: number }
  | { readonly part: 'commit'; readonly entries: readonly Entry[] };

const expectKind: ExpectedPart = { part: 'kind' };

export class MsgAppDecoder implements StreamDecoder {
  private readonly from: bigint;
  private readonly to: bigint;
  private readonly queue = new FrameQueue(messageBytesMax);
  private readonly position: Position = { term: 0, index: 0 };
  private expected: ExpectedPart = expectKind;

  /**
   * @param from the member at the other end
   * @param to this member; both ids are missing in records that consist only of entries
   */
  constructor(from: bigint, to: bigint) {
    this.from = from;
    this.to = to;
  }

  decode(chunk: Uint8Array, onMessage: (message: Message) => void): void {
    try {
      if (this.expected === expectKind && this.readShortRecord(chunk, onMessage)) return;
      this.queue.push(chunk);
      while (this.readNext(onMessage));
      this.queue.release();
    } catch (error) {
      throw asBadMessage(error);
    }
  }

  /** Reads a chunk that is exactly one record with at most one entry, as most chunks are. Returns false for others. */
  private readShortRecord(chunk: Uint8Array, onMessage: (message: Message) => void): boolean {
    const end = chunk.length - 8;
    if (end < headBytes || end > messageBytesMax || chunk[0] !== Kind.appEntries) return false;
    const count = readUint64BE(chunk, 1);
    const commit = readUint64BE(chunk, end);
    const size = end - headBytes - 8;
    const isWhole =
      count === 0 ? end === headBytes : count === 1 && size >= 0 && readUint64BE(chunk, headBytes) === size;
    if (!isWhole || Number.isNaN(commit)) return false;
    if (count === 0) onMessage(this.appMessage([], commit));
    else {
      const copy = allocate(size);
      copy.set(chunk.subarray(end - size, end));
      onMessage(this.appMessage([readEntry(copy, 0, size)], commit));
    }
    return true;
  }

  /** Reads the next part. Returns false if it is incomplete. */
  private readNext(onMessage: (message: Message) => void): boolean {
    const { expected, queue } = this;
    switch (expected.part) {
      case 'kind':
        return this.readKind(queue.readByte());
      case 'message':
        return this.readMessage(onMessage);
      case 'count': {
        const count = queue.readUint64();
        if (count < 0) return false;
        this.expected = { part: 'entries', count, entries: [], bytes: 0 };
        return true;
      }
      case 'entries':
        return this.readEntries(expected);
      case 'commit': {
        const commit = queue.readUint64();
        if (commit < 0) return false;
        this.expected = expectKind;
        onMessage(this.appMessage(expected.entries, commit));
        return true;
      }
      default:
        return expected satisfies never;
    }
  }

  private readKind(kind: number): boolean {
    if (kind < 0) return false;
    if (kind === Kind.appEntries) this.expected = { part: 'count' };
    else if (kind === Kind.msgApp) this.expected = { part: 'message' };
    else if (kind !== Kind.heartbeat) throw badMessage(`record of kind ${kind} on the msgapp stream`);
    return true;
  }

  private readMessage(onMessage: (message: Message) => void): boolean {
    let message: Message | undefined;
    this.queue.readFrames(1, (bytes, start, end) => {
      message = decodeMessage(bytes, start, end);
    });
    if (message === undefined) return false;
    this.expected = expectKind;
    advance(this.position, message);
    onMessage(message);
    return true;
  }

  private readEntries(expected: ExpectedPart & { readonly part: 'entries' }): boolean {
    const { entries, count } = expected;
    this.queue.readFrames(count - entries.length, (bytes, start, end) => {
      expected.bytes += end - start;
      entries.push(readEntry(bytes, start, end));
    });
    if (expected.bytes > messageBytesMax) throw badMessage(`entries of more than ${messageBytesMax} bytes`);
    if (entries.length < count) return false;
    this.expected = { part: 'commit', entries };
    return true;
  }

  private appMessage(entries: readonly Entry[], commit: number): Message {
    const { term, index } = this.position;
    const message = draftMessage(MessageType.MsgApp, this.to);
    message.from = this.from;
    message.term = term;
    message.logTerm = term;
    message.index = index;
    message.entries = entries;
    message.commit = commit;
    this.position.index = index + entries.length;
    return message;
  }
}
