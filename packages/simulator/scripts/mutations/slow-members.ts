// Bugs in the rules of decisions 0028, 0029, 0031 and 0038, which the scenarios of `--slow` detect.

import type { Mutation } from './edit.ts';
import { edit, sendsAtOnce } from './edit.ts';

const handover = 'member/lease-handover.ts';

export const slowMembers: Mutation[] = [
  {
    name: 'acknowledgement does not wait for the sync',
    why: 'After a power loss, a follower with a slow disk lacks entries that the leader has counted.',
    detectedAt: 1,
    edits: [sendsAtOnce('MsgAppResp')],
  },
  {
    name: 'vote does not wait for the sync',
    why: 'After a power loss, the member can vote for a second candidate in the same term.',
    detectedAt: 51,
    edits: [sendsAtOnce('MsgVoteResp')],
  },
  {
    name: 'vote request does not wait for the sync',
    why: 'A candidate wins without its own vote, and forgets its term in a power loss. It can then lead that term again.',
    detectedAt: 15,
    edits: [edit('loop/ready-messages.ts', 'message.type === MessageType.MsgVote)', 'false)')],
  },
  {
    name: 'leader counts itself before its sync',
    why: 'An entry is committed although only a minority has it on disk. A power loss then removes an acknowledged write.',
    detectedAt: 23,
    edits: [
      edit(
        'loop/replica-loop.ts',
        'this.writer.write(ready, afterSync);',
        'this.writer.write(ready, afterSync);\nthis.deliver(afterSync.filter(({ type, to }) => type === MessageType.MsgAppResp && to === this.id));',
      ),
    ],
  },
  {
    name: 'database commit does not wait for the log',
    why: 'After a power loss, the database is ahead of the log, and the member refuses to start.',
    detectedAt: 3,
    edits: [edit('backend/bbolt-backend.ts', 'await this.whenLogDurable?.();', '')],
  },
  {
    name: 'snapshot file does not wait for the log',
    why: 'After a power loss, the directory has a Raft snapshot of entries that the log lacks.',
    test: 'replica/src/log/snapshotter.test.ts',
    edits: [edit('log/snapshotter.ts', 'await wal.sync();\n    await snapshots.save(', 'await snapshots.save(')],
  },
  {
    name: 'entries are applied only after the own sync',
    why: 'A put on a member with a slow disk waits for that disk.',
    detectedAt: 16,
    edits: [edit('loop/raft-node.ts', 'options.appliesAfterSync !== true', 'false')],
  },
  {
    name: 'follower ignores a refused connection',
    why: 'The followers of a dead leader wait for the election timeout.',
    detectedAt: 3,
    edits: [edit('loop/replica-loop.ts', 'this.failover.peerRefused(id);', ';')],
  },
  {
    name: 'follower forgets its leader at once',
    why: 'The former leader still uses its last confirmation, and denies a lease that the new leader has granted.',
    detectedAt: 14,
    edits: [edit('loop/failover.ts', 'this.after(leaderLeaseShare, id, ', 'this.after(0, id, ')],
  },
  {
    name: 'lease bound: confirmation lasts beyond the election timeout',
    why: 'A replaced leader promises more time than its successor has added to the lease.',
    detectedAt: 125,
    edits: [edit('services/leader-leases.ts', 'renewalShare = 0.9', 'renewalShare = 1.3')],
  },
  {
    name: 'lease bound: new leader adds half an election timeout',
    why: 'The lease ends before the TTL of the last renewal at the replaced leader.',
    detectedAt: 170,
    edits: [
      edit('member/leadership.ts', 'promote(this.options.electionMs + ', 'promote(this.options.electionMs / 2 + '),
    ],
  },
  {
    name: 'lease bound: followers replace etcd early',
    why: 'etcd renews leases for up to two election timeouts, and its successor adds only one.',
    detectedAt: 15,
    edits: [edit('member/peer-request-handler.ts', 'this.deps.releases.isQuorate(id)', 'true')],
  },
  {
    name: 'lease bound: returned majority adds no time',
    why: 'Restarted followers elect a leader early, while etcd still renews leases.',
    detectedAt: 470,
    edits: [edit('member/leadership.ts', 'this.etcdMarginMs = this.savedElectionMs();', '')],
  },
  {
    name: 'lease bound: Quorate alone keeps the time for etcd',
    why: 'After a restart of all members, the lock of a dead client stays longer than with etcd.',
    detectedAt: 10,
    edits: [edit('member/leadership.ts', 'expiry.shortenEstimates(this.etcdMarginMs);', '')],
  },
  {
    name: 'lease bound: reported lease adopts its old time',
    why: 'The new leader reports its estimate, and then ends the lease sooner.',
    detectedAt: 80,
    edits: [edit('lease/lease-expiry.ts', 'Math.max(expiryMs, lease.reportedMs)', 'expiryMs')],
  },
  {
    name: 'lease bound: request for the TTL does not wait for the handover',
    why: 'A client that polls the TTL restarts the lease at each transfer.',
    detectedAt: 40,
    edits: [edit('services/leader-leases.ts', 'this.deps.whenAdopted()', 'undefined')],
  },
  {
    name: 'lease bound: confirmation is short',
    why: 'Nearly every renewal waits for a round.',
    detectedAt: 60,
    edits: [edit('services/leader-leases.ts', 'renewalShare = 0.9', 'renewalShare = 0.05')],
  },
  {
    name: 'lease bound: leader ignores its offer to etcd',
    why: 'etcd drops the added time at its first renewal, so a later renewal at the former leader has no effect.',
    detectedAt: 105,
    edits: [edit('services/leader-leases.ts', '!releases.areAllQuorate()', 'false')],
  },
  {
    name: 'lease bound: renewal ignores a proposed checkpoint',
    why: 'The next leader uses the remaining time from before the renewal.',
    detectedAt: 35,
    edits: [edit('lease/lease-expiry.ts', ' || lease.pendingCheckpointSeconds > 0', '')],
  },
  {
    name: 'refused follower campaigns without a pre-vote',
    why: 'One follower behind a refusing proxy raises its term, and so deposes a leader that the majority still hears.',
    detectedAt: 92,
    edits: [
      edit(
        'loop/failover.ts',
        'this.campaignAfter(followers * ',
        'const { settings } = node.raft; settings.preVote = false; node.campaign(); settings.preVote = true; this.campaignAfter(followers * ',
      ),
    ],
  },
  {
    name: 'former leader tells the times while it renews',
    why: 'The new leader does not learn of a later renewal, so the lease ends early.',
    detectedAt: 70,
    edits: [
      edit(handover, 'expiry.isPrimary || this.appliedTerm <= term', 'false'),
      edit(
        'lease/lease-expiry.ts',
        'expiryMs - this.demotedMs',
        'expiryMs - (this.isPromoted ? this.clock.nowMs() : this.demotedMs)',
      ),
    ],
  },
  {
    name: 'former leader tells the times before it has applied its term',
    why: 'A lease that is granted again under its id gets the time of the revoked lease, and ends early.',
    test: 'server/src/member/lease-handover.test.ts',
    edits: [edit(handover, ' || this.appliedTerm <= term', '')],
  },
  {
    name: 'wiped member votes before its sync',
    why: 'After a power loss, the member counts as complete, although its log lacks entries that it has once acknowledged.',
    test: 'replica/src/lost-log/lost-log-guard.test.ts',
    edits: [edit('lost-log/lost-log-guard.ts', 'await replica.whenLogDurable();', '')],
  },
  {
    name: 'wiped member votes with the entries of its lost terms',
    why: 'The log may lack later entries of those terms, which the member has helped to commit.',
    test: 'replica/src/lost-log/lost-log-guard.test.ts',
    edits: [edit('lost-log/lost-log-guard.ts', 'this.lastLogTerm() > lostTerm', 'this.lastLogTerm() >= lostTerm')],
  },
  {
    name: 'renewed lease adopts its old time',
    why: 'The response of the former leader undoes a renewal by the new leader, so the lease ends early.',
    detectedAt: 29,
    edits: [
      edit(
        'lease/lease-expiry.ts',
        'if (lease.isExpiryEstimated) lease.expiryMs = Math.min',
        'lease.expiryMs = Math.min',
      ),
    ],
  },
  {
    name: 'times are adopted over a term in between',
    why: 'The times of an earlier leader lack the renewals of a later leader, so a lease ends early.',
    detectedAt: 171,
    edits: [
      edit('loop/replica.ts', 'offer?.term === this.term - 1', 'offer !== undefined'),
      edit(handover, ' || term !== this.primaryTerm', ''),
    ],
  },
  {
    name: 'transfer restarts the TTLs',
    why: 'A lease that nobody renews never ends while the leadership moves often.',
    detectedAt: 12,
    edits: [edit(handover, 'expiry.adoptExpiries(expiriesMs);', ';')],
  },
  {
    name: 'proposal is not bound to its term',
    why: 'A delayed copy of a proposal is applied after the copy that was proposed again.',
    detectedAt: 68,
    edits: [edit('loop/raft-node.ts', 'bindProposalsToTerm: true', 'bindProposalsToTerm: false')],
  },
  {
    name: 'proposal is repeated before an entry of a later term is applied',
    why: 'The new leader commits the first copy too.',
    detectedAt: 1,
    edits: [edit('loop/proposer.ts', 'term <= sent.term || !this.hasSent', 'term < sent.term || !this.hasSent')],
  },
  {
    name: 'proposal is repeated after a snapshot',
    why: 'The snapshot already has the effect of the proposal.',
    detectedAt: 46,
    edits: [edit('loop/proposer.ts', 'this.sent.dropBefore(endSequence);', '')],
  },
  {
    name: 'later proposals do not wait for the lost ones',
    why: 'The writes of a connection are applied in another order, or not at all.',
    detectedAt: 24,
    edits: [edit('loop/proposer.ts', 'term !== this.sent.term && this.hasSent', 'false')],
  },
  {
    name: 'proposal is repeated after a later one was applied',
    why: 'An earlier write of a connection overwrites a later one.',
    test: 'replica/src/loop/proposer.test.ts',
    edits: [
      edit(
        'loop/proposer.ts',
        'Math.max(this.appliedEndSequence, pendingCalls.oldestSequence)',
        'pendingCalls.oldestSequence',
      ),
    ],
  },
  {
    name: 'cancelled call is proposed',
    why: 'The write of a client that has given up overwrites a later write.',
    test: 'replica/src/loop/proposer.test.ts',
    edits: [edit('loop/proposer.ts', 'call?.isCancelled !== true', 'true')],
  },
  {
    name: 'election timer ignores slow disks',
    why: 'Each election ends before the votes are durable, so the cluster never gets a leader.',
    detectedAt: 18,
    edits: [
      edit('loop/election-timer.ts', 'this.elections++;', ';'),
      edit('loop/election-timer.ts', 'syncMs > this.options.heartbeatMs', 'false'),
    ],
  },
  {
    name: 'follower proposes before it has synced the term',
    why: 'A former leader whose log hangs lets writes time out that another member could have served.',
    detectedAt: 147,
    edits: [edit('loop/replica-loop.ts', '!this.isSyncingTerm()', 'true')],
  },
  {
    name: 'stalled member keeps its streams',
    why: 'A waiter never learns that it owns a lock, so the lock is blocked for everybody.',
    detectedAt: 17,
    edits: [edit('member/stall-monitor.ts', 'streams.memberStalled();', '')],
  },
  {
    name: 'health ignores a majority that stores nothing',
    why: 'A member is healthy although no write succeeds.',
    detectedAt: 199,
    edits: [edit('member/stall-monitor.ts', 'waitedMs >= hangMs', 'false')],
  },
  {
    name: 'leader keeps its role with a hanging database',
    why: 'Its leases stop expiring when its memory is full.',
    detectedAt: 56,
    edits: [edit('member/stall-monitor.ts', 'this.handOver();', ';')],
  },
].map((mutation) => ({ ...mutation, name: `slow members: ${mutation.name}`, seeds: 600, isSlow: true }));
