// Bugs in the expiry and renewal of leases.

import type { Mutation } from './edit.ts';
import { edit } from './edit.ts';

export const leases: Mutation[] = [
  {
    name: 'lease is renewed after its revocation',
    why: 'The client believes that it still has a lease that no longer exists.',
    seeds: 20,
    detectedAt: 3,
    edits: [edit('lease/lessor.ts', 'this.leases.delete(id);', '')],
  },
  {
    name: 'expired lease is renewed',
    why: 'The log already contains the revocation of the lease. So the client loses a lease that it has just renewed.',
    seeds: 450,
    detectedAt: 245,
    edits: [
      edit(
        'lease/lease-expiry.ts',
        'if (this.isExpired(lease, now)) {\n      return new Promise',
        'if (false) {\nreturn new Promise',
      ),
    ],
  },
  {
    name: 'old leader forwards revocations',
    why: 'While its disk stalls, the old leader considers leases expired. It then revokes them, although the new leader has renewed them.',
    seeds: 1,
    test: 'server/src/member/leadership.test.ts',
    edits: [
      edit(
        'member/leadership.ts',
        'deps.proposals.proposeAsLeader(\n      RequestField.leaseRevoke',
        'deps.proposals.propose(RequestField.leaseRevoke',
      ),
    ],
  },
  {
    name: 'old leader revokes leases after its demotion',
    why: 'The old leader still uses the expiry times from its term. Its revocations are forwarded to the new leader.',
    seeds: 100,
    detectedAt: 33,
    edits: [edit('member/leadership.ts', 'if (!role.isLeader) this.deps.expiry.demote();', '')],
  },
  {
    name: 'new leader keeps the expiry times of the grants',
    why: 'The log contains no renewals, so a new leader must extend all leases. With the bug, leases expire although clients renew them.',
    seeds: 20,
    detectedAt: 12,
    edits: [
      edit(
        'lease/lease-expiry.ts',
        'granted(lease: Lease): void {\n    if (!this.isPromoted) return;\n    const now',
        'granted(lease) {\nconst now',
      ),
      edit(
        'lease/lease-expiry.ts',
        'lease.expiryMs = now + lease.ttlSeconds * 1000;\n    this.expiries',
        'lease.expiryMs = now + lease.ttlSeconds * 1000;\nif (!this.isPromoted)\nreturn;\nthis.expiries',
      ),
      edit(
        'lease/lease-expiry.ts',
        'of spreadExpiries(this.lessor.all(), now + extendMs)) {',
        'of this.lessor.all()) {',
      ),
    ],
  },
  {
    name: 'leader renews without a quorum check',
    why: 'The other members may have a new leader that has already let the lease expire.',
    seeds: 1,
    test: 'server/src/services/leader-leases.test.ts',
    edits: [edit('services/leader-leases.ts', 'replica.confirmation.confirmedMs >= sinceMs', 'true')],
  },
  {
    name: 'follower renews leases itself',
    why: 'The leader does not learn of the renewal, so the lease expires too early.',
    seeds: 50,
    detectedAt: 5,
    edits: [
      edit(
        'lease/lease-expiry.ts',
        'renew(id: bigint): number | Promise<number> {\n    if (!this.isPromoted) return renewError.notPrimary;',
        'renew(id) {',
      ),
      edit('services/leader-leases.ts', 'if (!expiry.isPrimary) return notPrimary;', 'return this.renewLocally(id);'),
      edit(
        'lease/lease-expiry.ts',
        'if (this.isExpired(lease, now)) {\n      return new Promise',
        'if (this.isPromoted && this.isExpired(lease, now)) {\nreturn new Promise',
      ),
    ],
  },
  {
    name: 'leases are restored after the keys',
    why: 'The member cannot attach the keys to their leases. So the keys remain on this member when the lease expires.',
    seeds: 20,
    detectedAt: 2,
    edits: [edit('mvcc/store.ts', 'if (lease === 0n || this.leases?.has(lease) !== true)', 'if (true)')],
  },
  {
    name: 'renewal keeps the old checkpoint',
    why: 'The next leader uses the remaining TTL from before the renewal, and the lease expires too early.',
    seeds: 60,
    detectedAt: 28,
    edits: [
      edit(
        'lease/lease-expiry.ts',
        'if ((lease.remainingTtlSeconds > 0 || lease.pendingCheckpointSeconds > 0) && this.deps.checkpoint',
        'if (false && this.deps.checkpoint',
      ),
    ],
  },
  {
    name: 'checkpoints are not stored',
    why: 'After each power loss all leases have their full TTL again.',
    seeds: 150,
    detectedAt: 102,
    edits: [edit('lease/lessor.ts', 'if (this.options.persistsCheckpoints?.() ?? true)', 'if (false)')],
  },
  {
    name: 'new leader ignores checkpoints',
    why: 'A lease never expires if the time between leader changes is shorter than its TTL.',
    seeds: 60,
    detectedAt: 12,
    edits: [
      edit(
        'lease/spread-expiries.ts',
        'lease.remainingTtlSeconds > 0 ? lease.remainingTtlSeconds : lease.ttlSeconds',
        'lease.ttlSeconds',
      ),
    ],
  },
];
