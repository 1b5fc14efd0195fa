import { DecodeError } from '@quorate/api';
import { CodedError } from '@quorate/base';

/** Another member sent invalid data, so the connection on which it arrived is closed. */
export type BadMessage = CodedError<'peer/bad-message'>;

export function badMessage(what: string, cause?: unknown): BadMessage {
  return new CodedError('peer/bad-message', what, cause === undefined ? {} : { cause });
}

/**
 * Converts the error of a decoder into a {@link BadMessage}. Other errors, such as a violated assertion, stay as they
 * are.
 */
export function asBadMessage(error: unknown): unknown {
  return error instanceof DecodeError ? badMessage(error.message, error) : error;
}
