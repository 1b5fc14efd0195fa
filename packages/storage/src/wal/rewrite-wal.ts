import { SequentialWriter } from '@quorate/base';
import { type LogOutline, visitLogEnd } from './log-outline.ts';
import { encodeWalMetadata, encodeWalSnapshot } from './raft-codec.ts';
import { isBlockEnd, RecordEncoder, RecordType, slabChunks, slabSize } from './record-encoder.ts';
import { segmentName } from './segment-name.ts';
import type { HardState, WalDeps, WalMetadata, WalSnapshot } from './types.ts';
import { closeAll, listSegments, openSegments } from './wal-content.ts';

export interface RewriteOptions {
  readonly outline: LogOutline;
  readonly metadata: WalMetadata;
  /** The new log begins here. The end of the old log must continue it. */
  readonly snapshot: WalSnapshot;
  /** Returns the new path of an old segment. */
  readonly brokenPathOf: (path: string) => string;
}

/**
 * Replaces a damaged log with one segment that has its intact end, and renames the old segments. The new segment comes
 * after the old ones, so that a crash leaves a log with the same end.
 */
export async function rewriteWal(
  deps: Pick<WalDeps, 'disk' | 'clock' | 'logger'>,
  directory: string,
  options: RewriteOptions,
): Promise<void> {
  const { disk } = deps;
  const old = await listSegments(deps, directory);
  const file = await disk.open(`${directory}/rewrite.tmp`, { write: true, create: true });
  try {
    await file.truncate(0);
    await SequentialWriter.run(file, 0, (writer) => writeRecords(deps, directory, options, writer));
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(file.path, `${directory}/${segmentName((old.at(-1)?.sequence ?? 0) + 1, options.snapshot.index)}`);
  await disk.syncDirectory(directory);
  for (const { name } of old) {
    await disk.rename(`${directory}/${name}`, options.brokenPathOf(`${directory}/${name}`));
    // A log must not have a hole between its segments.
    await disk.syncDirectory(directory);
  }
}

/** Makes the end of a log durable, which a killed process may have left in the cache of the system. */
export async function syncWal(deps: Pick<WalDeps, 'disk' | 'logger'>, directory: string): Promise<void> {
  const last = (await listSegments(deps, directory)).slice(-1);
  const files = await openSegments(deps.disk, directory, last, { write: true });
  await Promise.all(files.map((file) => file.datasync())).finally(() => closeAll(files));
  await deps.disk.syncDirectory(directory);
}

async function writeRecords(
  deps: Pick<WalDeps, 'disk' | 'clock' | 'logger'>,
  directory: string,
  { outline: { end, crc }, metadata, snapshot }: RewriteOptions,
  writer: SequentialWriter,
): Promise<void> {
  const encoder = new RecordEncoder(crc);
  let size = 0;
  const flush = async () => {
    const slab = encoder.takeSlab();
    size += slabSize(slab);
    for (const chunk of slabChunks(slab, 0, slab.length)) await writer.append(chunk);
    encoder.recycle(slab);
  };
  const state = end.hardState as HardState;
  encoder.crcRecord();
  encoder.record(RecordType.metadata, encodeWalMetadata(metadata));
  encoder.record(RecordType.snapshot, encodeWalSnapshot(snapshot));
  await visitLogEnd(deps, directory, end, { afterIndex: snapshot.index }, (entry) => encoder.entry(entry), flush);
  do {
    encoder.state({ ...state, commit: Math.max(state.commit, snapshot.index) });
    await flush();
  } while (isBlockEnd(size));
}
