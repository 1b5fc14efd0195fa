import type { Message } from '@quorate/raft';

/** Encodes the messages of one connection in one direction. */
export interface StreamEncoder {
  /**
   * Returns the encoded message in parts. Long data of entries is not copied, so it must not change before it is sent.
   */
  encode(message: Message): readonly Uint8Array[];
  /** Returns a heartbeat, which keeps the connection open while there are no messages. */
  encodeHeartbeat(): Uint8Array;
}

/** Decodes the messages of one connection in one direction. It cannot be used after an error. */
export interface StreamDecoder {
  /**
   * Decodes the next bytes and passes on the messages that are complete, except for heartbeats of the connection. The
   * messages do not use the memory of the chunk.
   * @throws BadMessage
   */
  decode(chunk: Uint8Array, onMessage: (message: Message) => void): void;
}
