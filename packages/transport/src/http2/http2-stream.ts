import type { SendQueue } from './send-queue.ts';

/**
 * A stream, as the connection uses it. Server calls and client calls extend it. Two flags stand for the states of RFC
 * 9113 section 5.1: open (neither is set), half-closed (one is set) and closed (both are set, and the stream is not in
 * the table any more).
 */
export abstract class Http2Stream {
  /** The id; 0 while a client's call is not a stream yet. */
  id: number;
  /**
   * The number of bytes that the peer still allows us to send. It can become negative when the peer reduces its initial
   * window.
   */
  sendWindow: number;
  /**
   * The received bytes for which the peer got no WINDOW_UPDATE. It is negative if the peer may send more than a whole
   * window.
   */
  uncreditedBytes = 0;
  /** The total payload of the received DATA frames, which must match content-length. */
  receivedBytes = 0;
  /** The declared content-length, or -1. */
  expectedBytes = -1;
  /** The part of the connection's `unfinishedBytes` that belongs to this stream. The receiver maintains it. */
  unfinishedBytes = 0;
  /** The number of bytes that the stream's incomplete message still needs. The receiver maintains it. */
  missingBytes = 0;
  /**
   * `isGranted` is true if the stream has the window for a whole message, `awaitsWindow` if it waits for it.
   * `StreamWindows` maintains both.
   */
  isGranted = false;
  awaitsWindow = false;
  /**
   * True while the code that reads the stream has paused it. The peer then gets no WINDOW_UPDATE for the received
   * bytes.
   */
  readingPaused = false;
  /** True if this end has sent END_STREAM or RST_STREAM. */
  localClosed = false;
  /** True if the peer has sent END_STREAM or RST_STREAM. */
  remoteClosed = false;
  /** Data that waits for flow control or for capacity in the output. */
  queue: SendQueue | null = null;
  /**
   * True if the writer respects backpressure. The data that it queues does not count towards the connection's limit for
   * responses.
   */
  readonly hasBackpressure: boolean;
  /** True while the stream is in the connection's list of streams that wait for its window or for the output. */
  isWaiting = false;

  constructor(id: number, sendWindow: number, boundsItself: boolean) {
    this.id = id;
    this.hasBackpressure = boundsItself;
    this.sendWindow = sendWindow;
  }

  /**
   * Borrows bytes of the body. `ended` is true with the last ones, which may
   * be empty.
   */
  abstract onBody(source: Uint8Array, start: number, end: number, ended: boolean): void;

  /** The stream was reset with `code`, or the connection has ended (`code` -1). The stream must not send anything. */
  abstract onAborted(code: number): void;

  /** Queued data was sent. `bytes` are still queued. */
  abstract onDrained(bytes: number): void;
}
