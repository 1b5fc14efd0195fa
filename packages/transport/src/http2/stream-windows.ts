import { Fifo } from '@quorate/base';
import { defaultWindowBytes, Http2Code, SettingId } from './constants.ts';
import { sendSettings, sendWindowUpdate } from './frame-writer.ts';
import type { Http2Stream } from './http2-stream.ts';
import type { Admission, SharedAdmission } from './stream-bytes.ts';
import type { StreamConnection } from './stream-connection.ts';

/** Describes the part of the receiver that flow control uses. */
export interface WindowReceiver<S> {
  readonly unfinishedBytes: number;
  addUnfinished(bytes: number): void;
  progressMs: number;
  creditStream(stream: S): void;
}

/** If no data has arrived for this time, the waiting messages may be the cause. */
const stalledMs = 1000;
/** After this time, messages for which there is no capacity are refused. */
const refusedMs = 10_000;
/** A message up to this size, and up to this share of the capacity, does not wait behind longer ones. */
const short = { bytes: 32 * 1024, share: 1 / 64 };
/** While there is memory, a body of a known length may run this far ahead of a small window. */
const bodyAheadBytes = 256 * 1024;

/**
 * The receive windows of the streams of a connection. Usually each stream has a large window, which is extended when
 * its data was processed. When the incomplete messages of all streams become too large together,
 * SETTINGS_INITIAL_WINDOW_SIZE makes all windows small. Short messages then still arrive at once, but a long one waits
 * until there is capacity for the whole of it. This limits the memory, and every message that has started can be
 * completed.
 *
 * If all connections share a limit, a long message also needs an {@link Admission} for its window.
 *
 * A proxy can make this wait endless. The calls of its client share one window at the proxy, and the parts of waiting
 * messages fill it, so that the proxy cannot receive the other messages either. If nothing arrives, the connection
 * therefore gets more capacity.
 */
export class StreamWindows<S extends Http2Stream> {
  /** True while the windows are small. */
  isSmall = false;
  /** The unfinished bytes above which long messages wait. */
  capacityBytes: number;
  /**
   * The number of bytes that a stream may send without a WINDOW_UPDATE. Until the peer has acknowledged our SETTINGS,
   * it may use the earlier value.
   */
  enforcedBytes: number;
  shared: SharedAdmission | undefined = undefined;
  private readonly admissions = new Map<S, Admission>();
  private readonly connection: StreamConnection<S>;
  private readonly receiver: WindowReceiver<S>;
  /** The value in our last SETTINGS. */
  private windowBytes: number;
  private readonly largestBytes: number;
  private unacknowledged = 1;
  /** The streams whose message waits for its window. */
  private readonly waiting = new Fifo<S>();
  private readonly waitingShort = new Fifo<S>();
  /** The number of streams that have got the window for a whole message and still hold a part of it. */
  private granted = 0;

  constructor(connection: StreamConnection<S>, receiver: WindowReceiver<S>) {
    this.connection = connection;
    this.receiver = receiver;
    this.capacityBytes = connection.limits.receivedBytesMax;
    this.windowBytes = connection.limits.streamWindowBytes;
    this.largestBytes = Math.max(this.windowBytes, defaultWindowBytes);
    this.enforcedBytes = this.largestBytes;
  }

  /** Returns true if the stream has used half of its window and needs a WINDOW_UPDATE. */
  isHalfUsed(stream: S): boolean {
    return stream.uncreditedBytes * 2 >= this.windowBytes;
  }

  /** Extends the window of a stream whose data was processed, now or when there is memory. */
  credit(stream: S): void {
    const { isSmall, shared } = this;
    if (stream.missingBytes > 0 && (isSmall || shared !== undefined)) this.requestWindow(stream);
    else
      this.extend(
        stream,
        stream.uncreditedBytes +
          (stream.expectedBytes > 0 && !isSmall && shared?.isTight === false ? bodyAheadBytes : 0),
      );
  }

  private extend(stream: S, bytes: number): void {
    stream.uncreditedBytes -= bytes;
    sendWindowUpdate(this.connection.output, stream.id, bytes);
    this.connection.scheduleFlush();
  }

  onSettingsAck(): void {
    this.unacknowledged--;
    this.updateEnforcedBytes();
  }

  private updateEnforcedBytes(): void {
    this.enforcedBytes = this.isSmall && this.unacknowledged === 0 ? this.windowBytes : this.largestBytes;
  }

  private sendInitialWindow(isSmall: boolean): void {
    const { limits } = this.connection;
    this.isSmall = isSmall;
    this.windowBytes = isSmall ? limits.smallWindowBytes : limits.streamWindowBytes;
    this.sendSettings([SettingId.initialWindowSize, this.windowBytes]);
  }

  /** All later SETTINGS pass here, because the enforced window depends on their acknowledgements. */
  sendSettings(settings: readonly number[]): void {
    this.unacknowledged++;
    this.updateEnforcedBytes();
    sendSettings(this.connection.output, settings);
    this.connection.scheduleFlush();
  }

  /** Makes all windows small. */
  shrink(): void {
    // Only one change is pending at a time. Until the peer has acknowledged the last one, the connection's window
    // limits what it sends.
    if (this.isSmall || this.unacknowledged > 0) return;
    this.sendInitialWindow(true);
    for (const stream of this.connection.streams.values()) {
      if (!stream.readingPaused && this.isHalfUsed(stream)) this.receiver.creditStream(stream);
    }
  }

  /**
   * Makes the windows large again when there is capacity, and ends a wait without progress. It is called about once a
   * second.
   */
  housekeep(nowMs: number): void {
    this.grantNext();
    if (this.waiting.length + this.waitingShort.length > 0) {
      const idleMs = nowMs - this.receiver.progressMs;
      if (idleMs < stalledMs || !this.isAwaitingData()) return;
      if (idleMs < refusedMs) this.addCapacity();
      else this.refuseWaiting();
      return;
    }
    if (!this.isSmall || this.unacknowledged > 0) return;
    if (this.receiver.unfinishedBytes <= this.capacityBytes / 4) this.sendInitialWindow(false);
  }

  /** Returns false if the capacity is used up by complete requests, for which the server has no response yet. */
  private isAwaitingData(): boolean {
    for (const stream of this.connection.streams.values()) {
      if (stream.isGranted && stream.missingBytes > 0) return true;
    }
    return false;
  }

  private addCapacity(): void {
    this.capacityBytes = Math.max(this.capacityBytes, this.connection.limits.unfinishedBytesMax * 0.75);
    this.grantNext(true);
  }

  private refuseWaiting(): void {
    const next = () => this.waiting.shift() ?? this.waitingShort.shift();
    for (let stream = next(); stream !== undefined; stream = next()) {
      stream.awaitsWindow = false;
      if (!needsWindow(stream)) continue;
      this.connection.reportRefusal('unfinished-requests');
      this.connection.resetStream(stream, Http2Code.refusedStream);
      stream.onAborted(Http2Code.refusedStream);
    }
  }

  /** Extends the window for the rest of the stream's message, as soon as there is capacity for it. */
  private requestWindow(stream: S): void {
    if (stream.isGranted) {
      // The next message has started within the window of the last one.
      this.extendForMessage(stream);
      return;
    }
    if (!stream.awaitsWindow) {
      const isShort =
        stream.unfinishedBytes + stream.missingBytes <= Math.min(short.bytes, short.share * this.capacityBytes);
      (isShort ? this.waitingShort : this.waiting).push(stream);
    }
    stream.awaitsWindow = true;
    this.grantNext();
    // Each further stream would bring a whole window of data that has to wait.
    if (this.waiting.length > 1 && this.shared?.isTight === true) this.shrink();
  }

  /** The stream has no unserved data any more. */
  release(stream: S): void {
    if (this.admissions.size > 0) {
      this.admissions.get(stream)?.close();
      this.admissions.delete(stream);
    }
    if (!stream.isGranted) return;
    stream.isGranted = false;
    this.granted--;
  }

  close(): void {
    for (const admission of this.admissions.values()) admission.close();
    this.admissions.clear();
  }

  /**
   * Extends the windows for waiting messages in order, as far as there is capacity.
   * @param isBlocking the waiting messages may keep the granted ones from arriving
   */
  grantNext(isBlocking = false): void {
    if (!this.connection.isOpen) return;
    const { waiting, waitingShort, capacityBytes } = this;
    // Short messages have some capacity of their own.
    while (this.firstFits(waitingShort, 1.25 * capacityBytes)) this.grant(waitingShort.shift() as S);
    while (this.firstFits(waiting, capacityBytes) && this.admit(waiting.peek() as S, isBlocking))
      this.grant(waiting.shift() as S);
  }

  private firstFits(queue: Fifo<S>, capacityBytes: number): boolean {
    for (let stream = queue.peek(); stream !== undefined; stream = queue.peek()) {
      // One message may always continue. Otherwise none could after many messages have started.
      if (needsWindow(stream))
        return this.receiver.unfinishedBytes + stream.missingBytes <= capacityBytes || this.granted === 0;
      stream.awaitsWindow = false;
      queue.shift();
    }
    return false;
  }

  /** Returns true if the shared memory admits the whole message. The stream may get the window for a part instead. */
  private admit(stream: S, isBlocking: boolean): boolean {
    if (this.shared === undefined) return true;
    const admission = this.admissions.get(stream) ?? this.shared.open();
    this.admissions.set(stream, admission);
    const bytes = admission.request(stream.missingBytes, isBlocking);
    if (bytes < stream.missingBytes) {
      if (bytes > 0 && this.isHalfUsed(stream)) this.extend(stream, bytes);
      return false;
    }
    // The client has not been silent by its own fault.
    if (!isBlocking) this.receiver.progressMs = this.connection.clock.nowMs();
    return true;
  }

  private grant(stream: S): void {
    stream.awaitsWindow = false;
    stream.isGranted = true;
    this.granted++;
    this.receiver.addUnfinished(stream.missingBytes);
    stream.unfinishedBytes += stream.missingBytes;
    this.extendForMessage(stream);
  }

  private extendForMessage(stream: S): void {
    // The peer can still send its initial window minus the bytes for which it got no WINDOW_UPDATE.
    const more = stream.missingBytes + stream.uncreditedBytes - this.windowBytes;
    if (more > 0) this.extend(stream, more);
  }
}

/**
 * Returns false if the message of a waiting stream was completed within the small window, or if the stream has ended.
 */
function needsWindow({ remoteClosed, missingBytes }: Http2Stream): boolean {
  return !remoteClosed && missingBytes > 0;
}
