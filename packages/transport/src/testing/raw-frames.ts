import { concatBytes, readUint32BE, utf8ToBytes, writeUint32BE } from '@quorate/base';
import { writeLiteralField } from '../hpack/hpack-encoder.ts';
import { clientPrefaceText, defaultFrameBytesMax, FrameFlag, FrameType, Http2Code } from '../http2/constants.ts';
import { writeFrameHeader } from '../http2/frame-writer.ts';

export interface RawFrame {
  readonly type: number;
  readonly flags: number;
  readonly streamId: number;
  readonly payload: Uint8Array;
}

type Fields = readonly (readonly [name: string, value: string])[];

export const noPayload: Uint8Array = new Uint8Array(0);

/** Returns the bytes of any frame, valid or not. */
export function frame(type: number, flags: number, streamId: number, payload: Uint8Array = noPayload): Uint8Array {
  const bytes = new Uint8Array(9 + payload.length);
  bytes.set(payload, writeFrameHeader(bytes, 0, payload.length, type, flags, streamId));
  return bytes;
}

/** Returns a 32-bit integer in network byte order. */
export function word(value: number): Uint8Array {
  const bytes = new Uint8Array(4);
  writeUint32BE(value, bytes, 0);
  return bytes;
}

/** Encodes a header block that contains only literals. */
export function headerBlock(fields: Fields): Uint8Array {
  const bytes = new Uint8Array(fields.reduce((size, [name, value]) => size + name.length + value.length + 16, 0));
  let position = 0;
  for (const [name, value] of fields) position = writeLiteralField(name, value, bytes, position);
  return bytes.slice(0, position);
}

/** Splits a header block into frames of the default size. `flags` are those of the first frame. */
export function headerFrames(flags: number, streamId: number, block: Uint8Array): Uint8Array {
  const frames: Uint8Array[] = [];
  for (let at = 0; at < block.length; at += defaultFrameBytesMax) {
    const isLast = at + defaultFrameBytesMax >= block.length;
    const type = at === 0 ? FrameType.headers : FrameType.continuation;
    const own = (at === 0 ? flags : 0) | (isLast ? FrameFlag.endHeaders : 0);
    frames.push(frame(type, own, streamId, block.subarray(at, at + defaultFrameBytesMax)));
  }
  return concatBytes(frames);
}

export function httpHeaders(method: string, path: string, more: Fields = []): Uint8Array {
  return headerBlock([[':method', method], [':scheme', 'http'], [':path', path], ...more]);
}

export function grpcHeaders(path: string, more: Fields = []): Uint8Array {
  return httpHeaders('POST', path, [
    [':authority', 'test'],
    ['content-type', 'application/grpc'],
    ['te', 'trailers'],
    ...more,
  ]);
}

/** Returns SETTINGS, in which ids and values alternate. */
export function settingsFrame(...settings: readonly number[]): Uint8Array {
  const payload = new Uint8Array((settings.length / 2) * 6);
  for (let i = 0; i < settings.length; i += 2) {
    payload[i * 3 + 1] = settings[i] as number;
    writeUint32BE(settings[i + 1] as number, payload, i * 3 + 2);
  }
  return frame(FrameType.settings, 0, 0, payload);
}

/** Returns the client's preface with SETTINGS, in which ids and values alternate. */
export function clientPreface(settings: readonly number[] = []): Uint8Array {
  return concatBytes([utf8ToBytes(clientPrefaceText), settingsFrame(...settings)]);
}

export const settingsAck = frame(FrameType.settings, FrameFlag.ack, 0);

/** Returns a PING or its acknowledgement, with a text of eight characters. */
export const ping = (text = '12345678', flags = 0) => frame(FrameType.ping, flags, 0, utf8ToBytes(text));

export const windowUpdate = (streamId: number, bytes: number) =>
  frame(FrameType.windowUpdate, 0, streamId, word(bytes));

export const reset = (streamId: number, code: number) => frame(FrameType.rstStream, 0, streamId, word(code));

/** Returns a DATA frame that leaves its stream open. */
export const data = (streamId: number, bytes: Uint8Array) => frame(FrameType.data, 0, streamId, bytes);

export const zeros = (length: number) => new Uint8Array(length);

/** Returns the gRPC message with this text. */
export const textMessage = (text: string, compressed = 0) => message(utf8ToBytes(text), compressed);

/** Returns a gRPC message with its prefix. */
export function message(bytes: Uint8Array, compressed = 0): Uint8Array {
  const whole = new Uint8Array(5 + bytes.length);
  whole[0] = compressed;
  writeUint32BE(bytes.length, whole, 1);
  whole.set(bytes, 5);
  return whole;
}

/** Returns a HEADERS frame with a whole header block. */
export function headersFrame(streamId: number, block: Uint8Array, endsStream = false): Uint8Array {
  return frame(FrameType.headers, FrameFlag.endHeaders | (endsStream ? FrameFlag.endStream : 0), streamId, block);
}

/** Returns a DATA frame that ends its stream. */
export const lastData = (streamId: number, bytes: Uint8Array) =>
  frame(FrameType.data, FrameFlag.endStream, streamId, bytes);

/** Returns the RST_STREAM frame with which a client cancels a call. */
export const cancel = (streamId: number) => reset(streamId, Http2Code.cancel);

/** Returns the HEADERS frame that begins a call. */
export function openCall(streamId: number, path: string): Uint8Array {
  return headersFrame(streamId, grpcHeaders(path));
}

/** Returns a whole unary request. */
export function unaryRequest(streamId: number, path: string, bytes: Uint8Array = noPayload): Uint8Array {
  return concatBytes([openCall(streamId, path), lastData(streamId, message(bytes))]);
}

/** Splits bytes into frames. The last frame must be complete. */
export function parseFrames(bytes: Uint8Array): RawFrame[] {
  const frames: RawFrame[] = [];
  let position = 0;
  while (position < bytes.length) {
    const length = readUint32BE(bytes, position) >>> 8;
    const end = position + 9 + length;
    if (end > bytes.length) throw new Error('cut frame');
    frames.push({
      type: bytes[position + 3] as number,
      flags: bytes[position + 4] as number,
      streamId: readUint32BE(bytes, position + 5),
      payload: bytes.slice(position + 9, end),
    });
    position = end;
  }
  return frames;
}
