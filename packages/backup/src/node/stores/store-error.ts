import { CodedError, messageOf, reasonOf } from '@quorate/base';
import type { StoreErrorCode } from '../../backup-store.ts';

export interface FailureDetails {
  /** The same request may succeed in a moment. */
  readonly isTransient?: boolean;
  /** The server has been silent for too long. */
  readonly isTimeout?: boolean;
  /** The code in the server's error response, such as `NoSuchKey`. */
  readonly serverCode?: string;
}

export type StoreError = CodedError<StoreErrorCode, FailureDetails>;

export function targetError(message: string, source?: unknown): StoreError {
  return new CodedError('backup/target', message, { reason: reasonOf(source) });
}

export function storeError(message: string): StoreError {
  return new CodedError('backup/store', message);
}

export function transientError(message: string, details: FailureDetails = {}): StoreError {
  return new CodedError('backup/store', message, { data: { ...details, isTransient: true } });
}

export function closedError(location: string): StoreError {
  return storeError(`the store ${location} is closed`);
}

export function detailsOf(error: unknown): FailureDetails {
  return (error instanceof CodedError ? (error as StoreError).data : undefined) ?? {};
}

/** Puts `context` before the message. The result has no cause, because a foreign error may contain credentials. */
export function withContext(context: string, error: unknown): StoreError {
  const code = error instanceof CodedError ? (error as StoreError).code : 'backup/store';
  return new CodedError(code, `${context}: ${messageOf(error)}`, { data: detailsOf(error), reason: reasonOf(error) });
}
