/**
 * All limits of a connection. Sizes are in bytes and times in milliseconds; `Infinity` disables a time limit. Each
 * comment ends with the reaction to a peer that exceeds the limit. ENHANCE_YOUR_CALM stands for a GOAWAY with this code
 * and the end of the connection.
 */
export interface Http2Limits {
  /**
   * The number of open streams, which the server sends as SETTINGS_MAX_CONCURRENT_STREAMS unless it is 4294967295.
   * Above: REFUSED_STREAM.
   */
  readonly streamsMax: number;
  /** The size of a gRPC message, compressed or not. Above: status 8. */
  readonly messageBytesMax: number;
  /** The receive window of the connection. Above: FLOW_CONTROL_ERROR. */
  readonly connectionWindowBytes: number;
  /** The receive window of each stream. Above: FLOW_CONTROL_ERROR. */
  readonly streamWindowBytes: number;
  /** The payload of a frame (SETTINGS_MAX_FRAME_SIZE). Above: FRAME_SIZE_ERROR. */
  readonly frameBytesMax: number;
  /** The HPACK table for received headers (SETTINGS_HEADER_TABLE_SIZE). A size update above it: COMPRESSION_ERROR. */
  readonly headerTableBytes: number;
  /**
   * The decoded headers of a request, plus 32 bytes per field (SETTINGS_MAX_HEADER_LIST_SIZE). Above: HTTP status 431.
   */
  readonly headerListBytesMax: number;
  /** An encoded header block over all its frames. Above: ENHANCE_YOUR_CALM. */
  readonly headerBlockBytesMax: number;
  /** The number of CONTINUATION frames of a header block, plus one for each 4 KiB. Above: ENHANCE_YOUR_CALM. */
  readonly continuationsMax: number;
  /** The length of the time window for the counts below. Normal use allows more frames in addition (`FloodGuard`). */
  readonly floodWindowMs: number;
  /**
   * The number of streams that the peer has reset before it can have received a response (rapid reset, CVE-2023-44487).
   * Above: ENHANCE_YOUR_CALM.
   */
  readonly resetsMax: number;
  /**
   * The number of stream errors for which we had to send RST_STREAM (the same attack in the other direction,
   * CVE-2025-8671). Above: ENHANCE_YOUR_CALM.
   */
  readonly streamErrorsMax: number;
  /** The number of SETTINGS frames (CVE-2019-9515). Above: ENHANCE_YOUR_CALM. */
  readonly settingsMax: number;
  /** The number of PING frames (CVE-2019-9512). Keepalive enforcement applies as well. Above: ENHANCE_YOUR_CALM. */
  readonly pingsMax: number;
  /** The number of PRIORITY frames (CVE-2019-9513). Above: ENHANCE_YOUR_CALM. */
  readonly prioritiesMax: number;
  /** The number of WINDOW_UPDATE frames. Above: ENHANCE_YOUR_CALM. */
  readonly windowUpdatesMax: number;
  /** The number of empty DATA frames without END_STREAM (CVE-2019-9518). Above: ENHANCE_YOUR_CALM. */
  readonly emptyDataMax: number;
  /** The number of frames of unknown types. Above: ENHANCE_YOUR_CALM. */
  readonly unknownFramesMax: number;
  /** The output that is buffered after a pending write. Above: we stop reading until the peer has read it. */
  readonly outputBytesMax: number;
  /**
   * The unary responses that wait for the peer's flow control or that handlers are creating. Above: unary requests wait
   * until the peer has read enough, and handlers pause long responses. All other requests are served as usual.
   */
  readonly answerBytesMax: number;
  /** The number of requests that wait for this reason. Above it, or above `unfinishedBytesMax`: REFUSED_STREAM. */
  readonly waitingRequestsMax: number;
  /**
   * The data queued on streams whose writers respect backpressure. Above: only a stream whose reader has read
   * everything gets another message.
   */
  readonly streamBytesMax: number;
  /**
   * The received messages of a connection that are incomplete or have no response yet. From half of this limit on, flow
   * control lets a long message continue only if there is capacity for all of it. For a proxy that the waiting messages
   * block, the limit is three quarters of `unfinishedBytesMax`. If the proxy stays blocked for a second: REFUSED_STREAM
   * for the waiting messages.
   */
  readonly receivedBytesMax: number;
  /** The receive window of each stream in that state. Shorter messages still arrive at once. */
  readonly smallWindowBytes: number;
  /**
   * The same bytes for a client that ignores its windows or opens a very large number of streams. Above:
   * ENHANCE_YOUR_CALM.
   */
  readonly unfinishedBytesMax: number;
  /**
   * The time without progress of a pending write, or of unary responses that wait for flow control. Above: the
   * connection is closed, with ENHANCE_YOUR_CALM if the peer can still receive it.
   */
  readonly stallMs: number;
  /**
   * The time from the start of the connection to the client's preface and first SETTINGS. Above: the connection is
   * closed.
   */
  readonly prefaceMs: number;
  /**
   * The time from the headers of a unary request to its end, while no part of any message arrives. Above: status 4 and
   * RST_STREAM.
   */
  readonly unaryReceiveMs: number;
  /** The time without any stream. Above: graceful GOAWAY. */
  readonly idleMs: number;
  /** The time for which a closing connection stays open, so that the peer can read the last frames. */
  readonly lingerMs: number;
}

export const defaultHttp2Limits: Http2Limits = {
  streamsMax: 0xffff_ffff,
  messageBytesMax: 2 * 1024 * 1024,
  connectionWindowBytes: 1024 * 1024,
  streamWindowBytes: 512 * 1024,
  frameBytesMax: 16_384,
  headerTableBytes: 4096,
  // This is grpc-go's limit.
  headerListBytesMax: 16 * 1024 * 1024,
  headerBlockBytesMax: 16 * 1024 * 1024,
  continuationsMax: 32,
  floodWindowMs: 10_000,
  resetsMax: 100_000,
  streamErrorsMax: 5000,
  settingsMax: 1000,
  pingsMax: 1000,
  prioritiesMax: 5000,
  windowUpdatesMax: 20_000,
  emptyDataMax: 1000,
  unknownFramesMax: 1000,
  outputBytesMax: 256 * 1024,
  answerBytesMax: 32 * 1024 * 1024,
  waitingRequestsMax: 100_000,
  streamBytesMax: 16 * 1024 * 1024,
  receivedBytesMax: 64 * 1024 * 1024,
  smallWindowBytes: 1024,
  unfinishedBytesMax: 384 * 1024 * 1024,
  stallMs: 60_000,
  prefaceMs: 20_000,
  unaryReceiveMs: 120_000,
  idleMs: Number.POSITIVE_INFINITY,
  lingerMs: 1000,
};
