import { Fifo, type Timer } from '@quorate/base';
import { defaultWindowBytes, Http2Code, SettingId } from './constants.ts';
import { sendSettings, sendWindowUpdate } from './frame-writer.ts';
import type { Http2Stream } from './http2-stream.ts';
import { PeerHost, ProxyDetector } from './proxy-detector.ts';
import type { Admission, SharedAdmission } from './stream-bytes.ts';
import type { StreamConnection } from './stream-connection.ts';

/** Describes the part of the receiver that flow control uses. */
export interface WindowReceiver<S> {
  readonly unfinishedBytes: number;
  addUnfinished(bytes: number): void;
  progressMs: number;
  creditStream(stream: S): void;
}

/** While messages have their windows, the connection checks this often whether they arrive. */
const checkEveryMs = 50;
/**
 * Waiting messages are refused after all connections of a proxy, or one of them, were blocked for this time. The second
 * time ends before the shared memory closes a silent connection.
 */
const blockedMsMax = { host: 1000, connection: 8000 };
/** After a refusal, further messages do not wait during this time, because each would block the proxy again. */
const refusingMs = 1000;
/** The messages of a proxy may take this share of `unfinishedBytesMax`. */
const proxyShareMax = 0.75;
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
 * A proxy can make this wait endless. Its client sends the parts of all messages in turn on one connection. The proxy
 * stops reading that connection when it cannot pass a part on, so the messages arrive only all together. Once the
 * {@link ProxyDetector} has seen that, the messages of the proxy borrow memory instead of waiting. If the memory does
 * not suffice and no other message of the proxy arrives either, only a refusal lets some of them continue.
 */
export class StreamWindows<S extends Http2Stream> {
  /** True while the windows are small. */
  isSmall = false;
  /** The unfinished bytes above which long messages wait. */
  readonly capacityBytes: number;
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
  /** The streams that have got the window for a whole message and still hold a part of it. */
  private readonly granted = new Set<S>();
  private readonly detector = new ProxyDetector();
  /** Without shared memory, connections do not wait for each other. */
  private readonly ownHost = new PeerHost();
  private refusingUntilMs = 0;
  private timer: Timer | undefined = undefined;

  constructor(connection: StreamConnection<S>, receiver: WindowReceiver<S>) {
    this.connection = connection;
    this.receiver = receiver;
    this.capacityBytes = connection.limits.receivedBytesMax;
    this.windowBytes = connection.limits.streamWindowBytes;
    this.largestBytes = Math.max(this.windowBytes, defaultWindowBytes);
    this.enforcedBytes = this.largestBytes;
  }

  private get host(): PeerHost {
    return this.shared?.host ?? this.ownHost;
  }

  private get hasWaiting(): boolean {
    return this.waiting.length + this.waitingShort.length > 0;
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
    if (--this.unacknowledged === 0) this.detector.onAcknowledgement();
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

  /** Makes the windows large again when there is capacity. It is called about once a second. */
  housekeep(): void {
    this.grantNext();
    if (this.hasWaiting || !this.isSmall || this.unacknowledged > 0) return;
    if (this.receiver.unfinishedBytes <= this.capacityBytes / 4) this.sendInitialWindow(false);
  }

  /** The message of the stream has got its window, a part of it has arrived, or it has released its memory. */
  onProgress(stream: S, nowMs: number): void {
    // Short messages pass the long ones, so the short messages of other clients of a proxy would hide a blocked client.
    const isLong = !this.isShort(stream.unfinishedBytes);
    if (isLong || this.waiting.length === 0) this.detector.onProgress(nowMs);
    if (isLong) this.host.progressMs = Math.max(this.host.progressMs, nowMs);
  }

  private isShort(messageBytes: number): boolean {
    return messageBytes <= Math.min(short.bytes, short.share * this.capacityBytes);
  }

  private scheduleCheck(): void {
    const { clock } = this.connection;
    // The check runs after the data that has arrived meanwhile, because a blocked event loop is no fault of the peer.
    this.timer ??= clock.setTimer(checkEveryMs, () => clock.defer(() => this.check(clock.nowMs())));
  }

  private check(nowMs: number): void {
    const { detector, host, shared } = this;
    this.timer = undefined;
    if (!this.connection.isOpen) return;
    if (this.hasUnanswered()) host.progressMs = nowMs;
    const mayBeBlocked = host.isProxy || this.hasWaiting || shared?.hasWaiting === true;
    if (!mayBeBlocked || ![...this.granted].some(isAwaited)) detector.onProgress(nowMs);
    else if (detector.check() && this.unacknowledged === 0) this.sendSettings([]);
    if (detector.isBlocked) {
      if (!host.isProxy) shared?.resumeAll();
      host.isProxy = true;
      host.blockedMs = nowMs;
      // The message that blocks this connection waits on another one.
      if (host.borrower === this && !this.hasWaiting) host.borrower = 'all';
    }
    if (this.hasWaiting && this.isDeadlocked(nowMs)) {
      this.refusingUntilMs = nowMs + refusingMs;
      // The other connections of the proxy wait for the memory that this connection will release.
      host.borrower = this;
      host.progressMs = nowMs;
    }
    this.grantOrRefuse();
    if (this.granted.size > 0) this.scheduleCheck();
  }

  /** Returns true if a long request is complete. Its response will release memory, however slow the server is. */
  private hasUnanswered(): boolean {
    return [...this.granted].some((stream) => stream.missingBytes === 0 && !this.isShort(stream.unfinishedBytes));
  }

  private isDeadlocked(nowMs: number): boolean {
    const { detector, host } = this;
    if (host.blockedMs - host.progressMs >= blockedMsMax.host) return true;
    return detector.isBlocked && nowMs - detector.progressMs >= blockedMsMax.connection;
  }

  private grantOrRefuse(): void {
    this.grantNext();
    const nowMs = this.connection.clock.nowMs();
    if (!this.hasWaiting || nowMs >= this.refusingUntilMs || this.hasUnanswered()) return;
    this.refusingUntilMs = nowMs + refusingMs;
    const next = () => firstWaiting(this.waiting) ?? firstWaiting(this.waitingShort);
    for (let stream = next(); stream !== undefined && this.connection.isOpen; stream = next()) {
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
      const isShort = this.isShort(stream.unfinishedBytes + stream.missingBytes);
      (isShort ? this.waitingShort : this.waiting).push(stream);
    }
    stream.awaitsWindow = true;
    this.grantNext();
    // The caller may still use the stream, so a refusal comes later.
    const { clock } = this.connection;
    if (stream.awaitsWindow && clock.nowMs() < this.refusingUntilMs) clock.defer(() => this.grantOrRefuse());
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
    this.granted.delete(stream);
    if (this.granted.size === 0 && this.host.borrower === this) this.host.borrower = undefined;
  }

  close(): void {
    for (const admission of this.admissions.values()) admission.close();
    this.admissions.clear();
    if (this.host.borrower === this) this.host.borrower = undefined;
    this.shared?.close();
    this.timer?.cancel();
  }

  /** Extends the windows for waiting messages in order, as far as there is capacity. */
  grantNext(): void {
    if (!this.connection.isOpen || !this.hasWaiting) return;
    const { waiting, waitingShort, capacityBytes } = this;
    // Short messages have some capacity of their own.
    while (this.firstFits(waitingShort, 1.25 * capacityBytes)) this.grant(waitingShort.shift() as S);
    while (this.firstFits(waiting, capacityBytes) && this.admit(waiting.peek() as S)) this.grant(waiting.shift() as S);
    if (!this.host.isProxy) return;
    this.borrowFor(waitingShort);
    this.borrowFor(waiting);
    if (this.hasWaiting) this.scheduleCheck();
  }

  private firstFits(queue: Fifo<S>, capacityBytes: number): boolean {
    const stream = firstWaiting(queue);
    if (stream === undefined) return false;
    // One message may always continue. Otherwise none could after many messages have started.
    return this.receiver.unfinishedBytes + stream.missingBytes <= capacityBytes || this.granted.size === 0;
  }

  /** Returns true if the shared memory admits the whole message. The stream may get the window for a part instead. */
  private admit(stream: S): boolean {
    const bytes = this.admissionOf(stream)?.request(stream.missingBytes) ?? stream.missingBytes;
    if (bytes >= stream.missingBytes) return true;
    if (bytes > 0 && this.isHalfUsed(stream)) this.extend(stream, bytes);
    return false;
  }

  private admissionOf(stream: S): Admission | undefined {
    const admission = this.admissions.get(stream) ?? this.shared?.open(() => isAwaited(stream));
    if (admission !== undefined) this.admissions.set(stream, admission);
    return admission;
  }

  private borrowFor(queue: Fifo<S>): void {
    for (let stream = firstWaiting(queue); stream !== undefined; stream = firstWaiting(queue)) {
      if (!this.borrow(stream)) return;
      this.grant(queue.shift() as S);
    }
  }

  /** Returns true if the message of a proxy has got memory beyond the capacity. */
  private borrow(stream: S): boolean {
    const { host, shared } = this;
    const { missingBytes } = stream;
    const bytesMax = proxyShareMax * this.connection.limits.unfinishedBytesMax;
    if (this.receiver.unfinishedBytes + missingBytes > bytesMax) return false;
    if (shared === undefined) return true;
    const spareBytes = shared.spareBytes - missingBytes;
    if (spareBytes < 0) return false;
    // If each connection got an equal part of too little memory, none of them could complete a message.
    if (spareBytes >= shared.spareBytesMax / 2) host.borrower = undefined;
    else if (!this.isShort(stream.unfinishedBytes + missingBytes)) {
      host.borrower ??= this;
      if (host.borrower !== this && host.borrower !== 'all') return false;
    }
    this.admissionOf(stream)?.borrow(missingBytes);
    return true;
  }

  private grant(stream: S): void {
    const nowMs = this.connection.clock.nowMs();
    stream.awaitsWindow = false;
    stream.isGranted = true;
    this.granted.add(stream);
    this.receiver.addUnfinished(stream.missingBytes);
    stream.unfinishedBytes += stream.missingBytes;
    this.extendForMessage(stream);
    // The client has not been silent by its own fault.
    this.receiver.progressMs = nowMs;
    this.onProgress(stream, nowMs);
    this.scheduleCheck();
  }

  private extendForMessage(stream: S): void {
    // The peer can still send its initial window minus the bytes for which it got no WINDOW_UPDATE.
    const more = stream.missingBytes + stream.uncreditedBytes - this.windowBytes;
    if (more > 0) this.extend(stream, more);
  }
}

/** Returns true if the peer should send more of the stream's message. */
export function isAwaited({ missingBytes, awaitsWindow, readingPaused }: Http2Stream): boolean {
  return missingBytes > 0 && !awaitsWindow && !readingPaused;
}

/** Returns the first stream of the queue that still needs its window, and removes the streams before it. */
function firstWaiting<S extends Http2Stream>(queue: Fifo<S>): S | undefined {
  for (let stream = queue.peek(); stream !== undefined; stream = queue.peek()) {
    if (needsWindow(stream)) return stream;
    stream.awaitsWindow = false;
    queue.shift();
  }
  return undefined;
}

/**
 * Returns false if the message of a waiting stream was completed within the small window, or if the stream has ended.
 */
function needsWindow({ remoteClosed, missingBytes }: Http2Stream): boolean {
  return !remoteClosed && missingBytes > 0;
}
