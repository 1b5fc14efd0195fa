import { type DifferenceId, type ErrorSymbol, etcdserverpb } from '@quorate/api';
import { copyBytes } from '@quorate/base';
import { anonymous, type Identity, type Quota } from '@quorate/state-machine';
import type { Call } from '@quorate/transport';
import type { Access, PermissionCheck } from '../auth/access.ts';
import { connectionOf } from '../calls/call-address.ts';
import { failCall } from '../calls/responses.ts';
import type { WriteLimits } from '../limits/write-limits.ts';
import type { NoSpaceAlarm } from '../maintenance/no-space-alarm.ts';
import { type ProposalOutcome, type Proposals, RequestField } from '../replica/proposals.ts';
import type { CapacityCheck } from './capacity-check.ts';
import type { CompatibilityCheck } from './compatibility-check.ts';
import { checkCost, type WriteCostDeps } from './write-cost.ts';

const { TxnRequest } = etcdserverpb;

/** A request of a client that needs an entry in the Raft log. A method describes its write, and checks nothing else. */
export interface Write {
  readonly call: Call;
  /** The field number of the request in InternalRaftRequest. */
  readonly field: number;
  /** The canonical encoding of the request. The pipeline copies these bytes if the write must wait. */
  readonly request: Uint8Array;
  /** `extraBytes` stand for the time that it takes to apply the request. */
  readonly outcome: ProposalOutcome & { extraBytes?: number };
  /** The number of bytes that the write adds to the database. */
  readonly quotaCost?: number;
  /** As in etcd, a write has no span if the quota refuses the write. */
  readonly beginSpan?: (() => void) | undefined;
  /** The permission that the user needs for the proposal. The state machine checks the permissions for keys. */
  readonly permission?: PermissionCheck | undefined;
  /** The write as a transaction, if the write reads values or deletes a range. */
  readonly reads?: etcdserverpb.TxnRequest | undefined;
  /** The write is refused if the release of another member has one of these differences. */
  readonly differences?: readonly DifferenceId[] | undefined;
  /** It is true once the member has applied all entries that were committed when the call arrived. */
  readonly isUpToDate?: boolean;
}

export interface WritePipelineDeps extends WriteCostDeps {
  readonly quota: Pick<Quota, 'allows'>;
  readonly noSpace: Pick<NoSpaceAlarm, 'raise'>;
  readonly access: Access;
  readonly compatibility: Pick<CompatibilityCheck, 'inspects' | 'pass' | 'unlessAffected' | 'revokerOf'>;
  readonly capacity: Pick<CapacityCheck, 'isOpen' | 'admit'>;
  /** It is undefined unless limits are configured. */
  readonly limits?: Pick<WriteLimits, 'admit'> | undefined;
  readonly proposals: Proposals;
}

/** The checks of a write, in their order. docs/architecture.md has their limits and errors. */
const step = { quota: 0, user: 1, cost: 2, compatibility: 3, capacity: 4, limits: 5 } as const;
type Step = (typeof step)[keyof typeof step];

/** Decides whether and when the write of a client becomes a proposal. */
export class WritePipeline {
  private readonly deps: WritePipelineDeps;

  constructor(deps: WritePipelineDeps) {
    this.deps = deps;
  }

  /**
   * Proposes the write, or fails its call. A check that can make the write wait takes the write over, and calls this
   * method again to continue the sequence.
   * @param first the check at which the write continues
   * @param user the user of the write, if the check of the user has passed
   */
  admit(write: Write, first: Step = step.quota, user?: Identity): void {
    const { quota, access, compatibility, capacity, limits, proposals } = this.deps;
    const { call, field, request, outcome } = write;
    let identity = user;

    if (first <= step.quota && !quota.allows(write.quotaCost ?? 0)) {
      this.refuseForSpace(call);
      return;
    }
    if (first <= step.quota) write.beginSpan?.();
    if (first <= step.user && access.isAuthEnabled) {
      identity = this.checkUser(write);
      if (identity === undefined) return;
    }
    if (first <= step.cost && write.reads !== undefined) {
      if (!checkCost(this.deps, call, write.reads, outcome, identity)) return;
    }
    if (first <= step.compatibility && (write.differences !== undefined || compatibility.inspects(field, identity))) {
      this.checkCompatibility(write, identity);
      return;
    }
    if (first <= step.capacity && !capacity.isOpen) {
      this.checkCapacity(write, identity);
      return;
    }
    const counted = limits === undefined ? outcome : limits.admit(call, field, request, outcome, identity);
    if (counted === undefined) return;

    // A revocation never waits for its turn. Neither does a grant, so that no revocation overtakes its grant.
    const isOfLease = field === RequestField.leaseRevoke || field === RequestField.leaseGrant;
    const proposer = field === RequestField.leaseRevoke ? compatibility.revokerOf(identity) : identity;
    proposals.propose(
      field,
      request,
      counted,
      proposer,
      isOfLease ? undefined : connectionOf(call),
      outcome.extraBytes,
    );
  }

  /** Fails a write with invalid fields. As in etcd, the error of the quota has precedence. */
  refuseInvalid(call: Call, symbol: ErrorSymbol, quotaCost: number): void {
    if (this.deps.quota.allows(quotaCost)) failCall(call, symbol);
    else this.refuseForSpace(call);
  }

  /** The client sees the alarm NOSPACE as soon as it has the error. */
  private refuseForSpace(call: Call): void {
    this.deps.noSpace.raise(() => failCall(call, 'ErrGRPCNoSpace'));
  }

  /** Returns undefined if the call has failed, or if the write waits for the entry of its token. */
  private checkUser(write: Write): Identity | undefined {
    const { access } = this.deps;
    const { call, request, permission, reads } = write;
    let kept = write;
    if (!access.waitForToken(call, () => this.admit(kept, step.user)))
      return access.identifyWriter(call, request.length, permission);
    // The request and its decoded keys are views on the buffer of the socket.
    kept = { ...write, request: copyBytes(request), reads: reads && TxnRequest.decode(TxnRequest.encode(reads)) };
    return undefined;
  }

  /** Users and roles can change while this check waits, so the check of the user can run again. */
  private checkCompatibility(write: Write, identity: Identity | undefined): void {
    const { compatibility } = this.deps;
    const { call, field, differences, isUpToDate = false } = write;
    const kept = { ...write, request: copyBytes(write.request), reads: undefined, differences: undefined };
    if (differences !== undefined) compatibility.unlessAffected(call, differences, () => this.admit(kept, step.user));
    else
      compatibility.pass(
        { call, field, bytes: kept.request, identity: identity ?? anonymous, isUpToDate },
        () => this.admit(kept, step.capacity, identity),
        () => this.admit({ ...kept, isUpToDate: true }, step.user),
      );
  }

  private checkCapacity({ call, field, request, outcome }: Write, identity: Identity | undefined): void {
    this.deps.capacity.admit(call, field, request, (kept) =>
      this.admit({ call, field, request: kept, outcome }, step.limits, identity),
    );
  }
}
