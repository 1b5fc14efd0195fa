// This table contains classic mistakes in Raft, each as a change of the library. The tests must catch every one:
// see mutations.ts.
//
// `edits` replace text of a file in src/, which must occur there exactly once. If it does not, the library has
// changed, and the entry must be changed too. `clustersMayMiss` gives the reason why an ordinary run of the random
// clusters need not catch it.

import type { Edit } from '../../../scripts/mutations/edit.ts';
import { edit } from '../../../scripts/mutations/edit.ts';

export interface Mutation {
  name: string;
  why: string;
  edits: Edit[];
  clustersMayMiss?: string;
}

/** These mutations concern votes and terms. */
const elections = [
  {
    name: 'vote sent before it is durable',
    why: 'A node that responds first and then crashes may vote for another candidate in the same term.',
    edits: [
      edit(
        'core/raft.ts',
        'type === MessageType.MsgVoteResp || type === MessageType.MsgPreVoteResp) {',
        '(type === MessageType.MsgVoteResp && message.to === this.id) || type === MessageType.MsgPreVoteResp) {',
      ),
    ],
  },
  {
    name: 'own vote counted before it is durable',
    why: 'A candidate that counts its own vote and crashes may vote for another candidate in the term that it has led.',
    edits: [edit('core/election.ts', 'raft.send(own);', 'own.from = id;\nhandleVoteResponse(raft, own);')],
  },
  {
    name: 'two votes in a term',
    why: 'Two candidates can both get a majority.',
    edits: [edit('core/election.ts', '(raft.vote === NONE && raft.lead === NONE) ||', 'raft.lead === NONE ||')],
  },
  {
    name: 'vote reset within a term',
    why: 'A node that steps down forgets its vote, and votes again in the same term.',
    edits: [edit('core/raft.ts', 'if (this.term !== term) {', '{')],
  },
  {
    name: 'vote for an outdated log',
    why: 'A leader that lacks committed entries overwrites them.',
    edits: [edit('core/election.ts', 'canVote && raft.log.isUpToDate(message.logTerm, message.index)', 'canVote')],
  },
  {
    name: 'logs compared by length',
    why: 'A longer log of an older term may lack entries that were committed later (section 5.4.1).',
    edits: [
      edit(
        'log/raft-log.ts',
        'return term > last.term || (term === last.term && index >= last.index);',
        'return index >= last.index;',
      ),
    ],
  },
  {
    name: 'half of the votes is enough',
    why: 'With an even number of voters, each half can elect a leader.',
    edits: [
      edit('quorum/majority.ts', 'const needed = (voters.size >> 1) + 1;', 'const needed = (voters.size + 1) >> 1;'),
    ],
  },
  {
    name: 'higher term ignored',
    why: 'A leader that has been replaced remains leader.',
    edits: [
      edit(
        'core/step.ts',
        'raft.becomeFollower(message.term, fromLeader ? message.from : NONE);',
        'if (fromLeader || type === MessageType.MsgVote)\nraft.becomeFollower(message.term, fromLeader ? message.from : NONE);',
      ),
    ],
  },
  {
    name: 'lower term accepted',
    why: 'Messages of earlier leaders and voters count in the current term.',
    edits: [edit('core/step.ts', 'else if (message.term < raft.term && message.term !== 0) {', 'else if (false) {')],
  },
  {
    name: 'candidate ignores the leader of its term',
    why: 'A candidate that receives a message from the leader of its term has lost, and must follow it.',
    edits: [edit('core/candidate.ts', 'raft.becomeFollower(message.term, message.from);', '')],
  },
  {
    name: 'term not stored without a vote',
    why: 'After a restart the node takes part in a term that it has left, and may vote in it again.',
    edits: [edit('raw-node.ts', 'if (previous.term === raft.term && previous.vote', 'if (previous.vote')],
  },
  {
    name: 'vote without a sync',
    why: 'A power failure can remove a vote that was sent.',
    edits: [edit('raw-node.ts', ' || raft.vote !== this.previousHardState.vote', '')],
  },
  {
    name: 'pre-vote raises the term',
    why: 'The node that requests pre-votes disturbs the cluster, which the pre-vote must prevent.',
    edits: [
      edit(
        'core/step.ts',
        'if (type === MessageType.MsgPreVote || (type === MessageType.MsgPreVoteResp && !message.reject))',
        'if (type === MessageType.MsgPreVoteResp && !message.reject)',
      ),
    ],
  },
  {
    name: 'late pre-votes count',
    why: 'Pre-votes for the previous campaign allow a campaign that cannot win.',
    edits: [edit('core/candidate.ts', '(message.reject || message.term === raft.term + 1)', 'true')],
  },
  {
    name: 'transfer to a node with an outdated log',
    why: 'The node cannot win, but disturbs the leader. Or it wins, and the last proposals are lost.',
    edits: [edit('core/transfer.ts', 'if (to.match === raft.log.lastIndex()) {', 'if (true) {')],
  },
];

/** These mutations concern the log and the commit index. */
const replication = [
  {
    name: 'acknowledgement before the entries are durable',
    why: 'The leader counts entries that a crash can remove.',
    edits: [
      edit(
        'core/raft.ts',
        'if (type === MessageType.MsgAppResp || type',
        'if ((type === MessageType.MsgAppResp && message.to === this.id) || type',
      ),
    ],
  },
  {
    name: 'own entries counted before they are durable',
    why: 'If the leader crashes before its write, there is one copy less than it has counted.',
    edits: [
      edit(
        'core/propose.ts',
        'raft.send(own);',
        'raft.tracker.progress.get(raft.id)?.maybeUpdate(lastIndex);\nraft.send(own);',
      ),
    ],
  },
  {
    name: 'old term committed by counting',
    why: 'An entry of an older term may be stored on a majority and still be overwritten (figure 8 of the paper).',
    edits: [
      edit(
        'log/raft-log.ts',
        'if (index <= this.committed || !this.matchTerm(index, term))',
        'if (index <= this.committed)',
      ),
    ],
  },
  {
    name: 'half of the copies is enough',
    why: 'With an even number of voters, the other half can elect a leader without the entry.',
    edits: [edit('quorum/majority.ts', 'scratch[count - ((count >> 1) + 1)]', 'scratch[count - ((count + 1) >> 1)]')],
  },
  {
    name: 'commit beyond the entries of the message',
    why: 'The follower commits later entries of its log, which may differ from those of the leader.',
    clustersMayMiss:
      'It needs a leader that underestimates the log of a follower, which happens in one run of two thousand.',
    edits: [
      edit(
        'log/raft-log.ts',
        'this.commitTo(Math.min(committed, lastNew));',
        'this.commitTo(Math.min(committed, this.lastIndex()));',
      ),
    ],
  },
  {
    name: 'heartbeat commits beyond the match',
    why: 'The follower commits entries that the leader has never compared.',
    edits: [edit('core/replication.ts', 'Math.min(progress.match, raft.log.committed)', 'raft.log.committed')],
  },
  {
    name: 'conflicting entries kept',
    why: 'Entries of a replaced leader stay in the log instead of those of its successor.',
    edits: [
      edit(
        'log/raft-log.ts',
        'if (this.matchTerm(index, term)) continue;',
        'if (this.matchTerm(index, term) || index <= this.lastIndex())\ncontinue;',
      ),
    ],
  },
  {
    name: 'truncation without a conflict',
    why: 'A late message removes entries that were acknowledged after it was sent.',
    edits: [
      edit(
        'log/raft-log.ts',
        'const conflict = this.findConflict(entries);',
        'const conflict = entries.find(({ index }) => index > this.committed)?.index ?? 0;',
      ),
    ],
  },
  {
    name: 'previous entry not compared',
    why: 'Entries are appended to a log that differs from the log of the leader.',
    edits: [
      edit(
        'log/raft-log.ts',
        'if (!this.matchTerm(previousIndex, previousTerm))',
        'if (previousIndex > this.lastIndex())',
      ),
    ],
  },
  {
    name: 'late append acknowledged without its entries',
    why: 'The response acknowledges entries that were not appended.',
    edits: [
      edit(
        'core/follower.ts',
        'response.index = log.committed;',
        'response.index = message.index + message.entries.length;',
      ),
    ],
  },
  {
    name: 'applied before it is committed',
    why: 'An applied entry can still be overwritten.',
    edits: [
      edit(
        'log/raft-log.ts',
        'return allowUnstable ? this.committed :',
        'this.committed = Math.max(this.committed, this.unstable.offset - 1);\nreturn allowUnstable ? this.committed :',
      ),
    ],
  },
  {
    name: 'applied before it is stored',
    why: 'After a crash the state machine is ahead of the log.',
    edits: [
      edit(
        'log/raft-log.ts',
        'Math.min(this.committed, this.unstable.offset - 1)',
        'Math.min(this.committed, this.lastIndex())',
      ),
    ],
  },
  {
    name: 'applied twice after a restart',
    why: 'The application gets entries that it has already applied.',
    edits: [edit('core/raft.ts', 'if (settings.applied > 0)', 'if (false)')],
  },
  {
    name: 'late response of the storage accepted',
    why: 'An entry that was overwritten and appended again counts as stored while its second write is still running.',
    clustersMayMiss: 'It needs three successive leaders during one write, the first and the third with the same entry.',
    edits: [
      edit(
        'core/step.ts',
        'if (message.index !== 0) {',
        'if (message.index !== 0) {\nraft.log.unstable.stableTo(message.index, message.logTerm);',
      ),
    ],
  },
  {
    name: 'snapshot older than the commit restored',
    why: 'Committed entries are dropped, and the commit index decreases.',
    edits: [edit('core/snapshot.ts', 'if (index <= log.committed)', 'if (false)')],
  },
  {
    name: 'rejected snapshot acknowledged',
    why: 'The response acknowledges a log that the node does not have.',
    edits: [
      edit(
        'core/snapshot.ts',
        'response.index = restored ? log.lastIndex() : log.committed;',
        'response.index = index;',
      ),
    ],
  },
  {
    name: 'probe never resumed',
    why: 'A follower whose probe was lost gets no more entries.',
    edits: [
      edit(
        'core/leader-acks.ts',
        'from.recentActive = true;\n  from.appendsPaused = false;',
        'from.recentActive = true;',
      ),
    ],
  },
  {
    name: 'failed snapshot never resumed',
    why: 'A follower whose snapshot was lost gets neither another snapshot nor entries.',
    edits: [
      edit(
        'core/leader-acks.ts',
        'if (to.state !== ProgressState.Snapshot)',
        'if (failed || to.state !== ProgressState.Snapshot)',
      ),
    ],
  },
  {
    name: 'transfer never aborted',
    why: 'If the target does not become leader, the leader accepts no more proposals.',
    edits: [edit('core/raft.ts', 'if (this.role === leader) leader.transferee = NONE;', '')],
  },
];

/** These mutations concern configurations and their quorums. */
const membership = [
  {
    name: 'commit with the new half only',
    why: 'The old voters can still elect a leader without the entry.',
    edits: [
      edit(
        'tracker/progress-tracker.ts',
        'return Math.min(incoming, majorityCommittedIndex(this.outgoing, matchOf));',
        'return incoming;',
      ),
    ],
  },
  {
    name: 'commit with the old half only',
    why: 'The new voters can elect a leader without the entry as soon as the joint configuration is left.',
    edits: [
      edit(
        'tracker/progress-tracker.ts',
        'return Math.min(incoming, majorityCommittedIndex(this.outgoing, matchOf));',
        'return this.outgoing.length === 0 ? incoming : majorityCommittedIndex(this.outgoing, matchOf);',
      ),
    ],
  },
  {
    name: 'election with the new half only',
    why: 'The old voters can elect another leader in the same term.',
    edits: [
      edit(
        'quorum/joint.ts',
        'const outgoing = majorityVoteResult(voters.outgoing, votes);',
        'const outgoing = incoming;',
      ),
    ],
  },
  {
    name: 'learners count for commits',
    why: 'A copy on a learner does not protect an entry, because the voters elect a leader without the learner.',
    edits: [
      edit(
        'tracker/progress-tracker.ts',
        'majorityCommittedIndex(this.incoming, matchOf);',
        'majorityCommittedIndex([...this.incoming, ...this.ordered.filter((one) => one.isLearner)], matchOf);',
      ),
    ],
  },
  {
    name: 'learners count for elections',
    why: 'The votes of learners elect a leader that the voters have not elected.',
    edits: [
      edit(
        'tracker/progress-tracker.ts',
        'result: jointVoteResult(this.config, (id)',
        'result: jointVoteResult({ ...this.config, incoming: new Set([...this.config.incoming, ...this.config.learners]) }, (id)',
      ),
    ],
  },
  {
    name: 'campaign with a change to apply',
    why: 'The node counts the votes of a configuration that may be two changes old, and its quorum may not overlap with the current one.',
    edits: [edit('core/election.ts', 'if (hasUnappliedConfChange(raft)) {', 'if (false) {')],
  },
  {
    name: 'two changes pending',
    why: 'The quorums of two configurations need not overlap if another change is between them.',
    edits: [edit('core/propose.ts', 'if (leader.pendingConfIndex > applied) {', 'if (false) {')],
  },
  {
    name: 'changes of earlier leaders forgotten',
    why: 'A new leader proposes a change while another one, which it found in its log, is pending.',
    edits: [edit('core/raft.ts', 'pendingConfIndex: this.log.lastIndex(),', 'pendingConfIndex: 0,')],
  },
  {
    name: 'several voters changed at once',
    why: 'The old and the new majority need not overlap, so a joint configuration must come between them.',
    edits: [
      edit('conf-change.ts', 'change.changes.length <= 1)', 'true)'),
      edit(
        'confchange/changer.ts',
        'if (symmetricDifference(this.base.config.incoming, draft.config.incoming) > 1) {',
        'if (false) {',
      ),
    ],
  },
  {
    name: 'empty change into a joint configuration',
    why: 'It looks like the change that leaves a joint configuration, and stops every node that applies it.',
    edits: [edit('core/propose.ts', 'if (wantsLeaveJoint && !isLeaveJoint(change))', 'if (false)')],
  },
];

/** These mutations concern linearizable reads. */
const reads = [
  {
    name: 'read without a quorum',
    why: 'A leader that does not know of its replacement returns old data.',
    edits: [
      edit('core/read-index.ts', 'if (isSoleVoter || hasLease || isConfirmedBySender(raft, request)) {', 'if (true) {'),
    ],
  },
  {
    name: 'read is confirmed by a sender of any term',
    why: 'The sender may follow a later leader.',
    clustersMayMiss: 'A request goes to the leader of its term, and reaches an earlier one only by forwarding.',
    edits: [edit('core/read-index.ts', 'if (senderTerm !== raft.term)', 'if (false)')],
  },
  {
    name: 'read is confirmed by its sender without a quorum',
    why: 'The other voters may have elected a later leader.',
    clustersMayMiss: 'It needs a read at a follower that is cut off together with the old leader.',
    edits: [edit('core/read-index.ts', '(id) => id === raft.id || id === from', '() => true')],
  },
  {
    name: 'read before the first commit of the term',
    why: 'A new leader does not know yet which entries its predecessors committed.',
    edits: [edit('core/read-index.ts', 'if (!hasCommittedInTerm(raft)) {\n    // Earlier', 'if (false) {\n// Earlier')],
  },
  {
    name: 'late response confirms a newer read',
    why: 'The heartbeat was sent before the read arrived, and another node may have become leader since then.',
    edits: [
      edit(
        'core/read-only-queue.ts',
        'const token = Math.min(decodeToken(context), this.lastToken());',
        'const token = this.lastToken();',
      ),
    ],
  },
  {
    name: 'reads confirmed by one response',
    why: 'One node is not a quorum: the others may follow another leader.',
    edits: [
      edit(
        'core/read-only-queue.ts',
        'const confirmed = jointCommittedIndex(voters, this.acknowledgedBy);',
        'const confirmed = token;',
      ),
    ],
  },
  {
    name: 'reads confirmed with the new half only',
    why: 'The old voters may have elected another leader, which commits with both halves.',
    edits: [
      edit(
        'quorum/joint.ts',
        'return Math.min(incoming, majorityCommittedIndex(voters.outgoing, acked));',
        'return incoming;',
      ),
    ],
  },
  {
    name: 'lease kept after a transfer',
    why: 'Followers vote for the node that the leader has told to campaign, although their lease has not ended.',
    edits: [edit('core/read-index.ts', ' && !leader.isLeaseVoid', '')],
  },
  {
    name: 'vote within the lease',
    why: 'Another leader commits while the first one still serves reads by its lease.',
    edits: [edit('core/step.ts', 'if (inLease && !isCampaignTransfer(message.context)) {', 'if (false) {')],
  },
  {
    name: 'lease without a quorum',
    why: 'A leader that gets no responses continues to serve reads by its lease.',
    edits: [edit('core/check-quorum.ts', 'if (!raft.tracker.isQuorumActive()) {', 'if (false) {')],
  },
  {
    name: 'leader forgotten within the lease',
    why: 'A node that has forgotten the leader helps to elect another one while the first one still relies on the lease.',
    edits: [
      edit('core/follower.ts', 'if (raft.settings.readOnlyOption === ReadOnlyOption.LeaseBased) {', 'if (false) {'),
    ],
  },
];

export const mutations: readonly Mutation[] = [...elections, ...replication, ...membership, ...reads];
