// Bugs in the expiry and renewal of leases.
import { edit } from './edit.mjs';

/** @type {import('./edit.mjs').Mutation[]} */
export const leases = [
  {
    name: 'lease is renewed after its revocation',
    why: 'The client believes that it still has a lease that no longer exists.',
    seeds: 20,
    detectedAt: 3,
    edits: [edit('lease/lessor.js', 'this.leases.delete(id);', '')],
  },
  {
    name: 'expired lease is renewed',
    why: 'The log already contains the revocation of the lease. So the client loses a lease that it has just renewed.',
    seeds: 450,
    detectedAt: 59,
    edits: [
      edit(
        'lease/lease-expiry.js',
        'if (this.isExpired(lease, now)) {\n            return new Promise',
        'if (false) {\n            return new Promise',
      ),
    ],
  },
  {
    name: 'old leader forwards revocations',
    why: 'While its disk stalls, the old leader considers leases expired. It then revokes them, although the new leader has renewed them.',
    seeds: 1,
    test: 'server/dist/member/leadership.test.js',
    edits: [
      edit(
        'member/leadership.js',
        'deps.proposals.proposeAsLeader(RequestField.leaseRevoke',
        'deps.proposals.propose(RequestField.leaseRevoke',
      ),
    ],
  },
  {
    name: 'old leader revokes leases after its demotion',
    why: 'The old leader still uses the expiry times from its term. Its revocations are forwarded to the new leader.',
    seeds: 20,
    detectedAt: 5,
    edits: [edit('member/leadership.js', 'if (!role.isLeader)\n            this.deps.expiry.demote();', '')],
  },
  {
    name: 'new leader keeps the expiry times of the grants',
    why: 'The log contains no renewals, so a new leader must extend all leases. With the bug, leases expire although clients renew them.',
    seeds: 20,
    detectedAt: 12,
    edits: [
      edit(
        'lease/lease-expiry.js',
        'granted(lease) {\n        if (!this.isPromoted)\n            return;\n        const now',
        'granted(lease) {\n        const now',
      ),
      edit(
        'lease/lease-expiry.js',
        'lease.expiryMs = now + lease.ttlSeconds * 1000;\n        this.expiries',
        'lease.expiryMs = now + lease.ttlSeconds * 1000;\n        if (!this.isPromoted)\n            return;\n        this.expiries',
      ),
      edit(
        'lease/lease-expiry.js',
        'of spreadExpiries(this.lessor.all(), now + extendMs)) {',
        'of this.lessor.all()) {',
      ),
    ],
  },
  {
    name: 'leader renews without a quorum check',
    why: 'The other members may have a new leader that has already let the lease expire.',
    seeds: 1,
    test: 'server/dist/services/leader-leases.test.js',
    edits: [edit('services/leader-leases.js', 'replica.confirmation.confirmedMs >= sinceMs', 'true')],
  },
  {
    name: 'follower renews leases itself',
    why: 'The leader does not learn of the renewal, so the lease expires too early.',
    seeds: 50,
    detectedAt: 5,
    edits: [
      edit(
        'lease/lease-expiry.js',
        'renew(id) {\n        if (!this.isPromoted)\n            return renewError.notPrimary;',
        'renew(id) {',
      ),
      edit(
        'services/leader-leases.js',
        'if (!expiry.isPrimary)\n            return notPrimary;',
        'return this.renewLocally(id);',
      ),
      edit(
        'lease/lease-expiry.js',
        'if (this.isExpired(lease, now)) {\n            return new Promise',
        'if (this.isPromoted && this.isExpired(lease, now)) {\n            return new Promise',
      ),
    ],
  },
  {
    name: 'leases are restored after the keys',
    why: 'The member cannot attach the keys to their leases. So the keys remain on this member when the lease expires.',
    seeds: 20,
    detectedAt: 2,
    edits: [edit('mvcc/store.js', 'if (lease === 0n || this.leases?.has(lease) !== true)', 'if (true)')],
  },
  {
    name: 'renewal keeps the old checkpoint',
    why: 'The next leader uses the remaining TTL from before the renewal, and the lease expires too early.',
    seeds: 60,
    detectedAt: 28,
    edits: [
      edit(
        'lease/lease-expiry.js',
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
    edits: [edit('lease/lessor.js', 'if (this.options.persistsCheckpoints?.() ?? true)', 'if (false)')],
  },
  {
    name: 'new leader ignores checkpoints',
    why: 'A lease never expires if the time between leader changes is shorter than its TTL.',
    seeds: 60,
    detectedAt: 12,
    edits: [
      edit(
        'lease/spread-expiries.js',
        'lease.remainingTtlSeconds > 0 ? lease.remainingTtlSeconds : lease.ttlSeconds',
        'lease.ttlSeconds',
      ),
    ],
  },
];
