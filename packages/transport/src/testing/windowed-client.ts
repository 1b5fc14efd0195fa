import { concatBytes, emptyBytes, readUint32BE } from '@quorate/base';
import { defaultWindowBytes, FrameFlag, FrameType, SettingId } from '../http2/constants.ts';
import { CapturedStream } from './captured-stream.ts';
import { clientPreface, frame, parseFrames, type RawFrame } from './raw-frames.ts';
import type { ServerHarness } from './server-harness.ts';

interface PendingStream {
  readonly id: number;
  /** The data that is not sent yet. */
  body: Uint8Array;
  /** The part of the data that a proxy has received from its client and not sent. */
  bufferedBytes: number;
  /** The sent bytes for which no WINDOW_UPDATE has arrived. */
  uncreditedBytes: number;
}

/**
 * A client that respects its windows and sends one frame of each stream in turn, like gRPC clients. With a limited
 * buffer it is a proxy: the data of all streams passes through that buffer.
 */
export class WindowedClient {
  /** The frames of the server, without those for flow control. */
  readonly received: RawFrame[] = [];
  /** The number of times that the server has changed the initial window. */
  windowChanges = 0;
  private readonly harness: ServerHarness;
  private readonly connection: CapturedStream;
  private readonly frameBytes: number;
  private freeBytes: number;
  private readonly streams = new Map<number, PendingStream>();
  private initialWindow = defaultWindowBytes;
  private connectionWindow = defaultWindowBytes;

  /**
   * Connects the harness, because the client needs the first frames of the server.
   * @param address the client uses a further connection from this address instead of the connection of the harness
   */
  constructor(harness: ServerHarness, frameBytes = 16_384, bufferBytes = Number.POSITIVE_INFINITY, address?: string) {
    this.harness = harness;
    this.frameBytes = frameBytes;
    this.freeBytes = bufferBytes;
    this.connection = address === undefined ? harness.stream : new CapturedStream(harness.clock, address);
    harness.server.accept(this.connection, null);
    this.connection.feed(clientPreface());
  }

  /** Opens a stream. `run` sends its body and ends it. */
  open(id: number, headers: Uint8Array, body: Uint8Array): void {
    this.connection.feed(frame(FrameType.headers, FrameFlag.endHeaders, id, headers));
    this.streams.set(id, { id, body, bufferedBytes: 0, uncreditedBytes: 0 });
  }

  /** Resets a stream. */
  reset(id: number): void {
    if (this.remove(id)) this.connection.feed(frame(FrameType.rstStream, 0, id, new Uint8Array([0, 0, 0, 8])));
  }

  /**
   * Receives one frame of a stream from the client of a proxy, if the stream then buffers at most `bytesMax`.
   * @returns `done` if the proxy needs no more data of the stream
   */
  receiveFrame(id: number, bytesMax: number): 'received' | 'full' | 'done' {
    const stream = this.streams.get(id);
    if (stream === undefined || stream.bufferedBytes === stream.body.length) return 'done';
    const more = Math.min(stream.body.length - stream.bufferedBytes, this.frameBytes);
    if (stream.bufferedBytes + more > bytesMax) return 'full';
    stream.bufferedBytes += more;
    this.freeBytes -= more;
    return 'received';
  }

  /** The number of streams whose bodies are not sent completely. */
  get unsent(): number {
    return this.streams.size;
  }

  /** Sends until nothing is left or the windows are used up. */
  run(): void {
    do this.read();
    while (this.sendRound());
  }

  /** Processes the frames that the server has sent. */
  read(): void {
    this.harness.clock.settle();
    for (const one of parseFrames(this.connection.takeOutput())) this.process(one);
  }

  /** Sends one frame of each stream whose window allows it. Returns false if there is none. */
  sendRound(): boolean {
    this.fillBuffer();
    const frames: Uint8Array[] = [];
    for (const stream of [...this.streams.values()]) {
      const window = Math.min(this.initialWindow - stream.uncreditedBytes, this.connectionWindow, this.frameBytes);
      const length = Math.min(stream.bufferedBytes, window);
      if (length <= 0) continue;
      const isLast = length === stream.body.length;
      const flags = isLast ? FrameFlag.endStream : 0;
      frames.push(frame(FrameType.data, flags, stream.id, stream.body.subarray(0, length)));
      stream.body = stream.body.subarray(length);
      stream.bufferedBytes -= length;
      this.freeBytes += length;
      stream.uncreditedBytes += length;
      this.connectionWindow -= length;
      // The stream comes last in the next round.
      this.streams.delete(stream.id);
      if (!isLast) this.streams.set(stream.id, stream);
    }
    if (frames.length > 0) this.connection.feed(concatBytes(frames));
    return frames.length > 0;
  }

  /** Returns false if the stream was sent completely. */
  private remove(id: number): boolean {
    this.freeBytes += this.streams.get(id)?.bufferedBytes ?? 0;
    return this.streams.delete(id);
  }

  /** Receives data of each stream in turn until the buffer is full. */
  private fillBuffer(): void {
    for (const stream of this.streams.values()) {
      const more = Math.min(stream.body.length - stream.bufferedBytes, this.frameBytes, this.freeBytes);
      if (more <= 0) continue;
      stream.bufferedBytes += more;
      this.freeBytes -= more;
    }
  }

  private process(one: RawFrame): void {
    if (one.type === FrameType.windowUpdate) {
      const more = readUint32BE(one.payload, 0);
      const stream = this.streams.get(one.streamId);
      if (one.streamId === 0) this.connectionWindow += more;
      else if (stream !== undefined) stream.uncreditedBytes -= more;
    } else if (one.type === FrameType.settings) {
      if ((one.flags & FrameFlag.ack) !== 0) return;
      for (let at = 0; at < one.payload.length; at += 6) {
        if (one.payload[at + 1] !== SettingId.initialWindowSize) continue;
        this.initialWindow = readUint32BE(one.payload, at + 2);
        this.windowChanges++;
      }
      this.connection.feed(frame(FrameType.settings, FrameFlag.ack, 0, emptyBytes));
    } else {
      if (one.type === FrameType.rstStream) this.remove(one.streamId);
      this.received.push(one);
    }
  }
}
