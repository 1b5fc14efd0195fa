import { concatBytes, SeededRandom, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import type { Connect, GrpcClientSettings } from '../client/client-options.ts';
import { GrpcClient } from '../client/grpc-client.ts';
import { FrameType } from '../http2/constants.ts';
import { CapturedStream } from './captured-stream.ts';
import { FrameLog } from './frame-log.ts';
import { frame, headerBlock, headersFrame, message, parseFrames, type RawFrame } from './raw-frames.ts';

const prefaceBytes = 24;
export const okHeaders = headerBlock([
  [':status', '200'],
  ['content-type', 'application/grpc'],
]);
export const okTrailers = headerBlock([['grpc-status', '0']]);
export const settings = frame(FrameType.settings, 0, 0);

/** A client with a manual clock, whose server is the test. */
export class ClientHarness {
  readonly clock = new ManualClock();
  readonly streams: CapturedStream[] = [];
  readonly client: GrpcClient;
  /** If it is set, attempts to connect fail with this reason. */
  connectError: string | null = null;
  attempts = 0;
  /** If it is set, it replaces the attempts to connect. */
  connect: Connect | null = null;
  /** What the observer was told. */
  readonly changes: string[] = [];
  /** The results of the calls: `code message` or `ok length`. */
  readonly results: string[] = [];
  private seenPreface = new Set<CapturedStream>();
  private readonly logs = new Map<CapturedStream, FrameLog>();

  constructor(options: Partial<GrpcClientSettings> = {}) {
    this.client = new GrpcClient(
      {
        clock: this.clock,
        logger: silentLogger,
        random: new SeededRandom(1),
        observer: {
          onReady: () => this.changes.push('ready'),
          onLost: (reason) => this.changes.push(`lost: ${reason}`),
        },
        connect: (onConnected, onFailed, onStarted) => {
          this.attempts++;
          if (this.connect !== null) {
            this.connect(onConnected, onFailed, onStarted);
            return;
          }
          const stream = new CapturedStream(this.clock);
          if (this.connectError !== null) {
            onFailed(this.connectError);
            return;
          }
          this.streams.push(stream);
          onConnected(stream);
        },
      },
      { authority: 'test', ...options },
    );
  }

  get last(): CapturedStream {
    return this.streams.at(-1) as CapturedStream;
  }

  frames(): RawFrame[] {
    const stream = this.last;
    this.clock.settle();
    let output = stream.takeOutput();
    if (!this.seenPreface.has(stream) && output.length >= prefaceBytes) {
      this.seenPreface.add(stream);
      output = output.subarray(prefaceBytes);
    }
    return parseFrames(output);
  }

  /** Delivers the frames and ends the turn. Returns the new results, and then the frames of the last connection. */
  exchange(...frames: readonly Uint8Array[]): string[] {
    const stream = this.last;
    if (frames.length > 0) stream.feed(concatBytes(frames));
    const log = this.logs.getOrInsertComputed(stream, () => new FrameLog(stream));
    this.clock.settle();
    return [...this.results.splice(0), ...log.take()];
  }

  /** Returns the data that {@link exchange} has described for a stream of the last connection. */
  bodyOf(streamId: number): Uint8Array | undefined {
    return this.logs.get(this.last)?.bodyOf(streamId);
  }

  /** Returns the ids of the requests that the client has sent. */
  requests(): number[] {
    return this.frames()
      .filter((one) => one.type === FrameType.headers)
      .map((one) => one.streamId);
  }

  respond(id: number, body: Uint8Array = new Uint8Array(0)): void {
    const data = frame(FrameType.data, 0, id, message(body));
    this.last.feed(concatBytes([headersFrame(id, okHeaders), data, headersFrame(id, okTrailers, true)]));
  }

  call(options: Parameters<GrpcClient['unaryCallback']>[2] = {}): void {
    this.client.unaryCallback('/t.T/Echo', new Uint8Array(3), options, (code, text, response) => {
      this.results.push(response === null ? `${code} ${text}` : `ok ${response.length}`);
    });
    this.clock.settle();
  }
}

/** Returns a client that has made one call and has received the SETTINGS of the server. */
export function startCall(options: Partial<GrpcClientSettings> = {}): ClientHarness {
  const harness = new ClientHarness(options);
  harness.call();
  harness.last.feed(settings);
  return harness;
}
