// Bugs in the client library.

import type { Mutation } from './edit.ts';
import { edit } from './edit.ts';

export const client: Mutation[] = [
  {
    name: 'client trusts an expired lease',
    why: 'The client believes that it holds a lock, but another client holds the lock now.',
    seeds: 60,
    detectedAt: 9,
    edits: [edit('leases/lease.ts', 'this.ttl * 1000 - elapsedMs', 'this.ttl * 4000 - elapsedMs')],
  },
  {
    name: 'client overlooks the client before it in a queue',
    why: 'Two clients have the lock if they joined the queue at successive revisions.',
    seeds: 60,
    detectedAt: 12,
    edits: [
      edit('locks/owner-queue.ts', 'maxCreateRevision: createRevision - 1', 'maxCreateRevision: createRevision - 2'),
    ],
  },
  {
    name: 'client resumes a watch one revision too late',
    why: 'The client misses the change that directly follows the last received change.',
    seeds: 30,
    detectedAt: 1,
    edits: [edit('watch/watch-position.ts', 'this.repeated = this.arrived;', 'this.next += this.next > 0 ? 1 : 0;')],
  },
  {
    name: 'client keeps deleted keys when it lists again',
    why: 'After a compaction, the client reads all keys again. Its local copy still has keys that were deleted in the compacted revisions.',
    seeds: 200,
    detectedAt: 15,
    edits: [edit('mirror/mirror.ts', 'this.loading = new SortedEntries();', 'this.loading = this.entries;')],
  },
];
