// Bugs in puts, transactions and compactions.

import type { Mutation } from './edit.ts';
import { edit } from './edit.ts';

export const store: Mutation[] = [
  {
    name: 'previous value is read after the put',
    why: 'The response contains the new value instead of the previous value.',
    seeds: 20,
    detectedAt: 1,
    edits: [
      edit('apply/applier.ts', 'call.prevKv = false;\n    store.put(call);', ''),
      edit('apply/applier.ts', 'const previous = draft &&', 'store.put(call);\nconst previous = draft &&'),
    ],
  },
  {
    name: 'nested compare sees writes of the transaction',
    why: 'A compare in a nested transaction sees earlier writes of the same transaction. All compares must use the state before the transaction.',
    seeds: 20,
    detectedAt: 1,
    edits: [
      edit(
        'mvcc/txn.ts',
        'current = openBranch(branches[branchCount++] as Branch);',
        'const judged = { ...run, revision: run.store.currentRevision + 1 };\nconst inner = yield* execute(run, yield* choosePath(judged, requestTxn));\nconst skipped = (yield* choosePath(run, requestTxn)).operations.length;\noperations.splice(operations.findIndex((one) => one.requestTxn === requestTxn) + 1, skipped);\ncurrent = { ...inner, operationsLeft: 0 };',
      ),
    ],
  },
  {
    name: 'failed transaction keeps some writes',
    why: 'A range at a compacted or future revision makes the transaction fail, but the earlier writes of the transaction remain.',
    seeds: 20,
    detectedAt: 1,
    edits: [
      edit('mvcc/txn.ts', 'error = precheckRange(run, requestRange.revision);', 'error = undefined;'),
      edit(
        'mvcc/txn.ts',
        'run.draft.size.isDiscarded ? undefined : yield* executeRange(run, requestRange);',
        'yield* executeRange(run, requestRange);',
      ),
      edit(
        'mvcc/txn.ts',
        'if (response !== undefined)',
        'if (run.error !== undefined)\nbreak;\nif (response !== undefined)',
      ),
      edit(
        'mvcc/txn.ts',
        "assert(run.error === undefined, 'a range of a transaction that writes is refused after its check');",
        '',
      ),
      edit(
        'mvcc/txn.ts',
        'yield* remainingSteps;\n  return result;',
        'yield* remainingSteps;\nreturn run.error ?? result;',
      ),
    ],
  },
  {
    name: 'ranges in transactions depend on the member',
    why: 'A member without a waiting client skips the ranges of a transaction. If a range fails, only the other members roll back the transaction.',
    seeds: 20,
    detectedAt: 4,
    edits: [
      edit(
        'mvcc/txn.ts',
        'error = precheckRange(run, requestRange.revision);',
        'error = !run.draft.size.isDiscarded ? precheckRange(run, requestRange.revision) : undefined;',
      ),
    ],
  },
  {
    name: 'compaction is lost in a crash',
    why: 'After a restart, the member serves revisions whose data it has partly deleted.',
    seeds: 50,
    detectedAt: 14,
    edits: [
      edit(
        'mvcc/store.ts',
        'this.backend.put(BucketId.meta, key, encodeRevisionKey(revision, 0, false));',
        'void key;',
      ),
    ],
  },
  {
    name: 'compaction removes the tombstone at its revision',
    why: 'A watch that starts at the revision of the compaction never receives the delete event of that revision.',
    seeds: 250,
    detectedAt: 74,
    edits: [
      edit('key-index/key-index.ts', 'if (main < atMain && !isLive) {', 'if (main <= atMain && !isLive) {'),
      edit(
        'key-index/revision-history.ts',
        'if (this.foundTombstone ? this.foundMain === atMain : keepNewest)',
        'if (!this.foundTombstone && keepNewest)',
      ),
    ],
  },
  {
    name: 'revision decreases after a compaction and a crash',
    why: 'The newest revision is a delete, and a compaction removes its tombstone. After a restart, the member has the lower revision of the last remaining key.',
    seeds: 250,
    detectedAt: 70,
    edits: [
      edit('key-index/key-index.ts', 'if (main < atMain && !isLive) {', 'if (main <= atMain && !isLive) {'),
      edit(
        'mvcc/restore.ts',
        'store.finishRestore(Math.max(1, lastMain, compacted, scheduled), compacted, scheduled);',
        'store.finishRestore(lastMain, compacted, scheduled);',
      ),
    ],
  },
  {
    name: 'compacted revisions can be read',
    why: 'A read at a compacted revision returns incomplete data instead of an error.',
    seeds: 20,
    detectedAt: 1,
    edits: [edit('mvcc/store.ts', 'revision < this.compactRevision || isReadInGap', 'isReadInGap')],
  },
  {
    name: 'key keeps the lease of an earlier put',
    why: 'When the earlier lease expires, the member deletes a key that has another lease now.',
    seeds: 20,
    detectedAt: 8,
    edits: [edit('mvcc/store.ts', 'if (from !== 0n) leases.detach(from, key);', '')],
  },
];
