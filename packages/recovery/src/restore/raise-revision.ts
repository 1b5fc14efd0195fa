import { CleanupStack, type Disk } from '@quorate/base';
import { createEntry, EntryType, emptyBytes, type MemoryStorage } from '@quorate/raft';
import { encodeV2Store } from '@quorate/state-machine';
import { type Backend, BucketId, type DataDirectory, type SnapshotStore, type Wal } from '@quorate/storage';
import { asideWithin } from '../directory/file-names.ts';
import { type RestoredDatabase, type RestoreRecord, recordRestore } from '../directory/record-restore.ts';
import { storedConfState } from '../directory/replay-membership.ts';
import { unusedTime } from '../directory/set-aside.ts';
import { LogReplay, type LogReplayDeps } from '../healing/log-replay.ts';
import type { RepairConfig } from '../repair-config.ts';

type RaiseDeps = LogReplayDeps & { readonly disk: Disk };

/** The open files of a member whose entries are all committed. */
export interface ForcedFiles {
  readonly directory: Pick<DataDirectory, 'layout'>;
  readonly backend: Backend;
  readonly wal: Wal;
  readonly snapshots: SnapshotStore;
  readonly raftStorage: Pick<MemoryStorage, 'entries' | 'lastIndex'>;
}

const sliceBytes = 1024 * 1024;

/**
 * Records a recovery in the database of the only member of a cluster, and raises the revision if the record has one. An
 * interrupted call can be repeated.
 *
 * No entry can express that change. So the log then begins after a snapshot that has it: otherwise a new follower, or a
 * healing, would apply the old entries and get the old revisions.
 */
export async function raiseRevision(
  deps: RaiseDeps,
  config: RepairConfig,
  storage: ForcedFiles,
  record: Partial<RestoreRecord>,
): Promise<void> {
  const { backend, wal, snapshots } = storage;
  const { cluster, store } = await applyLog(deps, config, storage);
  // The first entry stays in the old segment, so that the new segment continues no commit with the old revision.
  const { term } = wal.hardState;
  const index = wal.lastIndex + 2;
  wal.append(undefined, [createEntry(term, index - 1, EntryType.Normal, emptyBytes)]);
  wal.beginSegment();
  wal.append({ ...wal.hardState, commit: index }, [createEntry(term, index, EntryType.Normal, emptyBytes)]);
  await wal.sync();
  backend.setConsistentIndex(index, term);
  const database: RestoredDatabase = {
    revision: store.currentRevision,
    descent: store.descent,
    putMeta: (key, value) => backend.put(BucketId.meta, key, value),
    putRecord: (revision, value) => backend.putRevision(revision, 0, false, value),
  };
  const { revision = store.currentRevision } = record;
  if (store.descent.at(-1)?.revision !== revision) recordRestore(database, { ...record, revision });
  config.protectDatabase(backend);
  await backend.commit();
  const metadata = { index, term, confState: storedConfState(backend, cluster) };
  await snapshots.save({ data: encodeV2Store(cluster.state), metadata });
  await wal.saveSnapshot(metadata);
  // A release keeps the segment before the one that begins at its index.
  await wal.release(index + 1);
  await setReleasedAside(deps, storage);
}

/** The oldest segment moves first, so that the log never has a gap. */
async function setReleasedAside({ disk, clock }: RaiseDeps, { wal, directory }: ForcedFiles): Promise<void> {
  const { layout } = directory;
  const aside = asideWithin(layout.wal, await unusedTime(disk, layout, clock.wallMs()));
  await disk.makeDirectory(aside);
  await disk.syncDirectory(layout.wal);
  for (const name of await disk.list(layout.wal)) {
    if (!name.endsWith('.wal') || wal.segments.some((segment) => segment.name === name)) continue;
    await disk.rename(`${layout.wal}/${name}`, `${aside}/${name}`);
    for (const changed of [aside, layout.wal]) await disk.syncDirectory(changed);
  }
}

/** The entries must be applied at the old revisions, because transactions compare with them. */
async function applyLog(deps: LogReplayDeps, config: RepairConfig, { backend, raftStorage }: ForcedFiles) {
  const opened = new CleanupStack();
  const replay = opened.add(await LogReplay.open(deps, config, backend));
  try {
    const end = raftStorage.lastIndex() + 1;
    for (let next = backend.consistentIndex + 1; next < end;) {
      const entries = raftStorage.entries(next, end, sliceBytes);
      for (const entry of entries) replay.apply(entry);
      next += entries.length;
      await replay.pause();
    }
    return replay;
  } finally {
    await opened.close();
  }
}
