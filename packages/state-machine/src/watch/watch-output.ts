import type { ByteSource } from '@quorate/base';

/** Sends responses whose events are read only when the client is ready for them. */
export interface LongOutput {
  /** Tells whether the responses that wait for slow clients have used up their memory. */
  lacksMemory(): boolean;
  /** Resolves when the output takes the next response, or with false when the call has ended. */
  send(response: ByteSource, watchedKey: string): Promise<boolean>;
  /** Ends the call, because its events cannot be read. */
  fail(error: unknown): void;
}

/** Sends the responses of a watch stream. The RPC layer implements it and only frames the messages. */
export interface WatchOutput {
  /** Without it, each response is encoded whole. */
  readonly long?: LongOutput | undefined;

  /**
   * Queues one encoded WatchResponse, which is `head` followed by `body` (often empty). It accepts the response even if
   * it returns false, like a stream of Node.
   *
   * False means that the buffer is full. The watch stream then waits for the drain callback, but first sends the
   * remaining fragments of the same response. Both arrays never change and may be shared with other streams. This
   * method must not call the watch stream.
   * @param watchedKey the latin1 key of the watcher, if the response has events
   */
  send(head: Uint8Array, body: Uint8Array, watchedKey?: string): boolean;

  /** Does the same for a response that is valid only during the call. */
  sendCopy?(response: Uint8Array, watchedKey: string): boolean;

  /** Returns what `send` would return now. If it is false, the drain callback runs later. */
  hasCapacity(): boolean;

  /** Sets the callback that runs when the buffer has capacity again. */
  onDrain(callback: () => void): void;
}
