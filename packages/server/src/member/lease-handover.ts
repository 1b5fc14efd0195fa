import { type Clock, CodedError, delay, type Logger, messageOf, withTimeout } from '@quorate/base';
import type { PeerClient } from '@quorate/rafthttp';
import type { AppliedEntries, RaftStatus } from '@quorate/replica/core';
import type { Cluster, LeaseExpiry, Lessor } from '@quorate/state-machine';
import type { MemberPart } from '../contracts/member-part.ts';

export interface LeaseHandoverDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly peerClient: Pick<PeerClient, 'leaseTimes'>;
  readonly memberId: bigint;
  readonly cluster: Pick<Cluster, 'member'>;
  readonly lessor: Lessor;
  readonly expiry: LeaseExpiry;
  readonly replica: { readonly predecessor: bigint | undefined };
}

/** Asks the member `leader` for the leases of its term, from the position `offset` on. */
interface TimesRequest {
  readonly leader: string;
  readonly term: number;
  readonly offset: number;
}

type TimesResponse =
  | { readonly kind: 'times'; readonly times: readonly [id: string, remainingMs: number][]; readonly next?: number }
  /** After `later` the new leader repeats the request. `unknown` is final. */
  | { readonly kind: 'later' | 'unknown' };

const leasesPerResponseMax = 5_000;
/** The new leader asks for this number of election timeouts. A former leader with a slow disk needs several syncs. */
const askingElections = 3;
const pauseMs = 10;
/**
 * A request for the TTL of a lease waits this long for the remaining times. Afterwards the lease keeps its full TTL.
 */
const adoptionWaitMs = 100;

/**
 * Passes the remaining times of the leases from a leader to the member that it has asked to take over. Otherwise each
 * transfer would give all leases their full TTL again. docs/decisions/0029 explains why no lease ends early.
 */
export class LeaseHandover implements MemberPart {
  private readonly deps: LeaseHandoverDeps;
  private readonly electionMs: number;
  /** The last term in which this process was the primary. */
  private primaryTerm = 0;
  private appliedTerm = 0;
  /** The term in which this member still asks its own predecessor. */
  private askingTerm = 0;
  private asking: Promise<void> = Promise.resolve();
  /** The leases in a fixed order, while the new leader asks for them. */
  private leaseIds: readonly bigint[] = [];

  constructor(deps: LeaseHandoverDeps, electionMs: number) {
    this.deps = deps;
    this.electionMs = electionMs;
  }

  entriesApplied({ appliedTerm }: AppliedEntries, { term }: RaftStatus): void {
    const { expiry, lessor, replica, logger } = this.deps;
    this.appliedTerm = appliedTerm;
    if (!expiry.isPrimary || term === this.primaryTerm) return;
    this.primaryTerm = term;
    const { predecessor } = replica;
    if (predecessor === undefined || lessor.size === 0) return;
    this.askingTerm = term;
    this.asking = this.takeOver(predecessor, term)
      .catch((error) =>
        logger.info('the leases start with their full TTL again', {
          'old-leader-member-id': predecessor,
          reason: messageOf(error),
        }),
      )
      .then(() => {
        if (this.askingTerm === term) this.askingTerm = 0;
      });
  }

  /** Resolves when this leader has the times of its predecessor, or after a short wait. */
  whenAdopted(): Promise<void> | undefined {
    return this.askingTerm === 0 ? undefined : withTimeout(this.deps.clock, adoptionWaitMs, this.asking, () => {});
  }

  private async takeOver(leader: bigint, term: number): Promise<void> {
    const { clock, expiry } = this.deps;
    // A member that has passed the role on meanwhile still needs the times for its successor.
    const isNeeded = () => this.primaryTerm === term;
    const expiriesMs = new Map<bigint, number>();
    const endMs = clock.nowMs() + askingElections * this.electionMs;
    for (let offset: number | undefined = 0; offset !== undefined && isNeeded();) {
      const response = await this.ask(leader, term - 1, offset);
      if (response.kind === 'times') {
        // The time counts from now, which is after the former leader has stopped counting.
        const nowMs = clock.nowMs();
        for (const [id, remainingMs] of response.times) {
          if (!(Number.isFinite(remainingMs) && remainingMs >= 0)) throw new Error('the response has an invalid time');
          expiriesMs.set(BigInt(id), nowMs + remainingMs);
        }
        offset = response.next;
      } else if (response.kind === 'later' && clock.nowMs() < endMs) await delay(clock, pauseMs);
      else throw new Error('the former leader does not tell the remaining times');
    }
    if (isNeeded()) expiry.adoptExpiries(expiriesMs);
  }

  private async ask(leader: bigint, term: number, offset: number): Promise<TimesResponse> {
    const { cluster, peerClient } = this.deps;
    const request = JSON.stringify({ leader: leader.toString(16), term, offset } satisfies TimesRequest);
    for (const url of cluster.member(leader)?.peerUrls ?? []) {
      const text = await peerClient.leaseTimes?.(url, request, this.electionMs).catch(() => undefined);
      if (text !== undefined) return JSON.parse(text);
    }
    return { kind: 'unknown' };
  }

  /** Handles the request of the new leader. @throws CodedError peer/bad-message */
  handle(text: string): string {
    return JSON.stringify(this.respond(parseRequest(text)));
  }

  private respond({ leader, term, offset }: TimesRequest): TimesResponse {
    const { memberId, expiry, lessor } = this.deps;
    if (leader !== memberId.toString(16) || term !== this.primaryTerm) return { kind: 'unknown' };
    // An entry that is not applied yet may give the id of an old lease to a new lease.
    if (expiry.isPrimary || this.appliedTerm <= term || this.askingTerm === term) return { kind: 'later' };
    if (offset === 0) this.leaseIds = Array.from(lessor.all(), ({ id }) => id);
    const next = offset + leasesPerResponseMax;
    const times = this.leaseIds.slice(offset, next).flatMap((id): [string, number][] => {
      const lease = lessor.get(id);
      const remainingMs = lease && expiry.remainingMsAtDemotion(lease);
      return remainingMs === undefined ? [] : [[String(id), remainingMs]];
    });
    if (next < this.leaseIds.length) return { kind: 'times', times, next };
    this.leaseIds = [];
    return { kind: 'times', times };
  }
}

function parseRequest(text: string): TimesRequest {
  try {
    const { leader, term, offset } = JSON.parse(text);
    if (Number.isSafeInteger(offset) && offset >= 0 && term > 0) return { leader, term, offset };
  } catch {
    // The error below covers this case too.
  }
  throw new CodedError('peer/bad-message', 'the request for the times of the leases is invalid');
}
