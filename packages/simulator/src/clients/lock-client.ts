import { etcdserverpb, type Method, services } from '@quorate/api';
import { nextBelow, utf8ToBytes } from '@quorate/base';
import { chance, exponential, pick } from '@quorate/simulated-io';
import type { GuardedWrite } from '../history/history.ts';
import type { ClientDeps } from './client-deps.ts';

/** A lock or leadership that the client holds, as far as it knows. */
interface HeldKey {
  readonly key: Uint8Array;
  readonly token: number;
  readonly lease: bigint;
}

const timeoutMs = 3_000;
/** The client stops waiting in the queue of a lock or election after this time. */
const queueTimeoutMs = 6_000;
const pauseMs = 200;

const lockName = utf8ToBytes('x/lock');
const electionName = utf8ToBytes('x/election');
const ownerKey = utf8ToBytes('x/owner');

const { KV, Lease, Lock, Election } = services;
const { Compare, CompareResult, CompareTarget, PutRequest, RangeRequest, RequestOp, TxnRequest } = etcdserverpb;

/**
 * Acquires a lock or campaigns in an election, with a lease that it never renews. While it holds the key it makes
 * guarded writes, as docs/locks.md describes.
 */
export class LockClient {
  private readonly deps: ClientDeps<GuardedWrite>;
  private readonly number: number;
  private writes = 0;

  constructor(deps: ClientDeps<GuardedWrite>, number: number) {
    this.deps = deps;
    this.number = number;
  }

  async run(isOver: () => boolean): Promise<void> {
    const { random, network } = this.deps;
    while (!isOver()) {
      await network.scheduler.delay(exponential(random, pauseMs));
      const lease = await this.grant();
      if (lease === undefined) continue;
      if (chance(random, 0.5)) await this.useLock(lease);
      else await this.useElection(lease);
      if (chance(random, 0.5)) await this.call(Lease.methods.LeaseRevoke, { id: lease });
    }
  }

  private async grant(): Promise<bigint | undefined> {
    const ttl = 1 + nextBelow(this.deps.random, 3);
    const granted = await this.call(Lease.methods.LeaseGrant, etcdserverpb.LeaseGrantRequest.create({ ttl }));
    return granted?.id;
  }

  private async useLock(lease: bigint): Promise<void> {
    const locked = await this.call(Lock.methods.Lock, { name: lockName, lease }, queueTimeoutMs);
    if (locked === undefined) return;
    const { key } = locked;
    const found = await this.call(KV.methods.Range, RangeRequest.create({ key }));
    const token = found?.kvs[0]?.createRevision;
    if (token === undefined) return;
    this.trace(`holds the lock with token ${token}`);
    await this.writeRepeatedly(() => this.writeGuarded({ key, token, lease }));
    if (chance(this.deps.random, 0.5)) await this.call(Lock.methods.Unlock, { key });
  }

  private async writeGuarded({ key, token }: HeldKey): Promise<void> {
    const isHeld = Compare.create({
      result: CompareResult.EQUAL,
      target: CompareTarget.CREATE,
      key,
      createRevision: token,
    });
    const put = PutRequest.create({ key: ownerKey, value: this.value(token) });
    const request = TxnRequest.create({ compare: [isHeld], success: [RequestOp.create({ requestPut: put })] });
    const written = await this.call(KV.methods.Txn, request);
    if (written?.succeeded) this.record('lock', token, written.header?.revision);
  }

  private async useElection(lease: bigint): Promise<void> {
    const { random } = this.deps;
    const request = { name: electionName, lease, value: this.value(0) };
    const leader = (await this.call(Election.methods.Campaign, request, queueTimeoutMs))?.leader;
    if (leader === undefined) return;
    this.trace(`leads with token ${leader.rev}`);
    await this.writeRepeatedly(async () => {
      const proclaimed = await this.call(Election.methods.Proclaim, { leader, value: this.value(leader.rev) });
      if (proclaimed !== undefined) this.record('election', leader.rev, proclaimed.header?.revision);
    });
    if (chance(random, 0.5)) await this.call(Election.methods.Resign, { leader });
  }

  /** Makes some writes with pauses. This may take longer than the TTL of the lease. */
  private async writeRepeatedly(write: () => Promise<void>): Promise<void> {
    const { random, network } = this.deps;
    for (let left = nextBelow(random, 6); left > 0; left--) {
      await network.scheduler.delay(exponential(random, 2 * pauseMs));
      await write();
    }
  }

  private record(what: GuardedWrite['what'], token: number, revision = 0): void {
    this.trace(`wrote with ${what} token ${token} at ${revision}`);
    this.deps.record({ what, client: this.number, token, revision });
  }

  private value(token: number): Uint8Array {
    return utf8ToBytes(`x${this.number}-${this.writes++} ${token}`);
  }

  private async call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    waitMs = timeoutMs,
  ): Promise<Response | undefined> {
    const { rpc, random, nodes } = this.deps;
    const outcome = await rpc.call(pick(random, nodes), method, request, { timeoutMs: waitMs });
    return outcome.kind === 'ok' ? outcome.response : undefined;
  }

  private trace(text: string): void {
    this.deps.network.trace.add(this.deps.rpc.name, text);
  }
}
