// Bugs in the client library that its model test detects.

import type { Mutation } from './edit.ts';
import { edit } from './edit.ts';

const bugs = [
  {
    name: 'revision of a watch is the end of its batch',
    why: 'A program leaves its loop in the middle of a batch of events. When the program resumes the watch, it misses the rest of the batch.',
    detectedAt: 6,
    edits: [edit('watch/watch.ts', 'Math.min((event as KeyEvent).revision, next.revision - 1)', 'batch.revision')],
  },
  {
    name: 'watch continues in a restored cluster',
    why: 'Watches report no more events, or mix the events of two histories. Mirrors keep wrong data.',
    detectedAt: 3,
    edits: [edit('watch/watch.ts', 'if (history.isEmpty)', 'if (true)')],
  },
  {
    name: 'watch compares only id and revision',
    why: 'The watch does not detect a restore if the restored cluster has already reached a higher revision.',
    detectedAt: 1,
    edits: [edit('watch/seen-history.ts', 'if (change === undefined)', 'if (true)')],
  },
  {
    name: 'mirror keeps the revision of the old cluster',
    why: 'The revision of the mirror is too high, so the mirror seems to contain writes that it lacks.',
    detectedAt: 10,
    edits: [edit('mirror/mirror.ts', 'this.appliedRevision = revision;', '')],
  },
  {
    name: 'write waits only a second for a watch',
    why: 'If the cluster has no leader for more than a second, the client sends a write before its watch exists. The watch misses the write.',
    detectedAt: 8,
    edits: [
      edit(
        'watch/watch.ts',
        'this.untilCreated.push(parts.beginnings.add());',
        '{ const end = parts.beginnings.add(); const timer = parts.clock.setTimer(1000, end); this.untilCreated.push(end, () => timer.cancel()); }',
      ),
    ],
  },
  {
    name: 'holder ignores the deletion of its key',
    why: 'The old and the new holder both believe that they have the lock.',
    detectedAt: 8,
    edits: [edit('locks/guard-key.ts', "lose('was deleted');", ';')],
  },
  {
    name: 'ended watch delivers the rest of its batch',
    why: 'A program gets events after its watch has ended. For example, it continues to work after it has lost an election.',
    detectedAt: 6,
    edits: [edit('watch/watch.ts', 'this.queue.clear();\n    this.batch = undefined;', 'this.queue.clear();')],
  },
  {
    name: 'aborted watch delivers its queue',
    why: 'A program gets events after it has aborted its watch. For example, it continues to work after it has lost an election.',
    detectedAt: 3,
    edits: [edit('watch/watch.ts', 'this.stop(reason)', 'this.finish(reason)')],
  },
  {
    name: 'condition of a lock depends on the namespace',
    why: 'If the holder of a lock uses the condition of the lock in another namespace, its writes fail.',
    detectedAt: 1,
    edits: [edit('keys/compare.ts', 'condition[fixedComparisons]', 'undefined')],
  },
  {
    name: 'closed client accepts a grant',
    why: 'A lease is granted after the client was closed. The renewals of this lease prevent the process from exiting.',
    detectedAt: 2,
    edits: [edit('leases/leases.ts', 'this.isClosed = true;', '')],
  },
];

export const clientModel: Mutation[] = bugs.map((bug) => ({
  ...bug,
  name: `client model: ${bug.name}`,
  seeds: 200,
  model: 'client',
}));
