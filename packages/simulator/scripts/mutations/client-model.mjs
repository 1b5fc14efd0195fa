// Bugs in the client library that its model test detects.
import { edit } from './edit.mjs';

const bugs = [
  {
    name: 'revision of a watch is the end of its batch',
    why: 'A program that leaves its loop and resumes loses the rest of the batch.',
    edits: [edit('watch/watch.js', 'Math.min(event.revision, next.revision - 1)', 'batch.revision')],
  },
  {
    name: 'watch continues in a restored cluster',
    why: 'Watches fall silent or mix two histories, and mirrors stay wrong.',
    edits: [edit('watch/watch.js', 'if (history.isEmpty)', 'if (true)')],
  },
  {
    name: 'watch compares only id and revision',
    why: 'It overlooks a restored cluster that has passed the old revision.',
    edits: [edit('watch/seen-history.js', 'if (change === undefined)', 'if (true)')],
  },
  {
    name: 'mirror keeps the revision of the old cluster',
    why: 'It claims to contain writes that it lacks.',
    edits: [edit('mirror/mirror.js', 'this.appliedRevision = revision;', '')],
  },
  {
    name: 'write waits only a second for a watch',
    why: 'After a longer time without a leader, the watch misses the write.',
    edits: [
      edit(
        'watch/watch.js',
        'this.untilCreated.push(parts.beginnings.add());',
        '{ const end = parts.beginnings.add(); const timer = parts.clock.setTimer(1000, end); this.untilCreated.push(end, () => timer.cancel()); }',
      ),
    ],
  },
  {
    name: 'holder ignores the deletion of its key',
    why: 'The old and the new holder both believe that they have the lock.',
    edits: [edit('locks/guard-key.js', "lose('was deleted');", ';')],
  },
  {
    name: 'ended watch delivers the rest of its batch',
    why: 'A former leader goes on working.',
    edits: [edit('watch/watch.js', 'this.queue.clear();\n        this.batch = undefined;', 'this.queue.clear();')],
  },
  {
    name: 'aborted watch delivers its queue',
    why: 'A former leader goes on working.',
    edits: [edit('watch/watch.js', 'this.stop(reason)', 'this.finish(reason)')],
  },
  {
    name: 'condition of a lock depends on the namespace',
    why: 'The writes of the holder fail in other namespaces.',
    edits: [edit('keys/compare.js', 'condition[fixedComparisons]', 'undefined')],
  },
  {
    name: 'closed client accepts a grant',
    why: 'The renewals keep the process alive.',
    edits: [edit('leases/leases.js', 'this.isClosed = true;', '')],
  },
];

/** @type {import('./edit.mjs').Mutation[]} */
export const clientModel = bugs.map((bug) => ({
  ...bug,
  name: `client model: ${bug.name}`,
  seeds: 200,
  model: 'client',
}));
