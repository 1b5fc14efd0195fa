import { SettingId } from '../http2/constants.ts';
import type { Http2Connection } from '../http2/http2-connection.ts';
import type { RequestHead } from './request-head.ts';
import type { ServerCall } from './server-call.ts';
import { StreamAllowance } from './stream-allowance.ts';

/** Header blocks of at least this size count towards the memory limit of the connection. */
const largeHeadBytes = 4096;

/** A connection can always open calls up to this estimated memory, whatever the other connections use. */
const ownCallBytes = 64 * 1024;

/** Estimates the memory of an open call. One byte of a header block can stand for a field, which takes eight. */
const callBytesOf = ({ blockBytes }: RequestHead): number => 2048 + 8 * blockBytes;

const isStreaming = ({ route }: RequestHead): boolean => route !== null && route.unary === null;

/** Limits the number and the memory of the open calls of a connection. */
export class OpenCallLimits {
  private readonly connection: Http2Connection<ServerCall>;
  private readonly allCalls: { bytes: number };
  private readonly allBytesMax: number;
  private readonly allowance: StreamAllowance;
  private callBytes = 0;
  /** The total length of the large header blocks of active calls. */
  private headBytes = 0;

  /** @param allCalls the estimated memory of the open calls of all connections */
  constructor(connection: Http2Connection<ServerCall>, allCalls: { bytes: number }, allBytesMax: number) {
    this.connection = connection;
    this.allCalls = allCalls;
    this.allBytesMax = allBytesMax;
    this.allowance = new StreamAllowance(connection.limits.streamsMax, allBytesMax);
  }

  /** The number of concurrent streams that the client may open. */
  get streams(): number {
    return this.allowance.streams;
  }

  admits(head: RequestHead, waitingRequests: number): boolean {
    const { streams, limits } = this.connection;
    if (streams.size >= limits.streamsMax || waitingRequests >= limits.waitingRequestsMax) return false;
    if (this.callBytes > ownCallBytes && this.allCalls.bytes > this.allBytesMax) return false;
    // Metadata takes more memory than its size, so it gets only a third of the limit.
    return head.blockBytes < largeHeadBytes || this.headBytes + head.blockBytes <= limits.unfinishedBytesMax / 3;
  }

  /** Returns false for a streaming call that would take the last streams. */
  admitsStreaming(head: RequestHead): boolean {
    return (
      !isStreaming(head) || this.callBytes <= ownCallBytes || this.allowance.admitsStreamingCall(this.allCalls.bytes)
    );
  }

  add(head: RequestHead): void {
    if (head.blockBytes >= largeHeadBytes) this.headBytes += head.blockBytes;
    if (isStreaming(head)) this.allowance.streamingCalls++;
    this.count(callBytesOf(head));
  }

  remove(head: RequestHead): void {
    if (head.blockBytes >= largeHeadBytes) this.headBytes -= head.blockBytes;
    if (isStreaming(head)) this.allowance.streamingCalls--;
    if (this.connection.isOpen) this.count(-callBytesOf(head));
  }

  /** @param unchangedMs the time since the last call has ended */
  housekeep(unchangedMs: number): void {
    const { allowance, connection } = this;
    const result = allowance.update(connection.streams.size, this.allCalls.bytes);
    if (result === 'changed')
      connection.receiver.windows.sendSettings([SettingId.maxConcurrentStreams, allowance.streams]);
    // While streams end, the further calls only wait a little.
    else if (result === 'exhausted' && unchangedMs >= connection.limits.floodWindowMs)
      connection.reportRefusal('open-calls');
  }

  close(): void {
    // A negative zero is no small integer for V8, which would discard all code that it has compiled for connections.
    this.count(0 - this.callBytes);
  }

  private count(bytes: number): void {
    this.callBytes += bytes;
    this.allCalls.bytes += bytes;
  }
}
