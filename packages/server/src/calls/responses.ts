import {
  type AnyMessageCodec,
  decodeRequest as decode,
  type ErrorSymbol,
  errors,
  etcdserverpb,
  GrpcStatus,
  hasTooManyFields,
  type Init,
  type MessageCodec,
} from '@quorate/api';
import { BufferPool, type LimitName, messageOf } from '@quorate/base';
import type { StreamCall, UnaryCall } from '@quorate/transport';
import { limitOfError, reportRefusal } from './call-refusals.ts';

/** A request up to this size is cheap to decode and to check, whatever it contains. */
export const shortRequestBytes = 4096;

/** Returns the number of fields that a request may have, including those of nested messages. */
export const requestFieldsMax = (txnOpsMax = 0): number => Math.max(65_536, 32 * txnOpsMax);

/** Returns false if a request has too many fields. */
function mayDecode(codec: Pick<AnyMessageCodec, 'fields'>, bytes: Uint8Array, txnOpsMax?: number): boolean {
  return bytes.length <= shortRequestBytes || !hasTooManyFields(codec, bytes, requestFieldsMax(txnOpsMax));
}

/** Decodes a request. If it is malformed or has too many fields, the function fails the call and returns undefined. */
export function decodeRequest<M>(
  call: { fail(code: number, message: string): void },
  codec: Pick<MessageCodec<M>, 'decode' | 'fields' | 'name'>,
  bytes: Uint8Array,
  txnOpsMax?: number,
): M | undefined {
  if (mayDecode(codec, bytes, txnOpsMax)) return decode(call, codec, bytes);
  failCall(call, codec.name === etcdserverpb.TxnRequest.name ? 'ErrGRPCTooManyOps' : 'ErrGRPCRequestTooLarge');
  return undefined;
}

/**
 * Fails a call with an entry of the error table.
 * @param limit the limit that refuses the call, if the error does not identify it
 */
export function failCall(
  call: { fail(code: number, message: string): void },
  symbol: ErrorSymbol,
  limit: LimitName | undefined = limitOfError[symbol],
): void {
  if (limit !== undefined) reportRefusal(call, limit);
  const { sentCode, message } = errors[symbol];
  call.fail(sentCode, message);
}

/** Returns a handler that fails a call with an error that is not in the error table. */
export function failUnexpectedly(call: UnaryCall): (error: unknown) => void {
  return (error) => call.fail(GrpcStatus.Unknown, messageOf(error));
}

/** Larger responses are sent by reference instead of being copied. */
export const copiedBytesMax = 32 * 1024;
/** The space for the response header. */
const headerBytes = 128;
const sharedBytes = copiedBytesMax + headerBytes;
const shared = new BufferPool(sharedBytes);

/** Returns a buffer for a header and `size` bytes. That of a small response is borrowed. */
export function responseBuffer(size: number): Uint8Array {
  return shared.lend(size + headerBytes);
}

/** Sends the first `length` bytes of a {@link responseBuffer} as the response of a unary call. */
export function replyBuffer(call: UnaryCall, buffer: Uint8Array, length: number): void {
  if (buffer.length <= sharedBytes) call.reply(buffer, 0, length);
  else call.replyChunks([buffer.subarray(0, length)]);
}

/** Sends a response that consists of these chunks. Nobody may change them afterwards. */
export function replyChunks(call: UnaryCall, chunks: readonly Uint8Array[]): void {
  const buffer = responseBuffer(copiedBytesMax);
  let position = 0;
  for (const chunk of chunks) {
    if (position + chunk.length > copiedBytesMax) {
      call.replyChunks(chunks);
      return;
    }
    buffer.set(chunk, position);
    position += chunk.length;
  }
  call.reply(buffer, 0, position);
}

/** Sends a message with these fields as the response of a unary call. */
export function replyMessage<M>(call: UnaryCall, codec: MessageCodec<M>, fields?: Init<M>): void {
  const message = codec.create(fields);
  const buffer = responseBuffer(codec.byteLength(message));
  replyBuffer(call, buffer, codec.write(message, buffer, 0));
}

/** The part of a codec that encodes messages. */
export interface Encoder<M> {
  byteLength(message: M): number;
  write(message: M, target: Uint8Array, position: number): number;
}

/** Encodes a message and writes it to a stream. Returns false when the stream's buffer is above its high-water mark. */
export function writeMessage<M>(call: StreamCall, codec: Encoder<M>, message: M): boolean {
  const buffer = responseBuffer(codec.byteLength(message));
  const bytes = buffer.subarray(0, codec.write(message, buffer, 0));
  return buffer.length <= sharedBytes ? call.write(bytes) : call.writeChunks([bytes]);
}
