// Bugs in membership changes.

import type { Mutation } from './edit.ts';
import { edit } from './edit.ts';

const withoutLostLogGuard = edit(
  'bootstrap/open-storage.ts',
  "first.firstPeers.length > 0 ? 'unverified' : 'complete'",
  "'complete'",
);

export const membership: Mutation[] = [
  {
    name: 'membership comes from two sources',
    why: 'After a restart, Raft has the voters of the last snapshot, but the database also contains later membership changes.',
    seeds: 200,
    detectedAt: 12,
    edits: [
      edit(
        'bootstrap/start-point.ts',
        'return start.index > 0 && !isChanged ? start.confState : storedConfState(backend, cluster);',
        'return start.index > 0 ? start.confState : storedConfState(backend, cluster);',
      ),
    ],
  },
  {
    name: 'membership change is validated again after a restart',
    why: 'A change that was rejected is valid with the later member list. So this member gets different voters than the other members.',
    seeds: 250,
    detectedAt: 158,
    edits: [edit('member/member-state-machine.ts', 'if (entry.index > backend.consistentIndex) {', 'if (true) {')],
  },
  {
    name: 'snapshot contains a later membership',
    why: 'The member list of the snapshot is newer than its database. So the receiver applies some membership changes twice.',
    seeds: 200,
    detectedAt: 117,
    edits: [
      edit(
        'member/outgoing-snapshot.ts',
        'const membership = history.at(index);',
        'const membership = history.at(Number.POSITIVE_INFINITY);',
      ),
    ],
  },
  {
    name: 'message for a former member is accepted',
    why: 'A new member runs at the address of a removed member, and accepts messages that are meant for the removed member.',
    seeds: 150,
    script: 'replaced-member',
    detectedAt: 1,
    edits: [
      edit('rafthttp/src/peer-source.ts', 'return message.to !== memberId;', 'return false;'),
      // The guard would take the new member for one that has lost its log, and repair it.
      withoutLostLogGuard,
    ],
  },
  {
    name: 'wiped member votes',
    why: 'The wiped member and a minority that lags behind elect a leader that lacks acknowledged writes.',
    seeds: 50,
    script: 'wiped-member',
    detectedAt: 2,
    edits: [withoutLostLogGuard],
  },
  {
    name: 'wiped member votes after a restart',
    why: 'The member votes because its directory is no longer empty, although it still lacks the lost entries.',
    seeds: 100,
    script: 'wiped-member',
    detectedAt: 19,
    edits: [edit('bootstrap/open-storage.ts', 'await files.logStatusFile.load()', "{ kind: 'complete' }")],
  },
  {
    name: 'wiped member follows a leader of its lost terms',
    why: 'The leader believes that the member still has the entries that it acknowledged before the wipe. So the leader never sends these entries again.',
    seeds: 200,
    detectedAt: 17,
    edits: [edit('lost-log/lost-log-guard.ts', 'if (term <= lostTerm) {', 'if (false) {')],
  },
  {
    name: 'added member is not connected',
    why: 'No member sends anything to the new member.',
    seeds: 50,
    detectedAt: 1,
    edits: [
      edit(
        'membership/cluster-peers.ts',
        "if (outcome.kind !== 'removed') {",
        "if (outcome.kind !== 'removed' && false) {",
      ),
    ],
  },
  {
    name: 'removed member is not notified',
    why: 'A member was down when it was removed. After its restart, the member campaigns and serves stale reads.',
    seeds: 150,
    detectedAt: 69,
    edits: [
      edit(
        'membership/cluster.ts',
        'isRemoved(id: bigint): boolean {\n    return this.removed.has(id);',
        'isRemoved(id) {\nreturn false;',
      ),
    ],
  },
];
