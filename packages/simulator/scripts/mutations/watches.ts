// Bugs in watch events and progress notices.

import type { Mutation } from './edit.ts';
import { edit } from './edit.ts';

export const watches: Mutation[] = [
  {
    name: 'progress notice overtakes events',
    why: 'A client that resumes after the notice never receives the events that were still pending.',
    seeds: 20,
    detectedAt: 3,
    edits: [
      edit(
        'watch/watch-stream.ts',
        'const isSynced = this.syncedCount === this.watchers.size && !this.hub.isMarkingUnsynced;',
        'const isSynced = true;',
      ),
    ],
  },
  {
    name: 'header of a watch runs ahead of its events',
    why: 'A client that resumes after the header loses the rest of its backlog.',
    seeds: 300,
    detectedAt: 4,
    edits: [edit('watch/catch-up.ts', 'part.nextRevision - 1', 'history.currentRevision')],
  },
  {
    name: 'watch from the current revision misses it',
    why: 'A watch that starts at the newest revision does not receive the events of that revision.',
    seeds: 50,
    detectedAt: 2,
    edits: [
      edit(
        'watch/watch-hub.ts',
        'if (watcher.nextRevision > history.currentRevision) {',
        'if (watcher.nextRevision >= history.currentRevision) {',
      ),
    ],
  },
  {
    name: 'new watch skips to the last change of its keys',
    why: 'The search in the index finds only the newest revision of each key, so a watch misses the earlier ones.',
    seeds: 50,
    detectedAt: 2,
    edits: [edit('mvcc/first-change.ts', '--visitsLeft > 0 && main > from', 'false')],
  },
  {
    name: 'watch of a future revision receives earlier events',
    why: 'The member treats the watch as up to date, and sends it events from before its start revision.',
    seeds: 20,
    detectedAt: 3,
    edits: [edit('watch/watch-hub.ts', 'if (watcher.nextRevision > revision) continue;', '')],
  },
  {
    name: 'progress notice before the start revision',
    why: 'The revision of the notice is smaller than the start revision of the watch.',
    seeds: 20,
    detectedAt: 1,
    edits: [edit('watch/watch-stream.ts', 'if (watcher.startRevision > current)', 'if (false)')],
  },
  {
    name: 'previous value of a watch event is its own value',
    why: 'The member reads the previous value at the revision of the event, instead of the revision before the event.',
    seeds: 20,
    detectedAt: 1,
    edits: [
      edit(
        'watch/event-batch.ts',
        '(revisions?.[i] ?? this.headerRevision) - 1;',
        '(revisions?.[i] ?? this.headerRevision);',
      ),
    ],
  },
  {
    name: 'slow watch loses an event',
    why: 'When the stream of a watch is full, the watch resumes one revision too late.',
    seeds: 20,
    detectedAt: 1,
    edits: [
      edit(
        'watch/watch-hub.ts',
        'this.states.becomeBlocked(watcher, revision, true);',
        'this.states.becomeBlocked(watcher, revision + 1, true);',
      ),
    ],
  },
  {
    name: 'compacted watch continues',
    why: 'A watch that needs compacted revisions receives the remaining history as if it were complete.',
    seeds: 50,
    detectedAt: 8,
    edits: [edit('watch/watch-hub.ts', 'isInGap || watcher.nextRevision < history.compactRevision', 'isInGap')],
  },
  {
    name: 'watch from the gap of a restore continues',
    why: 'A client that has seen lost writes does not learn of the restore.',
    seeds: 100,
    detectedAt: 26,
    edits: [edit('watch/watch-hub.ts', 'isInGap || watcher.nextRevision', 'watcher.nextRevision')],
  },
  {
    name: 'gap of a restore ends a watch that has missed nothing',
    why: 'A watch from the revision after the snapshot counts as compacted.',
    seeds: 100,
    detectedAt: 26,
    edits: [edit('src/descent.ts', 'skipGaps(descent, startRevision - 1)', 'skipGaps(descent, startRevision)')],
  },
  {
    name: 'read in the gap of a restore succeeds',
    why: 'A client that has seen lost writes reads the state of the snapshot at their revision.',
    seeds: 100,
    detectedAt: 26,
    edits: [edit('mvcc/store.ts', 'isReadInGap(this.descent, revision)', 'false')],
  },
  {
    name: 'watch repeats events after a snapshot',
    why: 'After the member has installed a snapshot, a watch that was up to date receives earlier events again.',
    seeds: 50,
    detectedAt: 11,
    edits: [
      edit(
        'watch/watch-hub.ts',
        'Math.max(watcher.nextRevision, previousRevision + 1);',
        'Math.min(watcher.nextRevision, previousRevision);',
      ),
    ],
  },
  {
    name: 'watch skips the events of a snapshot',
    why: 'After the member has installed a snapshot, a watch that was up to date misses the events in that snapshot.',
    seeds: 50,
    detectedAt: 15,
    edits: [
      edit(
        'watch/watch-hub.ts',
        'else if (watcher.nextRevision <= history.currentRevision) this.catchUp.add(watcher);',
        'else watcher.nextRevision = Math.max(watcher.nextRevision, history.currentRevision + 1);',
      ),
    ],
  },
  {
    name: 'watch ignores the compaction of a snapshot',
    why: 'The installed snapshot lacks compacted revisions that the watch needs. The watch receives the later events instead of an error.',
    seeds: 300,
    detectedAt: 31,
    edits: [edit('watch/watch-hub.ts', 'this.cancelBelow(history.compactRevision);', '')],
  },
  {
    name: 'watches keep the old store after a snapshot',
    why: 'The watches read the old database, which gets no more changes.',
    seeds: 20,
    detectedAt: 2,
    edits: [edit('member/build/requests.ts', 'hub.restore(state.store);', '')],
  },
];
