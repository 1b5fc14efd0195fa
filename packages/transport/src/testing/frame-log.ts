import { assert, concatBytes, latin1FromBytes, readUint32BE } from '@quorate/base';
import type { HeaderField } from '../hpack/header-field.ts';
import { HpackDecoder } from '../hpack/hpack-decoder.ts';
import { clientPrefaceText, FrameFlag, FrameType, Http2Code, SettingId } from '../http2/constants.ts';
import type { CapturedStream } from './captured-stream.ts';
import { parseFrames, type RawFrame } from './raw-frames.ts';

const nameOf = (names: Readonly<Record<string, number>>, value: number) =>
  Object.keys(names).find((name) => names[name] === value) ?? String(value);

/** Describes the output of a connection as lines of text, so that a test can compare all of it. */
export class FrameLog {
  private readonly stream: CapturedStream;
  private readonly decoder = new HpackDecoder(4096, 1_000_000);
  private readonly bodies = new Map<number, Uint8Array[]>();
  private block: RawFrame[] = [];
  private readonly seen = { ended: false, destroyed: false };

  constructor(stream: CapturedStream) {
    this.stream = stream;
  }

  /** Returns a line for each new frame, and then `ended` or `destroyed` if the connection was closed meanwhile. */
  take(): string[] {
    const output = this.stream.takeOutput();
    const hasPreface = latin1FromBytes(output.subarray(0, clientPrefaceText.length)) === clientPrefaceText;
    const lines = parseFrames(output.subarray(hasPreface ? clientPrefaceText.length : 0)).flatMap((one) =>
      this.describe(one),
    );
    for (const change of ['ended', 'destroyed'] as const) {
      if (this.stream[change] && !this.seen[change]) lines.push(change);
      this.seen[change] = this.stream[change];
    }
    return lines;
  }

  /** Returns the payload of all DATA frames of a stream that {@link take} has described. */
  bodyOf(streamId: number): Uint8Array {
    return new Uint8Array(concatBytes(this.bodies.get(streamId) ?? []));
  }

  private describe(one: RawFrame): string | [] {
    const { type, flags, streamId, payload } = one;
    const codeAt = (position: number) => nameOf(Http2Code, readUint32BE(payload, position));
    switch (type) {
      case FrameType.data:
        this.bodies.set(streamId, [...(this.bodies.get(streamId) ?? []), payload]);
        return `DATA ${streamId} ${payload.length}${flags === FrameFlag.endStream ? ' end' : ''}`;
      case FrameType.headers:
      case FrameType.continuation:
        assert((type === FrameType.headers) === (this.block.length === 0), 'a block begins with HEADERS');
        this.block.push(one);
        return (flags & FrameFlag.endHeaders) === 0 ? [] : this.describeBlock(this.block.splice(0));
      case FrameType.rstStream:
        return `RST ${streamId} ${codeAt(0)}`;
      case FrameType.settings: {
        const settings = Array.from({ length: payload.length / 6 }, (_, i) => {
          const id = readUint32BE(payload, 6 * i) >>> 16;
          return ` ${nameOf(SettingId, id)}=${readUint32BE(payload, 6 * i + 2)}`;
        });
        return flags === FrameFlag.ack ? 'SETTINGS ack' : `SETTINGS${settings.join('')}`;
      }
      case FrameType.ping:
        return `PING ${latin1FromBytes(payload)}${flags === FrameFlag.ack ? ' ack' : ''}`;
      case FrameType.goaway:
        return `GOAWAY ${readUint32BE(payload, 0)} ${codeAt(4)} ${latin1FromBytes(payload.subarray(8))}`.trimEnd();
      case FrameType.windowUpdate:
        return `WINDOW ${streamId} ${readUint32BE(payload, 0)}`;
      default:
        return `frame of type ${type}`;
    }
  }

  /** The word `grpc` stands for the usual first fields of a response, and a path for those of a request. */
  private describeBlock(frames: readonly RawFrame[]): string {
    const { streamId, flags } = frames[0] as RawFrame;
    const block = concatBytes(frames.map(({ payload }) => payload));
    const fields: HeaderField[] = [];
    assert(this.decoder.decode(block, 0, block.length, fields) >= 0, 'the header block decodes');
    const text = fields
      .map(({ name, value }) => `${name}=${value}`)
      .join(' ')
      .replace(':status=200 content-type=application/grpc', 'grpc')
      .replace(
        /:method=POST :scheme=http :path=(\S+) :authority=test content-type=application\/grpc te=trailers user-agent=\S+/,
        '$1',
      );
    return `HEADERS ${streamId} ${text}${(flags & FrameFlag.endStream) === 0 ? '' : ' end'}`;
  }
}
