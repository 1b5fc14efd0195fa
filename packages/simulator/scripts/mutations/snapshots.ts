// Bugs in local, received and saved snapshots.

import type { Mutation } from './edit.ts';
import { edit, withoutCopyChecks } from './edit.ts';

export const snapshots: Mutation[] = [
  {
    name: 'snapshot is recorded before the database commit',
    why: 'The member deletes log entries whose writes are not committed in the database. After a crash, the member needs these entries.',
    seeds: 20,
    detectedAt: 20,
    edits: [edit('member/database-snapshots.ts', 'await backend.commit();', '')],
  },
  {
    name: 'received database is not synced',
    why: 'A power loss corrupts the database of the received snapshot.',
    seeds: 20,
    script: 'lagging-member',
    detectedAt: 2,
    edits: [edit('snap/snapshot-store.ts', '(await timeIo(clock, file.sync())) / 1000', '0')],
  },
  {
    name: 'snapshot is acknowledged before it is durable',
    why: 'The leader counts the entries of the snapshot as stored on the follower, but a crash of the follower removes them.',
    seeds: 300,
    detectedAt: 5,
    edits: [
      edit(
        'loop/replica-loop.ts',
        'this.send(atOnce);',
        'this.send(snapshot === undefined ? atOnce : [...atOnce, ...afterSync.filter(({ to }) => to !== this.id)]);',
      ),
    ],
  },
  {
    name: 'second snapshot does not wait for the first',
    why: 'The member installs two snapshots at a time, and the older snapshot may finish last.',
    seeds: 300,
    script: 'two-snapshots',
    detectedAt: 4,
    edits: [
      edit('loop/replica-loop.ts', 'await this.applying.whenIdle();', ''),
      edit('loop/snapshot-restore.ts', 'isOutdated || !this.mustQueue', 'true'),
    ],
  },
  {
    name: 'configuration of a snapshot is lost',
    why: 'After a restart the member has no voters and waits forever.',
    seeds: 20,
    detectedAt: 1,
    edits: [
      edit(
        'log/recovery.ts',
        'storage.applySnapshot({ data: emptyBytes, metadata: { index, term, confState } });',
        'storage.applySnapshot({ data: emptyBytes, metadata: { index, term, confState: { ...confState, voters: [], learners: [] } } });',
      ),
    ],
  },
  {
    name: 'entries are applied during a snapshot installation',
    why: 'The entries change the old state, which the snapshot then replaces. The new state lacks these entries.',
    seeds: 1,
    test: 'replica/src/loop/replica.test.ts',
    edits: [
      edit(
        'loop/apply-queue.ts',
        'if (this.idle !== undefined) {',
        'if (this.idle !== undefined && !this.isInstalling) {',
      ),
      edit(
        'loop/apply-queue.ts',
        'await machine.restore(snapshot);',
        'this.isInstalling = true;\n await machine.restore(snapshot);\n this.isInstalling = false;',
      ),
    ],
  },
  {
    name: 'lessor keeps the old leases after a snapshot',
    why: 'The member keeps leases that expired while it was isolated, and lacks the leases that were granted in that time.',
    seeds: 20,
    detectedAt: 5,
    edits: [edit('member/member-state.ts', 'this.lessor.restore(backend);', '')],
  },
  {
    name: 'snapshot has another index than its database',
    why: 'Entries between the two indexes are applied twice, or never.',
    seeds: 20,
    detectedAt: 4,
    edits: [
      edit(
        'member/outgoing-snapshot.ts',
        'const index = image.consistentIndex;',
        'const index = Math.max(message.snapshot.metadata.index, raftStorage.firstIndex());',
      ),
      edit('member/peer-request-handler.ts', 'if (consistentIndex !== index) {', 'if (false) {'),
    ],
  },
  {
    name: 'snapshot is installed during a defragmentation',
    why: 'The defragmentation then replaces the new database with a copy of the old database.',
    seeds: 1,
    test: 'server/src/membership/bootstrap/replace-database.test.ts',
    edits: [edit('bootstrap/open-database.ts', 'await old?.retire();', ''), ...withoutCopyChecks],
  },
  {
    name: 'replaced entries return after a snapshot',
    why: 'After a restart the log ends in an old term, so the member votes for a candidate that lacks committed entries.',
    seeds: 1,
    test: 'storage/src/wal/wal.test.ts',
    edits: [
      edit('wal/wal-content.ts', 'collector.dropSuperseded();', ''),
      edit('wal/wal-content.ts', 'else entries.length = 0;', ''),
    ],
  },
  {
    name: 'log is compacted beyond the applied index of raft',
    why: 'When the member campaigns, raft scans entries after its applied index, which no longer exist.',
    seeds: 1,
    test: 'server/src/member/database-snapshots.test.ts',
    edits: [
      edit(
        'log/snapshotter.ts',
        'const keepFrom = Math.min(policy.keepAfter(applied, confState), this.deps.raftApplied());',
        'const keepFrom = policy.keepAfter(applied, confState);',
      ),
    ],
  },
  {
    name: 'interrupted compaction is hashed',
    why: 'A snapshot or a crash interrupts a compaction. The hash then lacks the revisions that are already deleted, so a correct member counts as corrupt.',
    seeds: 250,
    detectedAt: 75,
    edits: [
      edit('mvcc/store.ts', 'this.compactor.schedule(scheduled);', 'this.compactor.schedule(scheduled, compacted);'),
    ],
  },
  {
    name: 'saved snapshot lacks pending writes',
    why: 'The backup lacks writes that were acknowledged before the administrator requested it.',
    seeds: 60,
    detectedAt: 46,
    edits: [
      edit(
        'backend/bbolt-backend.ts',
        'async snapshot(): Promise<BackendSnapshot> {\n    await this.commit();',
        'async snapshot() {',
      ),
    ],
  },
  {
    name: 'pages of a saved snapshot are reused',
    why: 'A client reads a snapshot slowly while the database changes. So the later parts of the snapshot contain newer pages.',
    seeds: 1,
    test: 'storage/src/backend/backend.test.ts',
    edits: [
      edit(
        'backend/bbolt-backend.ts',
        'new CommittedReader(image.transaction);\n    let isClosed',
        'new CommittedReader(image.transaction);\nimage.transaction.close();\nlet isClosed',
      ),
    ],
  },
  {
    name: 'restored member uses the voters of the backup',
    why: 'A restored database contains the voters of the old cluster, and Raft waits for these voters forever.',
    seeds: 40,
    detectedAt: 16,
    edits: [
      edit(
        'bootstrap/start-point.ts',
        'return start.index > 0 && !isChanged ? start.confState : stored',
        'return stored',
      ),
      edit(
        'directory/replay-membership.ts',
        'if (ids.length === members.length && ids.every',
        'if (ids.length > 0 || ids.every',
      ),
    ],
  },
  {
    name: 'scheduled compaction of a restored database is skipped',
    why: 'A watch of the old cluster receives events of the restored cluster instead of a compaction error.',
    seeds: 40,
    detectedAt: 20,
    edits: [
      edit(
        'mvcc/restore.ts',
        'readCompactRevision(store, MetaKey.scheduledCompactRevision) ?? 0;',
        'Math.min(compacted, readCompactRevision(store, MetaKey.scheduledCompactRevision) ?? 0);',
      ),
    ],
  },
];
