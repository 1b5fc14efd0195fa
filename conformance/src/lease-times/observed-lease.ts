import { sleep } from '@quorate/harness';
import type { Message } from '../grpc/services.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { waitFor } from '../support/wait-for.ts';

/** A response in which a member has told a client that a lease lasts. The times come from `performance.now()`. */
export interface LeasePromise {
  readonly member: ClusterMember;
  readonly method: 'LeaseGrant' | 'LeaseKeepAlive' | 'LeaseTimeToLive';
  /** The member counts from a later time, so a slow response never makes a promise longer. */
  readonly sentMs: number;
  readonly ttlSeconds: number;
}

export const promisedEndMs = ({ sentMs, ttlSeconds }: LeasePromise): number => sentMs + 1000 * ttlSeconds;

const GRANT_TIMEOUT_MS = 10_000;
const CALL_TIMEOUT_MS = 500;
/** A follower of etcd dials an unreachable leader in a busy loop until the call ends, so a client pauses after that. */
const PAUSE_AFTER_TIMEOUT_MS = 1000;
const END_TIMEOUT_MS = 90_000;

/** A lease with one key. It records what the members promise about the lease. */
export class ObservedLease {
  /** The promises in the order of the responses. */
  readonly promises: LeasePromise[] = [];
  private readonly id: string;
  private readonly key: Buffer;
  private putRevision = 0;

  constructor(id: number) {
    this.id = String(id);
    this.key = Buffer.from(`lease/${id}`);
  }

  /** Returns the promise that lasts longest. */
  get longestPromise(): LeasePromise {
    return this.promises.reduce((longest, next) => (promisedEndMs(next) > promisedEndMs(longest) ? next : longest));
  }

  async grant(member: ClusterMember, ttlSeconds: number): Promise<void> {
    const call = async (method: string, request: Message): Promise<Message> => {
      const result = await member.call(method, request, GRANT_TIMEOUT_MS);
      if (!result.ok) throw new Error(`${method} at ${member.name}: ${result.details}`);
      return result.message;
    };
    const sentMs = performance.now();
    this.record(member, 'LeaseGrant', sentMs, await call('Lease.LeaseGrant', { ID: this.id, TTL: ttlSeconds }));
    const { header } = await call('KV.Put', { key: this.key, lease: this.id });
    this.putRevision = Number((header as Message).revision);
  }

  async renew(member: ClusterMember): Promise<void> {
    const sentMs = performance.now();
    const call = member.connection.duplex('Lease.LeaseKeepAlive');
    call.send({ ID: this.id });
    await call.until(() => call.received.length > 0, CALL_TIMEOUT_MS);
    call.cancel();
    for (const response of call.received) this.record(member, 'LeaseKeepAlive', sentMs, response);
  }

  async askTimeToLive(member: ClusterMember): Promise<void> {
    const sentMs = performance.now();
    const result = await member.call('Lease.LeaseTimeToLive', { ID: this.id }, CALL_TIMEOUT_MS);
    if (result.ok) this.record(member, 'LeaseTimeToLive', sentMs, result.message);
    else if (result.code === 'DEADLINE_EXCEEDED') await sleep(PAUSE_AFTER_TIMEOUT_MS);
  }

  private record(member: ClusterMember, method: LeasePromise['method'], sentMs: number, response: Message): void {
    const ttlSeconds = Number(response.TTL);
    if (ttlSeconds > 0) this.promises.push({ member, method, sentMs, ttlSeconds });
  }

  /** Returns the time at which a watch at the member reports the deletion of the key. The member may restart. */
  waitForEnd(member: ClusterMember): Promise<number> {
    const isDeletion = ({ events }: Message): boolean => (events as Message[]).length > 0;
    return waitFor(`the end of lease ${this.id} at ${member.name}`, END_TIMEOUT_MS, async () => {
      const call = member.connection.duplex('Watch.Watch');
      call.send({ create_request: { key: this.key, start_revision: this.putRevision + 1 } });
      const hasEnded = await call.until(() => call.received.some(isDeletion), END_TIMEOUT_MS);
      call.cancel();
      return hasEnded ? performance.now() : undefined;
    });
  }
}
