import { etcdserverpb, type Method, services, type v3electionpb } from '@quorate/api';
import { nextBelow, utf8ToBytes } from '@quorate/base';
import { chance, exponential, pick } from '@quorate/simulated-io';
import type { CallRecord, GuardedWrite } from '../history/history.ts';
import type { ClientDeps } from './client-deps.ts';
import { recordedCall } from './recorded-call.ts';

export interface LockClientDeps extends ClientDeps<GuardedWrite> {
  readonly recordCall: (call: CallRecord) => void;
  /** Tells whether the client also repeats calls, and makes calls for a candidacy that has ended. */
  readonly hasAllRequests: boolean;
}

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
export const electionName = utf8ToBytes('x/election');
const ownerKey = utf8ToBytes('x/owner');

const { KV, Lease, Lock, Election } = services;
const { Compare, CompareResult, CompareTarget, PutRequest, RangeRequest, RequestOp, TxnRequest } = etcdserverpb;

/**
 * Acquires a lock or campaigns in an election, with a lease that it never renews. While it holds the key it makes
 * guarded writes, as docs/locks.md describes.
 */
export class LockClient {
  private readonly deps: LockClientDeps;
  private readonly number: number;
  private writes = 0;

  constructor(deps: LockClientDeps, number: number) {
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
    const locked = await this.checkedCall(Lock.methods.Lock, { name: lockName, lease }, queueTimeoutMs);
    if (locked === undefined) return;
    if (this.triesUnusualCall()) await this.checkedCall(Lock.methods.Lock, { name: lockName, lease });
    const { key } = locked;
    const found = await this.call(KV.methods.Range, RangeRequest.create({ key }));
    const token = found?.kvs[0]?.createRevision;
    if (token === undefined) return;
    this.trace(`holds the lock with token ${token}`);
    await this.writeRepeatedly(() => this.writeGuarded({ key, token, lease }));
    // An abandoned lock stops the queue until its lease ends, which leaves little time for other calls.
    if (chance(this.deps.random, this.deps.hasAllRequests ? 0.8 : 0.5))
      await this.checkedCall(Lock.methods.Unlock, { key });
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
    const leader = await this.campaign(lease);
    if (leader === undefined) return;
    this.trace(`leads with token ${leader.rev}`);
    await this.writeRepeatedly(() => this.proclaim(leader));
    if (this.triesUnusualCall()) await this.useEndedCandidacy(leader);
    else if (chance(this.deps.random, 0.5)) await this.checkedCall(Election.methods.Resign, { leader });
  }

  /** The second candidacy has the same key. The calls for the first candidacy must not change that key. */
  private async useEndedCandidacy(ended: v3electionpb.LeaderKey): Promise<void> {
    const { Resign } = Election.methods;
    if ((await this.checkedCall(Resign, { leader: ended })) === undefined) return;
    const leader = await this.campaign(ended.lease);
    if (leader === undefined) return;
    await this.proclaim(ended);
    await this.checkedCall(Resign, { leader: ended });
    await this.proclaim(leader);
    await this.checkedCall(Resign, { leader });
  }

  private async campaign(lease: bigint): Promise<v3electionpb.LeaderKey | undefined> {
    const request = { name: electionName, lease, value: this.value(0) };
    return (await this.checkedCall(Election.methods.Campaign, request, queueTimeoutMs))?.leader;
  }

  private async proclaim(leader: v3electionpb.LeaderKey): Promise<void> {
    const proclaimed = await this.checkedCall(Election.methods.Proclaim, { leader, value: this.value(leader.rev) });
    if (proclaimed !== undefined) this.record('election', leader.rev, proclaimed.header?.revision);
  }

  private triesUnusualCall(): boolean {
    return this.deps.hasAllRequests && chance(this.deps.random, 0.5);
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

  private checkedCall<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    waitMs = timeoutMs,
  ): Promise<Response | undefined> {
    return recordedCall({ ...this.deps, record: this.deps.recordCall }, method, request, { timeoutMs: waitMs });
  }

  private async call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
  ): Promise<Response | undefined> {
    const { rpc, random, nodes } = this.deps;
    const outcome = await rpc.call(pick(random, nodes), method, request, { timeoutMs });
    return outcome.kind === 'ok' ? outcome.response : undefined;
  }

  private trace(text: string): void {
    this.deps.network.trace.add(this.deps.rpc.name, text);
  }
}
