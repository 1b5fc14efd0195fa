import type { DiskFile } from '@quorate/base';
import { findRecords } from './find-records.ts';
import { recordOf, type WalRecord } from './read-wal.ts';
import { isBlockEnd, RecordType } from './record-encoder.ts';
import { type ReadStart, RecordReader, type RecordView } from './record-reader.ts';
import { searchSegment } from './segment-name.ts';
import type { WalDeps } from './types.ts';
import { closeAll, listSegments, openSegments } from './wal-content.ts';
import { lostRecordsError, type WalError, walError } from './wal-error.ts';

/** Any number of records is lost here. */
export interface WalGap {
  readonly kind: 'gap';
  readonly error: WalError;
  /** A crash during the last write could have left this gap. */
  readonly mayBeTorn: boolean;
}

/**
 * `sync` shows that the log before it was durable. Only a log with `marksSyncs` has it within a segment. `block-end`
 * follows the last record if that ends where a block does, which no write of such a log does.
 */
export type ScanEvent = WalRecord | WalGap | { readonly kind: 'sync' } | { readonly kind: 'block-end' };

export interface ScanOptions {
  /** The scan begins with the last segment that begins at or before this index. */
  readonly fromIndex?: number;
  /** The scan calls it every few milliseconds, and continues when the promise resolves. */
  readonly pause?: (() => Promise<void>) | undefined;
}

/**
 * Visits all intact records of a log in the order in which they were written, and the gaps between them. The zeros
 * after the last record are no gap.
 * @returns the running checksum after the last intact record
 * @throws WalError wal/not-found, and errors of the disk
 */
export async function scanWal(
  deps: Pick<WalDeps, 'disk' | 'clock' | 'logger'>,
  directory: string,
  visit: (event: ScanEvent) => void,
  { fromIndex = 0, pause }: ScanOptions = {},
): Promise<number> {
  const segments = await listSegments(deps, directory);
  const files = await openSegments(
    deps.disk,
    directory,
    segments.slice(Math.max(0, searchSegment(segments, fromIndex))),
  );
  let crc = 0;
  try {
    for (const file of files) {
      const isLast = file === files.at(-1);
      for (let start: ReadStart | undefined = { position: 0, crc }; start !== undefined;) {
        const end = await new RecordReader([file], deps.clock, start).readAll(visitorOf(file, start, visit), pause);
        crc = end.crc;
        const found = await findRecords(file, end.position, deps.clock);
        if (end.error !== undefined || found !== undefined || end.position === 0) {
          const mayBeTorn =
            isLast && end.position > 0 && (end.error?.code ?? 'wal/unexpected-eof') === 'wal/unexpected-eof';
          visit({ kind: 'gap', error: end.error ?? lostRecordsError(file.path, end.position), mayBeTorn });
        } else if (isLast && isBlockEnd(end.position)) visit({ kind: 'block-end' });
        if (found?.followsSyncMark === true) visit({ kind: 'sync' });
        start = found;
      }
    }
    return crc;
  } finally {
    await closeAll(files);
  }
}

/** No checksum covers the type of a record. Only the second record of a segment is its metadata. */
function visitorOf(file: DiskFile, start: ReadStart, visit: (event: ScanEvent) => void): (view: RecordView) => void {
  let count = start.position === 0 ? 0 : start.position <= 16 ? 1 : 2;
  return (view) => {
    const place = count++;
    if (view.type === RecordType.crc && view.start < 0) return place === 0 ? undefined : visit({ kind: 'sync' });
    const isInPlace = view.start >= 0 && (view.type === RecordType.metadata) === (place === 1);
    const record = isInPlace ? recordOf(view) : undefined;
    if (record === undefined)
      throw walError('wal/corrupt', `unexpected block type ${view.type} in file '${file.path}'`);
    visit(record);
  };
}
