import { CodedError } from '@quorate/base';

/**
 * - `wal/not-found`: there is no segment, or none that reaches back to the snapshot.
 * - `wal/unexpected-eof`: the log ends in the middle of a record, as a crash can leave it. `repairWal` cuts the record
 *   off.
 * - `wal/crc-mismatch`, `wal/corrupt`: the bytes are not those that were written. The log never repairs this.
 * - `wal/metadata-conflict`, `wal/snapshot-mismatch`, `wal/snapshot-not-found`, `wal/slice-out-of-range`: the records
 *   contradict each other.
 * - `wal/locked`: another process has the segment open for writing.
 * - `wal/record-too-large`: an entry does not fit into a protobuf message. Nothing was appended.
 * - `wal/failed`: an earlier write or sync has failed, and the log accepts no more calls.
 * - `wal/closed`: the log is closed.
 */
export type WalErrorCode =
  | 'wal/not-found'
  | 'wal/unexpected-eof'
  | 'wal/crc-mismatch'
  | 'wal/corrupt'
  | 'wal/metadata-conflict'
  | 'wal/snapshot-mismatch'
  | 'wal/snapshot-not-found'
  | 'wal/slice-out-of-range'
  | 'wal/locked'
  | 'wal/record-too-large'
  | 'wal/failed'
  | 'wal/closed';

/** The position where an unreadable record begins. */
export interface WalErrorData {
  readonly file: string;
  readonly position: number;
}

export type WalError = CodedError<WalErrorCode, WalErrorData>;

/** With all other codes, the files are damaged. */
const codesOfUse: readonly WalErrorCode[] = ['wal/locked', 'wal/record-too-large', 'wal/failed', 'wal/closed'];

export function walError(
  code: WalErrorCode,
  message: string,
  options: { data?: WalErrorData; cause?: unknown } = {},
): WalError {
  const damage = codesOfUse.includes(code) ? undefined : ({ kind: 'unusable', place: 'log' } as const);
  return new CodedError(code, message, { ...options, damage });
}

export const lostRecordsError = (file: string, position: number): WalError =>
  walError('wal/corrupt', `wal: records are lost in file '${file}' at position: ${position}`, {
    data: { file, position },
  });
