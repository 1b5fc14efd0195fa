import { ReadResult } from '../grpc/message-reader.ts';
import { GrpcStatus } from '../grpc/status.ts';
import type { CallConnection } from './server-call.ts';

/** The status with which a call fails. */
export interface MessageProblem {
  readonly code: number;
  readonly message: string;
}

/** Returns the status for a message that the reader has rejected, with grpc-go's text. */
export function prefixProblem(result: number, length: number, messageBytesMax: number): MessageProblem {
  if (result === ReadResult.tooLarge) {
    const message = `grpc: received message larger than max (${length} vs. ${messageBytesMax})`;
    return { code: GrpcStatus.resourceExhausted, message };
  }
  return { code: GrpcStatus.internal, message: 'grpc: received unexpected payload format' };
}

/** Returns the decompressed message, or the status with which the call fails. */
export function decompressMessage(
  connection: CallConnection,
  gzip: boolean,
  message: Uint8Array,
): Uint8Array | MessageProblem {
  const gunzip = connection.options.gunzip;
  if (!gzip || gunzip === null) {
    return {
      code: GrpcStatus.internal,
      message: 'grpc: compressed flag set with identity or empty encoding',
    };
  }
  const bytesMax = connection.limits.messageBytesMax;
  const result = gunzip(message, bytesMax);
  if (result === 'too-large') {
    return {
      code: GrpcStatus.resourceExhausted,
      message: `grpc: received message after decompression larger than max ${bytesMax}`,
    };
  }
  if (result === 'corrupt') {
    return { code: GrpcStatus.internal, message: 'grpc: failed to decompress the received message' };
  }
  return result;
}
