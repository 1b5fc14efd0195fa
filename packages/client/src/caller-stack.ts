import { EtcdError } from './errors.ts';

/**
 * Replaces the stack of an error, which shows a socket or a timer, by the functions that await the call. The engine
 * knows them after an `await`, so calls that succeed cost nothing.
 */
export function withCallerStack(error: unknown): unknown {
  if (error instanceof EtcdError) Error.captureStackTrace?.(error, withCallerStack);
  return error;
}
