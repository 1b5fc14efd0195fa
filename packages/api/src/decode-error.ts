import { shareErrorClass } from './share-error-class.ts';

/**
 * - `truncated`: a field or a varint exceeds the end.
 * - `varint-overflow`: a varint has more than 64 bits.
 * - `out-of-range`: a 64-bit integer is not a safe integer, in a field of type `number` without the option `saturates`.
 * - `invalid-tag`: the field number is 0 or above 2^29-1, the wire type is reserved, or a group does not match.
 * - `invalid-utf8`: a proto3 string is not UTF-8.
 * - `too-deep`: messages or groups are nested too deeply, or a sub-message occurs several times at so many levels that
 *   merging the duplicates is too much work.
 */
export type DecodeErrorCode =
  'truncated' | 'varint-overflow' | 'out-of-range' | 'invalid-tag' | 'invalid-utf8' | 'too-deep';

/** Reports that the input bytes are not a valid encoding of the expected message. */
export class DecodeError extends Error {
  override readonly name = 'DecodeError';
  readonly code: DecodeErrorCode;
  /**
   * The position of the error in the given bytes. The position is approximate when duplicates of a field had to be
   * merged first.
   */
  readonly offset: number;
  /** The full name of the message whose `decode` was called; empty when a reader was called directly. */
  readonly messageType: string;

  constructor(code: DecodeErrorCode, offset: number, messageType = '') {
    super(`${messageType === '' ? 'message' : messageType}: ${code} at byte ${offset}`);
    this.code = code;
    this.offset = offset;
    this.messageType = messageType;
  }
}
shareErrorClass(DecodeError, 'DecodeError');

/** Adds the message type to a {@link DecodeError}. Other errors are returned unchanged. */
export function inMessage(error: unknown, messageType: string): unknown {
  return error instanceof DecodeError ? new DecodeError(error.code, error.offset, messageType) : error;
}
