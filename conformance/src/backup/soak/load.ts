import assert from 'node:assert/strict';
import { nextBelow, nextUint64, type Random } from '@quorate/base';
import { sleep } from '@quorate/harness';
import { type Machine, TIMEOUT_MS } from '../../autopilot/machine.ts';
import { isExplained } from '../../cluster/write-recorder.ts';
import type { Message } from '../../grpc/services.ts';
import { request } from '../requests.ts';

const ends = ['expires', 'is revoked', 'never'] as const;
type Lease = Readonly<{ ID: string; TTL: number; end: (typeof ends)[number] | undefined }>;

const keyCount = 400;
const recentLeaseCount = 8;

/** The keys ascend with the index. Some keys begin with a zero byte, and some are not UTF-8. */
function keyOf(index: number): Buffer {
  const prefix = ['\x00', 'app/', 'registry/pods/', '\xff\xfe'][Math.min(3, Math.floor((4 * index) / keyCount))];
  return Buffer.from(`${prefix}${String(index).padStart(4, '0')}${index % 5 === 0 ? '\x00\n\x80' : ''}`, 'latin1');
}

const deleteOf = (from: number, to: number) => ({ request_delete_range: { key: keyOf(from), range_end: keyOf(to) } });

/** Writes random changes. The seed decides the requests; their order in the cluster also depends on timing. */
export class Load {
  /** All leases that the load has requested, in any cluster. */
  readonly leases = new Map<string, Lease>();
  private isRunning = false;
  private recentLeases: Lease[] = [];
  private writers: Promise<unknown> | undefined;
  private readonly machine: Machine;
  private readonly random: Random;
  private readonly below = (bound: number) => nextBelow(this.random, bound);

  constructor(machine: Machine, random: Random) {
    this.machine = machine;
    this.random = random;
  }

  run(): Promise<unknown> {
    this.isRunning = true;
    const write = async () => {
      for (; this.isRunning; await sleep(this.below(30))) await this.sendRandom();
    };
    this.writers = Promise.all([write(), write(), write()]);
    return this.writers;
  }

  close(): void {
    this.isRunning = false;
  }

  /** Ends the writers and the leases that would expire, so that the revision no longer changes. */
  async stop(): Promise<void> {
    this.close();
    await this.writers;
    for (const { ID } of (await request(this.machine, 'Lease.LeaseLeases')).leases as Lease[])
      if (this.leases.get(ID)?.end === 'expires') await this.revoke(ID);
  }

  private async send(method: string, message: Message): Promise<boolean> {
    const result = await this.machine.call(method, message, TIMEOUT_MS);
    if (result.ok || isExplained(result) || result.details.includes('lease not found')) return result.ok;
    assert.fail(`${method}: ${result.code} ${result.details}`);
  }

  private sendRandom(): Promise<unknown> | undefined {
    const commit = (...success: Message[]) => this.send('KV.Txn', { success });
    const [choice, first] = [this.below(100), this.below(keyCount)];
    const revocable = this.recentLeases.find(({ end }) => end === 'is revoked');
    if (choice < 4) return this.grant();
    if (choice < 6) return revocable && this.revoke(revocable.ID);
    if (choice < 8) return commit(deleteOf(first, first + 1 + this.below(30)));
    if (choice < 18) return commit(deleteOf(first, first + 1));
    if (choice < 70) return commit(this.putOf(first, this.below(150) === 0 ? 1_000_000 : 300));
    // A transaction must not change a key twice. The descending order differs from the order of the keys.
    const indexes = Array.from({ length: 2 + this.below(8) }, (_, i) => first + 30 - 3 * i);
    return commit(...indexes.map((i) => (this.below(4) === 0 ? deleteOf(i, i + 3) : this.putOf(i, 300))));
  }

  private putOf(index: number, bytesMax: number): Message {
    const length = this.below(20) === 0 ? 0 : this.below(bytesMax);
    const words = Uint32Array.from({ length: Math.ceil(length / 4) }, () => this.random.nextUint32());
    const lease = this.recentLeases[this.below(4 * recentLeaseCount)]?.ID ?? '0';
    return { request_put: { key: keyOf(index), value: Buffer.from(words.buffer, 0, length), lease } };
  }

  private async grant(): Promise<void> {
    const end = ends[this.below(ends.length)];
    const TTL = end === 'expires' ? 2 + this.below(3) : 10_000 + this.below(10_000);
    const lease = { ID: String(nextUint64(this.random) >> 1n), TTL, end };
    this.leases.set(lease.ID, lease);
    if (await this.send('Lease.LeaseGrant', lease))
      this.recentLeases = [...this.recentLeases, lease].slice(-recentLeaseCount);
  }

  private revoke(ID: string): Promise<boolean> {
    this.recentLeases = this.recentLeases.filter((lease) => lease.ID !== ID);
    return this.send('Lease.LeaseRevoke', { ID });
  }
}
