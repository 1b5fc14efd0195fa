import { allocate } from '@quorate/api';
import { writeUint64BE } from '@quorate/base';
import { draftMessage, type Message, MessageType } from '@quorate/raft';
import { asBadMessage } from './bad-message.ts';
import { type FrameHandler, FrameQueue } from './frame-queue.ts';
import { decodeMessage, messageLength, writeMessage } from './message-codec.ts';
import type { StreamDecoder, StreamEncoder } from './stream-codec.ts';

/*
 * The stream of all messages (docs/spec/peer-protocol.md#message-stream)
 *
 *   size u64 big-endian   Message
 *
 * A heartbeat without sender and receiver only shows that the connection is alive.
 */

/** The largest message that etcd accepts. */
export const messageBytesMax = 512 * 1024 * 1024;
/** The largest data of an entry that fits into a message. */
export const entryBytesMax = messageBytesMax - 1024;

const linkHeartbeat: Message = draftMessage(MessageType.MsgHeartbeat, 0n);

export function isLinkHeartbeat(message: Message): boolean {
  return message.type === MessageType.MsgHeartbeat && message.from === 0n && message.to === 0n;
}

/** Encodes a message after its size. The body of a snapshot starts in the same way. */
export function encodeSizedMessage(message: Message): Uint8Array {
  const length = messageLength(message);
  const bytes = allocate(8 + length);
  writeUint64BE(length, bytes, 0);
  writeMessage(message, bytes, 8);
  return bytes;
}

const linkHeartbeatBytes = encodeSizedMessage(linkHeartbeat);

/** The encoder has no state, so all connections share it. */
export const messageStreamEncoder: StreamEncoder = {
  encode: (message) => [encodeSizedMessage(message)],
  encodeHeartbeat: () => linkHeartbeatBytes,
};

export class MessageStreamDecoder implements StreamDecoder {
  private readonly queue = new FrameQueue(messageBytesMax);
  private onMessage: ((message: Message) => void) | undefined;
  private readonly onFrame: FrameHandler = (bytes, start, end) => {
    const message = decodeMessage(bytes, start, end);
    if (!isLinkHeartbeat(message)) this.onMessage?.(message);
  };

  decode(chunk: Uint8Array, onMessage: (message: Message) => void): void {
    this.onMessage = onMessage;
    this.queue.push(chunk);
    try {
      this.queue.readFrames(Number.POSITIVE_INFINITY, this.onFrame);
      this.queue.release();
    } catch (error) {
      throw asBadMessage(error);
    }
  }
}
