// Bugs that only the scenarios with all kinds of requests and small limits of watches show.

import type { Mutation } from './edit.ts';
import { edit } from './edit.ts';

const resumeRevision = 'isSent ? scan.cursor : scan.cursor - 1';

const bugs: Omit<Mutation, 'seeds'>[] = [
  {
    name: 'transaction reads without a quorum',
    why: 'A member that is cut off returns a stale value to a linearizable transaction that only reads.',
    detectedAt: 5,
    edits: [edit('services/txn.ts', 'isSerializableTxn(request) || source.reads.isReadable()', 'true')],
  },
  {
    name: 'range stream reads without a quorum',
    why: 'A member that is cut off returns stale keys to a linearizable RangeStream.',
    detectedAt: 5,
    edits: [edit('services/range.ts', 'if (request.serializable) stream();', 'if (true)\nstream();')],
  },
  {
    name: 'range stream ends after its first message',
    why: 'The client receives only the first ten keys.',
    detectedAt: 1,
    edits: [edit('services/range-stream.ts', 'const isLast = found.length === 0;', 'const isLast = true;')],
  },
  {
    name: 'watch loses a long revision that its stream refuses',
    why: 'The stream is full before a long revision, and the watch resumes after that revision.',
    detectedAt: 1,
    edits: [edit('watch/catch-up.ts', resumeRevision, 'scan.cursor')],
  },
  {
    name: 'watch loses the revision after a long revision',
    why: 'A long revision fills the stream, and the watch resumes one revision too late.',
    detectedAt: 1,
    edits: [edit('watch/catch-up.ts', resumeRevision, 'isSent ? scan.cursor + 1 : scan.cursor - 1')],
  },
  {
    name: 'watch repeats a long revision',
    why: 'A long revision fills the stream, and the watch resumes one revision too early.',
    detectedAt: 1,
    edits: [edit('watch/catch-up.ts', resumeRevision, 'scan.cursor - 1')],
  },
  {
    name: 'watch loses the revision after a large revision',
    why: 'The member streams a revision that is too large for its memory, and the watch resumes one revision too late.',
    detectedAt: 3,
    edits: [
      edit('watch/watch-hub.ts', 'hasCapacity ? revision + 1 : revision', 'hasCapacity ? revision + 2 : revision'),
    ],
  },
  {
    name: 'resignation compares nothing',
    why: 'A call for an ended candidacy deletes the key of a later candidacy.',
    detectedAt: 4,
    edits: [
      edit(
        'concurrency/election.ts',
        'const { header } = await calls.call(Txn, { compare: [hasCreateRevision(key, rev)], success });',
        'const { header } = await calls.call(Txn, { success });',
      ),
    ],
  },
  {
    name: 'proclamation of an ended candidacy succeeds',
    why: 'A former leader believes that it has written a value.',
    detectedAt: 4,
    edits: [edit('concurrency/election.ts', 'if (!succeeded)', 'if (false)')],
  },
  {
    name: 'observer receives a value twice',
    why: 'The watch of the leader begins at the revision that the observer has already received.',
    detectedAt: 3,
    edits: [edit('concurrency/election.ts', 'first.revision + 1', 'first.revision')],
  },
  {
    name: 'leader of an election is the newest candidate',
    why: 'The call Leader returns a candidate that still waits.',
    detectedAt: 1,
    edits: [
      edit(
        'concurrency/election.ts',
        'oldestKeyRequest(rangeOf(name))',
        '{ ...oldestKeyRequest(rangeOf(name)), sortOrder: 2 }',
      ),
    ],
  },
  {
    name: 'unlock deletes nothing',
    why: 'The next client waits until the lease of the former owner ends.',
    detectedAt: 1,
    edits: [edit('concurrency/lock.ts', 'methods.DeleteRange', 'methods.Range')],
  },
  {
    name: 'list of roles has the users',
    why: 'The member proposes another request than the client has sent.',
    detectedAt: 1,
    edits: [edit('services/auth.ts', 'RequestField.authRoleList', 'RequestField.authUserList')],
  },
  {
    name: 'lock does not wait',
    why: 'Two clients own the lock.',
    detectedAt: 1,
    edits: [edit('concurrency/acquire.ts', 'await deps.queues.waitForTurn(deps, range, own.createRevision);', '')],
  },
  {
    name: 'list of leases lacks the first lease',
    why: 'LeaseLeases omits a lease that the member has.',
    detectedAt: 1,
    edits: [edit('services/lease.ts', 'source.expiry.list()', 'source.expiry.list().slice(1)')],
  },
  {
    name: 'authentication stays enabled',
    why: 'AuthDisable succeeds without an effect.',
    detectedAt: 2,
    edits: [edit('services/auth.ts', 'RequestField.authDisable', 'RequestField.authEnable')],
  },
  {
    name: 'leader stays after MoveLeader',
    why: 'MoveLeader succeeds without a transfer.',
    detectedAt: 3,
    edits: [edit('services/maintenance.ts', '!(await source.moveLeader(targetId))', 'false')],
  },
  {
    name: 'member keeps only its first peer URL',
    why: 'MemberUpdate drops the further URLs.',
    detectedAt: 1,
    edits: [edit('services/cluster.ts', 'changes.update(id, peerUrls,', 'changes.update(id, peerUrls.slice(0, 1),')],
  },
];

export const allRequests: Mutation[] = bugs.map((bug) => ({
  ...bug,
  name: `all requests: ${bug.name}`,
  seeds: 30,
  hasAllRequests: true,
}));
