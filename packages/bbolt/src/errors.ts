import { CodedError } from '@quorate/base';

/**
 * - `bbolt/invalid`, `bbolt/version`, `bbolt/checksum`: no meta page is valid. The code names the reason.
 * - `bbolt/corrupt`: a page has impossible content.
 * - `bbolt/timeout`: another process kept the file locked.
 * - `bbolt/failed`: an earlier write or sync failed. The state of the file is unknown, and the file must be opened
 *   again.
 * - `bbolt/incompatible`: the key names a bucket but the call expects a value, or the key has a value but the call
 *   expects a bucket.
 */
export type BboltErrorCode =
  | 'bbolt/invalid'
  | 'bbolt/version'
  | 'bbolt/checksum'
  | 'bbolt/corrupt'
  | 'bbolt/timeout'
  | 'bbolt/failed'
  | 'bbolt/closed'
  | 'bbolt/read-only'
  | 'bbolt/transaction-over'
  | 'bbolt/transaction-open'
  | 'bbolt/bucket-not-found'
  | 'bbolt/bucket-exists'
  | 'bbolt/incompatible'
  | 'bbolt/key-required'
  | 'bbolt/key-too-large'
  | 'bbolt/value-too-large';

const damageCodes: readonly BboltErrorCode[] = ['bbolt/invalid', 'bbolt/version', 'bbolt/checksum', 'bbolt/corrupt'];

export function bboltError(code: BboltErrorCode, message: string, cause?: unknown): CodedError<BboltErrorCode> {
  const damage = damageCodes.includes(code) ? ({ kind: 'unusable', place: 'database' } as const) : undefined;
  return new CodedError(code, message, { cause, damage });
}
