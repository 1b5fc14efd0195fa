import type { Random } from '@quorate/base';
import type { Message } from '../grpc/services.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { RandomChoices } from '../support/random-choices.ts';
import { authenticate, call } from './mixed-auth-calls.ts';

/**
 * Makes random writes as a user whose permissions change. Members that evaluate one permission differently end up with
 * different keys.
 */

const STEPS = 400;
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];
const LEASES = ['21', '22'];
/** One permission per key, because the order of several permissions for one key depends on the Go version of etcd. */
const GRANTS = ['a-b', 'b-', 'c-e', 'd-d\x01', 'e-\0', 'f-'].map((text) => {
  const [key = '', end = ''] = text.split('-');
  return { key: Buffer.from(key), range_end: Buffer.from(end) };
});

class Writer extends RandomChoices {
  private readonly members: readonly ClusterMember[];
  private readonly tokens = new Map<string, string>();
  private step = 0;

  constructor(random: Random, members: readonly ClusterMember[]) {
    super(random);
    this.members = members;
  }

  /** Draws any interval, including inverted and empty ones. */
  private interval(): { key: Buffer; range_end: Buffer } {
    const key = this.pick(KEYS);
    const end = this.chance(50) ? '' : this.chance(80) ? this.pick(KEYS) : '\0';
    return { key: Buffer.from(key), range_end: Buffer.from(end) };
  }

  private put(): Message {
    const lease = this.chance(25) ? this.pick(LEASES) : '0';
    return { key: this.interval().key, value: Buffer.from(`v${this.step}`), lease, prev_kv: this.chance(25) };
  }

  private operation(depth: number): Message {
    const form = this.below(depth > 0 ? 5 : 4);
    if (form === 0) return { request_range: this.interval() };
    if (form === 1) return { request_delete_range: { ...this.interval(), prev_kv: this.chance(25) } };
    if (form === 4) return { request_txn: this.txn(depth - 1) };
    return { request_put: this.put() };
  }

  private txn(depth: number): Message {
    const compare = this.chance(40) ? [{ ...this.interval(), target: 0, version: 0, result: this.pick([0, 3]) }] : [];
    return { compare, success: [this.operation(depth)], failure: [this.operation(depth)] };
  }

  private write(): [string, Message] {
    const form = this.below(10);
    if (form === 0) return ['Lease.LeaseRevoke', { ID: this.pick(LEASES) }];
    if (form === 1) return ['Lease.LeaseGrant', { ID: this.pick(LEASES), TTL: 10_000 }];
    if (form < 4) return ['KV.Put', this.put()];
    if (form === 4) return ['KV.DeleteRange', this.interval()];
    return ['KV.Txn', this.txn(2)];
  }

  private administration(): [string, Message] {
    if (this.chance(40)) return ['Auth.RoleRevokePermission', { role: 'reader', ...this.pick(GRANTS) }];
    const perm = { permType: this.below(3), ...this.pick(GRANTS) };
    return ['Auth.RoleGrantPermission', { name: 'reader', perm }];
  }

  private async tokenFor(member: ClusterMember, name: string): Promise<string> {
    const key = `${member.name} ${name}`;
    const token = this.tokens.get(key) ?? (await authenticate(member, name));
    this.tokens.set(key, token);
    return token;
  }

  /** @returns the numbers of accepted and denied writes */
  async run(): Promise<{ passed: number; denied: number }> {
    const counts = { passed: 0, denied: 0 };
    for (this.step = 0; this.step < STEPS; this.step++) {
      const member = this.pick(this.members);
      if (this.chance(25)) {
        const [method, request] = this.administration();
        await call(member, method, request, await this.tokenFor(member, 'root'));
        continue;
      }
      const [method, request] = this.write();
      const result = await call(member, method, request, await this.tokenFor(member, 'alice'));
      if (result.ok) counts.passed++;
      else if (result.details === 'etcdserver: permission denied') counts.denied++;
    }
    return counts;
  }
}

/** @returns a problem when too few writes were accepted or denied */
export async function writeRandomly(random: Random, members: readonly ClusterMember[]): Promise<string[]> {
  const { passed, denied } = await new Writer(random, members).run();
  return passed > STEPS / 20 && denied > STEPS / 20 ? [] : [`${passed} writes passed, ${denied} were denied`];
}
