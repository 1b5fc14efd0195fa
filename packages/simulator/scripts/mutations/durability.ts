// Bugs in the order of writes and syncs, and in the recovery after a crash.

import type { Mutation } from './edit.ts';
import { edit, sendsAtOnce, withoutCopyChecks } from './edit.ts';

/** A write that fills the batch commits it in the middle of an entry. */
const commitsBatchAtOnce = edit(
  'backend/bbolt-backend.ts',
  'this.clock.defer(() => this.startCommit());\n  }\n\n  private startCommit(): void {',
  'this.startCommit();\n}\nstartCommit() {',
);

export const durability: Mutation[] = [
  {
    name: 'follower acknowledges before fsync',
    why: 'After a power loss, the follower lacks entries that the leader has counted as stored on that follower.',
    seeds: 50,
    detectedAt: 3,
    edits: [sendsAtOnce('MsgAppResp')],
  },
  {
    name: 'log is never synced',
    why: 'Acknowledged writes exist only in the page cache, and a power loss discards them.',
    seeds: 20,
    detectedAt: 1,
    edits: [edit('wal/segment-writer.ts', 'if (!sync || this.options.unsafeNoSync)', 'if (true)')],
  },
  {
    name: 'term and vote are not synced',
    why: 'After a power loss, the member votes for a second candidate in the same term. So the term gets two leaders.',
    seeds: 100,
    detectedAt: 20,
    edits: [
      edit(
        'raft/src/raw-node.ts',
        'mustSync:\n        entries.length > 0 || raft.term !== this.previousHardState.term || raft.vote !== this.previousHardState.vote,',
        'mustSync: entries.length > 0,',
      ),
      edit(
        'wal/wal.ts',
        'return term !== state.term || vote !== state.vote || (commit >= snapshotIndex && state.commit < snapshotIndex);',
        'return commit >= snapshotIndex && state.commit < snapshotIndex;',
      ),
    ],
  },
  {
    name: 'failed fsync is retried',
    why: 'After a failed fsync the kernel has discarded the pages: the retry succeeds, but the data is lost.',
    seeds: 1,
    test: 'storage/src/wal/wal.test.ts',
    edits: [
      edit(
        'wal/segment-writer.ts',
        'this.file.writeAndDatasync(records, position)',
        'this.file.writeAndDatasync(records, position).catch(() => this.file.datasync())',
      ),
    ],
  },
  {
    name: 'consistent index is stored without its data',
    why: 'The member commits the index of an entry in one transaction, and the writes of the entry in the next transaction. A crash between the two loses the writes.',
    seeds: 100,
    detectedAt: 64,
    edits: [
      edit(
        'apply/applier.ts',
        'this.hadValidText = true;\n      this.advance(entry.index, entry.term, data);',
        'this.hadValidText = true;',
      ),
      edit(
        'apply/applier.ts',
        'const result = this.isUnrestricted()',
        'this.advance(entry.index, entry.term);\nconst result = this.isUnrestricted()',
      ),
      edit(
        'apply/applier.ts',
        'this.unfinished = undefined;\n        this.advance(entry.index, entry.term, entry.data);',
        'this.unfinished = undefined;',
      ),
      commitsBatchAtOnce,
    ],
  },
  {
    name: 'data is stored without its consistent index',
    why: 'A transaction ends in the middle of an entry: after a crash the entry is applied again.',
    seeds: 20,
    detectedAt: 2,
    edits: [commitsBatchAtOnce],
  },
  {
    name: 'entries in the database are applied again',
    why: 'After a restart the member replays the log from its snapshot, although the database contains newer entries.',
    seeds: 20,
    detectedAt: 1,
    edits: [
      edit(
        'apply/applier.ts',
        'if (entry.index <= this.store.backend.consistentIndex || data.length === 0)',
        'if (data.length === 0)',
      ),
    ],
  },
  {
    name: 'torn last record is an error',
    why: 'A power loss during a log write leaves an incomplete (torn) record. The member treats this record as corruption, and never starts again.',
    seeds: 1,
    test: 'storage/src/wal/wal-crash.long.test.ts',
    edits: [edit('wal/wal.ts', "if (!hasCode(error, 'wal/unexpected-eof')) throw error;", 'throw error;')],
  },
  {
    name: 'torn last record is accepted',
    why: 'A power loss leaves a part of a record followed by zeros: the member reads an entry that nobody wrote.',
    seeds: 1,
    test: 'storage/src/wal/wal-crash.long.test.ts',
    edits: [
      edit(
        'wal/record-reader.ts',
        "if (crc !== view.crc) {\n      if (this.isTorn(start, end)) return this.failure('wal/unexpected-eof', 'unexpected EOF');",
        'if (crc !== view.crc && !this.isTorn(start, end)) {',
      ),
    ],
  },
  {
    name: 'new log segment without a synced directory',
    why: 'A power loss removes the new segment file, with all its acknowledged entries.',
    seeds: 20,
    detectedAt: 6,
    edits: [edit('wal/segment-writer.ts', 'await this.timeSync(this.disk.syncDirectory(directory));', '')],
  },
  {
    name: 'opened log is not synced',
    why: 'After a kill some entries exist only in the page cache, and a later power loss discards them.',
    seeds: 1,
    test: 'storage/src/wal/wal.test.ts',
    edits: [edit('wal/wal.ts', 'if (!options.unsafeNoSync) await makeDurable(deps, options.directory, files);', '')],
  },
  {
    name: 'opened database is not synced',
    why: 'After a kill some pages exist only in the page cache, while the member already deletes the log that contains their entries.',
    seeds: 1,
    test: 'storage/src/backend/backend.test.ts',
    edits: [edit('src/open-pages.ts', 'else if (!readOnly) await file.datasync();', '')],
  },
  {
    name: 'meta page is written before its pages are synced',
    why: 'The data pages and the meta page share one sync, so the disk may store the meta page first. After a power loss, the meta page refers to pages with old content.',
    seeds: 1,
    test: 'bbolt/src/crash.long.test.ts',
    edits: [edit('src/write-pages.ts', 'syncs.push(file.datasync());', '')],
  },
  {
    name: 'database commit without a sync',
    why: 'After a snapshot, the member deletes old log entries. A power loss then removes the writes of these entries from the database too.',
    seeds: 50,
    detectedAt: 2,
    edits: [edit('bbolt/src/database.ts', 'writeMs += await timeIo(this.clock, file.datasync());', '')],
  },
  {
    name: 'defragmentation commits an old index',
    why: 'The commit before a defragmentation stores the consistent index of the previous commit. After a crash, the member applies some entries twice.',
    seeds: 1,
    test: 'storage/src/backend/defragmenter.long.test.ts',
    edits: [
      edit(
        'backend/defragmenter.ts',
        'const startMs = this.clock.nowMs();\n    await this.host.commit();',
        'const startMs = this.clock.nowMs();\nthis.isDefragmenting = true;\nawait this.host.commit();\nthis.isDefragmenting = false;',
      ),
      edit(
        'backend/bbolt-backend.ts',
        'batch.consistentIndex = this.consistentIndex;',
        'batch.consistentIndex = this.defragmenter.isDefragmenting === true ? this.committedIndex : this.consistentIndex;',
      ),
    ],
  },
  {
    name: 'defragmentation loses the running batch',
    why: 'The new file lacks writes that are committed to the old file during the copy.',
    seeds: 100,
    detectedAt: 1,
    edits: [edit('backend/bbolt-backend.ts', 'await this.frozenCommitted();\n      this.writable();', '')],
  },
  {
    name: 'concurrent defragmentations',
    why: 'Both defragmentations replace the database file. Commits between the two replacements go to a file that is then deleted.',
    seeds: 1,
    test: 'server/src/membership/bootstrap/replace-database.test.ts',
    edits: [
      edit(
        'backend/defragmenter.ts',
        'while (this.running !== undefined) {\n      await this.running;\n      await this.host.commit();\n    }',
        '',
      ),
      ...withoutCopyChecks,
    ],
  },
  {
    name: 'writes continue during a defragmentation',
    why: 'Commits between the copy and the replacement go to the file that is deleted.',
    seeds: 100,
    detectedAt: 55,
    edits: [edit('backend/bbolt-backend.ts', 'this.pause = done.promise;', '')],
  },
];
