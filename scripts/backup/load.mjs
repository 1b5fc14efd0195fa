// Writes random changes. The seed decides the requests; their order in the cluster also depends on timing.
import { setTimeout } from 'node:timers/promises';
import { etcdserverpb, services } from '@quorate/api';
import { nextBelow, nextUint64 } from '@quorate/base';
import { EtcdError, UnavailableError, UnknownOutcomeError } from '@quorate/client';

/** @typedef {import('@quorate/client').Client} Client */
/** @typedef {{ id: bigint, ttl: number, end: 'expires' | 'is revoked' | 'never' }} GrantedLease */

const { DeleteRangeRequest, PutRequest, RequestOp } = etcdserverpb;
const { Txn } = services.KV.methods;
const { LeaseGrant, LeaseLeases, LeaseRevoke } = services.Lease.methods;
const writerCount = 3;
const pauseMsMax = 30;
const keyCount = 400;
const recentLeaseCount = 8;

const isLeaseMissing = (/** @type {unknown} */ error) =>
  error instanceof EtcdError && error.symbol === 'ErrGRPCLeaseNotFound';

export class Load {
  /** All leases that the load has asked for, in any cluster. @type {Map<bigint, GrantedLease>} */
  leases = new Map();
  /** @type {GrantedLease[]} */
  recentLeases = [];
  /** @type {Promise<void>[]} */
  writers = [];
  isRunning = false;

  /** @param {import('@quorate/base').Random} random */
  constructor(random) {
    this.random = random;
  }

  /** @param {Client} client */
  start(client) {
    this.isRunning = true;
    this.writers = Array.from({ length: writerCount }, () => this.write(client));
  }

  /**
   * Ends the writers and the leases that would expire, so that the revision no longer changes.
   * @param {Client} client
   */
  async stop(client) {
    this.isRunning = false;
    await Promise.all(this.writers);
    for (const { id } of (await client.call(LeaseLeases, LeaseLeases.request.create())).leases)
      if (this.leases.get(id)?.end === 'expires') await this.revoke(client, id);
  }

  /** @param {Client} client */
  async write(client) {
    while (this.isRunning) {
      try {
        await this.sendRequest(client);
      } catch (error) {
        const isServerDown = error instanceof UnavailableError || error instanceof UnknownOutcomeError;
        if (!isServerDown && !isLeaseMissing(error)) throw error;
      }
      await setTimeout(this.below(pauseMsMax));
    }
  }

  /** @param {Client} client */
  sendRequest(client) {
    const commit = (/** @type {etcdserverpb.RequestOp[]} */ success) =>
      client.call(Txn, Txn.request.create({ success }));
    const choice = this.below(100);
    const first = this.below(keyCount);
    if (choice < 4) return this.grant(client);
    if (choice < 6) {
      const lease = this.recentLeases.find(({ end }) => end === 'is revoked');
      return lease && this.revoke(client, lease.id);
    }
    if (choice < 8) return commit([deleteOf(first, first + 1 + this.below(30))]);
    if (choice < 18) return commit([deleteOf(first, first + 1)]);
    if (choice < 70) return commit([this.putOf(first, this.below(150) === 0 ? 1_000_000 : 300)]);
    // A transaction must not change a key twice. The descending order differs from the order of the keys.
    const indexes = Array.from({ length: 2 + this.below(8) }, (_, i) => first + 30 - 3 * i);
    return commit(indexes.map((index) => (this.below(4) === 0 ? deleteOf(index, index + 3) : this.putOf(index, 300))));
  }

  /** @param {number} index @param {number} bytesMax */
  putOf(index, bytesMax) {
    const length = this.below(20) === 0 ? 0 : this.below(bytesMax);
    const words = Uint32Array.from({ length: Math.ceil(length / 4) }, () => this.random.nextUint32());
    const lease = this.recentLeases[this.below(4 * recentLeaseCount)]?.id ?? 0n;
    const value = new Uint8Array(words.buffer, 0, length);
    return RequestOp.create({ requestPut: PutRequest.create({ key: keyOf(index), value, lease }) });
  }

  /** @param {Client} client */
  async grant(client) {
    const end = /** @type {const} */ (['expires', 'is revoked', 'never'])[this.below(3)];
    const ttl = end === 'expires' ? 2 + this.below(3) : 10_000 + this.below(10_000);
    const lease = { id: nextUint64(this.random) >> 1n, ttl, end };
    this.leases.set(lease.id, lease);
    await client.call(LeaseGrant, LeaseGrant.request.create({ id: lease.id, ttl }));
    this.recentLeases = [...this.recentLeases, lease].slice(-recentLeaseCount);
  }

  /** @param {Client} client @param {bigint} id */
  async revoke(client, id) {
    this.recentLeases = this.recentLeases.filter((lease) => lease.id !== id);
    await client.call(LeaseRevoke, LeaseRevoke.request.create({ id })).catch((error) => {
      if (!isLeaseMissing(error)) throw error;
    });
  }

  /** @param {number} bound */
  below(bound) {
    return nextBelow(this.random, bound);
  }
}

/** The keys ascend with the index. Some begin with a zero byte, and some are not UTF-8. @param {number} index */
function keyOf(index) {
  const prefix = ['\x00', 'app/', 'registry/pods/', '\xff\xfe'][Math.min(3, Math.floor((4 * index) / keyCount))];
  return Buffer.from(`${prefix}${String(index).padStart(4, '0')}${index % 5 === 0 ? '\x00\n\x80' : ''}`, 'latin1');
}

/** @param {number} from @param {number} to */
function deleteOf(from, to) {
  return RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key: keyOf(from), rangeEnd: keyOf(to) }) });
}
