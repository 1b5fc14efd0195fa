// Bugs in elections, commits and linearizable reads.

import type { Mutation } from './edit.ts';
import { edit } from './edit.ts';

export const consensus: Mutation[] = [
  {
    name: 'follower applies before commit',
    why: 'The follower applies entries that only it has received. Another leader may overwrite these entries.',
    seeds: 100,
    detectedAt: 52,
    edits: [edit('log/raft-log.ts', 'this.commitTo(Math.min(committed, lastNew));', 'this.commitTo(lastNew);')],
  },
  {
    name: 'heartbeat commits entries that do not match',
    why: 'A member that was isolated commits its last entries, although they may differ from the entries of the leader.',
    seeds: 20,
    detectedAt: 2,
    edits: [
      edit(
        'core/replication.ts',
        'const commit = Math.min(progress.match, raft.log.committed);',
        'const commit = Math.min(Math.max(progress.match, progress.next - 1), raft.log.committed);',
      ),
    ],
  },
  {
    name: 'vote for an outdated log',
    why: 'A candidate that lacks committed entries becomes the leader, and overwrites these entries.',
    seeds: 100,
    detectedAt: 57,
    edits: [edit('core/election.ts', 'canVote && raft.log.isUpToDate(message.logTerm, message.index)', 'canVote')],
  },
  {
    name: 'read index without a quorum',
    why: 'A leader that was replaced without knowing it serves stale reads.',
    seeds: 250,
    detectedAt: 23,
    edits: [
      edit('core/read-index.ts', 'if (isSoleVoter || hasLease || isConfirmedBySender(raft, request)) {', 'if (true) {'),
    ],
  },
  {
    name: 'read index before the first commit of a term',
    why: 'A new leader may not know yet which entries its predecessor committed.',
    seeds: 700,
    detectedAt: 23,
    edits: [edit('core/read-index.ts', 'if (!hasCommittedInTerm(raft)) {\n    // Earlier', 'if (false) {\n// Earlier')],
  },
  {
    name: 'read index context is reused',
    why: 'A late response to an earlier read request counts as the response to the current request. The current request needs a higher index.',
    seeds: 100,
    script: 'stale-leader',
    detectedAt: 60,
    edits: [
      edit(
        'loop/replica-loop.ts',
        'nextContext: () => proposer.ids.nextSequence(),',
        'nextContext: () => (this.readContext ??= proposer.ids.nextSequence()),',
      ),
    ],
  },
  {
    name: 'read is confirmed by an earlier heartbeat response',
    why: 'The response only proves that the member was the leader at an earlier time. Another member may be the leader now.',
    seeds: 150,
    script: 'stale-leader',
    detectedAt: 37,
    edits: [
      edit(
        'core/read-only-queue.ts',
        'const token = Math.min(decodeToken(context), this.lastToken());',
        'const token = this.lastToken();',
      ),
    ],
  },
  {
    name: 'read does not wait until its index is applied',
    why: 'A follower that lags behind the read index serves a stale read.',
    seeds: 20,
    detectedAt: 4,
    edits: [
      edit(
        'loop/pending-reads.ts',
        'this.confirmed = waiting.filter((batch) => batch.index > appliedIndex);',
        'this.confirmed = [];',
      ),
      edit('loop/pending-reads.ts', 'if (batch.index > appliedIndex) continue;', ''),
      edit(
        'loop/pending-reads.ts',
        'this.confirmed.push(batch);\n    }',
        'this.confirmed.push(batch);\n}\nthis.applied(0);',
      ),
    ],
  },
  {
    name: 'request IDs restart with each process',
    why: 'After a restart, an entry from before the restart completes a new request that has the same ID.',
    seeds: 250,
    detectedAt: 168,
    edits: [
      edit(
        'member/build/replication.ts',
        'new RequestIds(storage.memberId, clock.wallMs())',
        'new RequestIds(storage.memberId, 0)',
      ),
    ],
  },
  {
    name: 'request IDs are equal on all members',
    why: 'An entry of another member completes a local request with the same ID, although that request is not applied yet.',
    seeds: 20,
    detectedAt: 2,
    edits: [
      edit('member/build/replication.ts', 'new RequestIds(storage.memberId, clock.wallMs())', 'new RequestIds(0n, 0)'),
    ],
  },
];
