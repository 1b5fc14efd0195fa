import { decodeStored, type ErrorSymbol, etcdserverpb, isUtf8Text } from '@quorate/api';
import { assert, emptyBytes, type Logger, type Slice, type Steps } from '@quorate/base';
import { type AuthStore, anonymous, type Identity } from '../auth/index.ts';
import { KeyValueList } from '../mvcc/key-value-list.ts';
import type { PutCall } from '../mvcc/put-call.ts';
import { discardedDraft, newDraft, type ResponseDraft } from '../mvcc/response-draft.ts';
import type { MvccStore } from '../mvcc/store.ts';
import { encodePutResponse, previousOf, writeTxn } from '../mvcc/txn.ts';
import { isAutopilot } from './autopilot-identity.ts';
import { type Divergence, DivergenceFinder, divergenceBy } from './divergence.ts';
import { EntryChecks, type EntryChecksDeps } from './entry-checks.ts';
import { applyMembershipRequest } from './membership-entry.ts';
import { PutEntry } from './put-entry.ts';
import { leaseCost, putCost, type Quota } from './quota.ts';
import type {
  AppliedRequest,
  ApplyResult,
  CommittedEntry,
  LeaseStateMachine,
  MembershipStateMachine,
} from './types.ts';
import { applyV2Request, readV2Request, v2KeysPath, writesV2Data } from './v2-request.ts';

const { AlarmAction, AlarmType } = etcdserverpb;
type InternalRaftRequest = etcdserverpb.InternalRaftRequest;

export interface ApplierDeps extends EntryChecksDeps {
  readonly store: MvccStore;
  readonly leases: LeaseStateMachine;
  readonly membership: MembershipStateMachine;
  readonly quota: Quota;
  readonly logger: Logger;
  /** The data of an entry never changes, so the store may keep a long value without a copy. */
  readonly sharesEntryData?: boolean;
  /** A write whose response is larger is applied, and its result is an error. */
  readonly responseBytesMax?: number;
  /** The applier calls it with each entry that a release of etcd in this cluster may apply differently. */
  readonly onDivergence?: (divergence: Divergence, index: number) => void;
  /**
   * The applier calls it when a write exceeds the quota while no NOSPACE alarm is active. The member should then
   * propose one.
   */
  readonly onOverQuota?: () => void;
  /** The applier calls it with each entry that may set the attributes of a member. */
  readonly onMembershipEntry?: (data: Uint8Array, index: number) => void;
  /**
   * Returns whether a client of this member waits for the request. Only then the responses of transactions are built.
   * By default it is always true.
   */
  readonly isAwaited?: (idHigh: number, idLow: number) => boolean;
}

const leaseErrors = {
  'lease/exists': 'ErrGRPCLeaseExist',
  'lease/ttl-too-large': 'ErrGRPCLeaseTTLTooLarge',
  'lease/not-found': 'ErrGRPCLeaseNotFound',
} as const satisfies Record<string, ErrorSymbol>;

const highOf = (id: bigint): number => Number(id >> 32n);
const lowOf = (id: bigint): number => Number(id & 0xffff_ffffn);

/** Describes the entry that is being applied. */
interface UnfinishedEntry {
  readonly entry: CommittedEntry;
  readonly steps: Steps<AppliedRequest>;
  /** It is true when an earlier turn has written a part of the changes. */
  isSuspended: boolean;
}

/**
 * Applies committed normal entries one after the other, with the same result on every member. Like in etcd, an entry
 * passes the checks of alarms, permissions and quota before it takes effect.
 *
 * The backend receives all changes of an entry and its index in one batch, so one database transaction contains either
 * all or none of them.
 */
export class Applier {
  private readonly deps: ApplierDeps;
  private store: MvccStore;
  private readonly auth: AuthStore;
  private readonly checks: EntryChecks;
  private readonly divergences: DivergenceFinder;
  private readonly putEntry = new PutEntry();
  /** The last entry was a write of keys whose text is known to be UTF-8. */
  hadValidText = false;
  private unfinished: UnfinishedEntry | undefined;
  /** Holds the index of the last entry. The next entry must have the index after it. */
  appliedIndex: number;

  /** @param appliedIndex the index of the snapshot from which raft starts */
  constructor(deps: ApplierDeps, appliedIndex: number) {
    this.deps = deps;
    this.store = deps.store;
    this.auth = deps.auth;
    this.checks = new EntryChecks(deps);
    this.divergences = new DivergenceFinder(deps, this.checks);
    this.appliedIndex = appliedIndex;
  }

  /** Continues with the store of a leader's snapshot, which contains all entries up to `appliedIndex`. */
  restore(store: MvccStore, appliedIndex: number): void {
    assert(appliedIndex > this.appliedIndex, `snapshot ${appliedIndex} is not ahead of entry ${this.appliedIndex}`);
    this.store = store;
    this.appliedIndex = appliedIndex;
  }

  /** Returns the revision of the store. */
  get revision(): number {
    return this.store.currentRevision;
  }

  /**
   * Applies one entry and returns its result. An empty entry, and one that the backend already contains, are skipped
   * and have no result.
   *
   * If the slice ends before a long entry is done, the result is `unfinished`. The next call must pass the same entry.
   */
  apply(entry: CommittedEntry): AppliedRequest | undefined;
  apply(entry: CommittedEntry, slice: Slice): AppliedRequest | 'unfinished' | undefined;
  apply(entry: CommittedEntry, slice?: Slice): AppliedRequest | 'unfinished' | undefined {
    const { data } = entry;
    if (this.unfinished !== undefined) {
      assert(this.unfinished.entry.index === entry.index, 'another entry is not finished');
      return this.resume(this.unfinished, slice);
    }
    this.hadValidText = false;
    if (entry.index <= this.store.backend.consistentIndex || data.length === 0) {
      // etcd 3.5 counts a write to its v2 store as applied, although the backend does not have that write.
      const old = readV2Request(data);
      if (old?.path.startsWith(v2KeysPath)) this.warnOfV2Request(old);
      this.advance(entry.index, entry.term);
      return undefined;
    }
    const { putEntry } = this;
    const result = this.isUnrestricted() ? this.applyPlainPut(data) : undefined;
    if (result !== undefined) {
      this.hadValidText = true;
      this.advance(entry.index, entry.term, data);
      return { idHigh: putEntry.idHigh, idLow: putEntry.idLow, result };
    }
    this.unfinished = { entry, steps: this.applyOther(data, entry.index), isSuspended: false };
    return this.resume(this.unfinished, slice);
  }

  /** Applies a put, or a guarded put that succeeds, if it returns no value. Returns undefined for all other entries. */
  private applyPlainPut(data: Uint8Array): ApplyResult | undefined {
    const { putEntry, store } = this;
    const { call, guard } = putEntry;
    call.isImmutable = this.deps.sharesEntryData === true;
    if (putEntry.read(data)) return call.prevKv ? undefined : this.put(call);
    if (!putEntry.readGuarded(data) || call.prevKv) return undefined;
    const id = store.index.find(data, guard.keyStart, guard.keyEnd);
    const modRevision = id !== 0 && store.index.isLive(id) ? store.index.main(id) : 0;
    if (modRevision !== guard.modRevision || store.checkPut(call) !== undefined) return undefined;
    const result = this.put(call);
    if (result.kind !== 'put') return result;
    const { revision } = result;
    const isAwaited = this.deps.isAwaited?.(putEntry.idHigh, putEntry.idLow) ?? true;
    const responses = isAwaited ? [encodePutResponse(revision)] : [];
    return { kind: 'txn', revision, succeeded: true, hasWritten: true, responses, draft: this.draft(isAwaited) };
  }

  /** Tells whether no alarm and no permission can forbid a write. */
  private isUnrestricted(): boolean {
    const { alarms } = this.deps;
    return !this.auth.isEnabled && !alarms.hasNoSpace && !alarms.hasCorrupt;
  }

  /** Continues an entry until it is applied or the slice is over. */
  private resume(unfinished: UnfinishedEntry, slice: Slice | undefined): AppliedRequest | 'unfinished' {
    const { store } = this;
    const { entry, steps } = unfinished;
    if (unfinished.isSuspended) store.resume();
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done) {
        this.unfinished = undefined;
        this.advance(entry.index, entry.term, entry.data);
        if (unfinished.isSuspended) store.backend.releaseBatch();
        return step.value;
      }
      if (slice?.isOver()) break;
    }
    unfinished.isSuspended = true;
    store.suspend();
    store.backend.holdBatch();
    return 'unfinished';
  }

  /** Records that an entry is applied. The caller also does so for configuration changes and empty entries. */
  advance(index: number, term: number, request?: Uint8Array): void {
    // The condition avoids building the message for every entry.
    if (index !== this.appliedIndex + 1) assert(false, `entry ${index} applied behind ${this.appliedIndex}`);
    this.appliedIndex = index;
    const { backend } = this.store;
    if (index > backend.consistentIndex) backend.setConsistentIndex(index, term, request);
  }

  private warnOfV2Request({ method, path }: etcdserverpb.Request): void {
    this.deps.logger.warn('ignored a request of the version 2 store', { method, path });
  }

  private *applyOther(data: Uint8Array, index: number): Steps<AppliedRequest> {
    const old = readV2Request(data);
    if (old !== undefined) {
      if (!applyV2Request(old, this.deps.membership)) this.warnOfV2Request(old);
      if (writesV2Data(old)) this.report(divergenceBy('v2-keys', old.path), index);
      this.deps.onMembershipEntry?.(data, index);
      return { idHigh: highOf(old.id), idLow: lowOf(old.id), result: this.done() };
    }
    const request = decodeStored(etcdserverpb.InternalRaftRequest, data);
    const id = request.id !== 0n ? request.id : (request.header?.id ?? 0n);
    const idHigh = highOf(id);
    const idLow = lowOf(id);
    const isAwaited = this.deps.isAwaited?.(idHigh, idLow) ?? true;
    const identity = request.header ?? anonymous;
    this.hadValidText = (request.txn ?? request.put) !== undefined && isUtf8Text(identity.username);
    this.report(this.divergences.ofAuthRevision(request, identity), index);
    const cost = this.checks.costOf(request);
    let result: ApplyResult | ErrorSymbol | undefined =
      this.checks.checkAlarms(cost) ?? this.checks.checkAuth(request, identity);
    if (result === undefined && request.txn !== undefined) result = yield* this.txn(request.txn, cost ?? 0, isAwaited);
    else if (result === undefined) {
      this.report(this.divergences.ofAccepted(request, identity), index);
      if (request.clusterMemberAttrSet !== undefined) this.deps.onMembershipEntry?.(data, index);
      if (request.deleteRange !== undefined) result = yield* this.deleteRange(request.deleteRange, isAwaited);
      else if (request.leaseRevoke !== undefined) result = yield* this.revokeLease(request.leaseRevoke.id);
      else if (request.put !== undefined) result = this.put(this.putEntry.call.set(request.put), isAwaited);
      else result = yield* this.applyWithoutKeys(request, identity, index);
    }
    if (typeof result !== 'string') return { idHigh, idLow, result };
    this.report(yield* this.divergences.ofRefused(this.store, request, identity), index);
    return { idHigh, idLow, result: this.error(result) };
  }

  private report(divergence: Divergence | undefined, index: number): void {
    if (divergence !== undefined) this.deps.onDivergence?.(divergence, index);
  }

  /** Applies a request that writes no key. */
  private *applyWithoutKeys(request: InternalRaftRequest, identity: Identity, index: number): Steps<ApplyResult> {
    if (request.compaction !== undefined) return this.compact(request.compaction, identity);
    if (request.alarm !== undefined) return this.alarm(request.alarm);
    if (request.leaseGrant !== undefined) return this.grantLease(request.leaseGrant);
    if (request.leaseCheckpoint !== undefined) return this.checkpointLeases(request.leaseCheckpoint);
    // Range requests are not proposed. One in an old log has no effect.
    if (request.range !== undefined || applyMembershipRequest(request, this.deps.membership)) return this.done();
    return yield* this.applyAuth(request, identity, index);
  }

  private put(call: PutCall, isAwaited = true): ApplyResult {
    const { store } = this;
    const error = store.checkPut(call);
    if (error !== undefined) return this.error(error);
    this.checkQuota(putCost(call.keyEnd - call.keyStart, call.valueEnd - call.valueStart));
    store.begin();
    const draft = call.prevKv ? this.draft(isAwaited) : undefined;
    const previous = draft && { draft, field: previousOf(store, call.key.subarray(call.keyStart, call.keyEnd), draft) };
    call.prevKv = false;
    store.put(call);
    store.end();
    const revision = store.currentRevision;
    if (previous === undefined) return { kind: 'put', revision };
    return this.failureOf(previous.draft, isAwaited) ?? { kind: 'put', revision, previous };
  }

  /** Returns the error that takes the place of the response to an applied write. */
  private failureOf({ size, pin }: ResponseDraft, isAwaited: boolean): ApplyResult | undefined {
    const { isResponseDamaged } = this.store;
    if (!isResponseDamaged && !(isAwaited && size.isDiscarded)) return undefined;
    pin.release();
    return this.error(isResponseDamaged ? 'AppliedResponseDamaged' : 'AppliedResponseTooLarge');
  }

  private *deleteRange(request: etcdserverpb.DeleteRangeRequest, isAwaited: boolean): Steps<ApplyResult> {
    const { store } = this;
    store.begin();
    const draft = this.draft(isAwaited);
    const previous = request.prevKv && isAwaited ? new KeyValueList(store, 3, draft) : undefined;
    const deleted = yield* store.deleteRangeInSteps(request.key, request.rangeEnd, previous);
    const remainingSteps = store.end();
    if (remainingSteps !== undefined) yield* remainingSteps;
    const prevKvs = previous?.finish() ?? emptyBytes;
    return (
      this.failureOf(draft, isAwaited) ?? { kind: 'delete', revision: store.currentRevision, deleted, prevKvs, draft }
    );
  }

  private draft(isAwaited: boolean): ResponseDraft {
    return isAwaited ? newDraft(this.deps.responseBytesMax) : discardedDraft();
  }

  /** Returns only the error if the transaction has changed nothing. */
  private *txn(request: etcdserverpb.TxnRequest, cost: number, isAwaited: boolean): Steps<ApplyResult | ErrorSymbol> {
    const { store } = this;
    this.checkQuota(cost);
    const draft = this.draft(isAwaited);
    const revisionBefore = store.currentRevision;
    const result = yield* writeTxn(store, request, draft);
    if (typeof result === 'string') return result;
    const { succeeded, responses } = result;
    const revision = store.currentRevision;
    const failure = this.failureOf(draft, isAwaited);
    return failure ?? { kind: 'txn', revision, succeeded, hasWritten: revision > revisionBefore, responses, draft };
  }

  private compact(request: etcdserverpb.CompactionRequest, identity: Identity): ApplyResult {
    const { error, physical } = this.store.compact(request.revision);
    if (error !== 'ErrGRPCFutureRev' && !isAutopilot(identity)) this.store.clientCompactions += 1;
    const revision = this.store.currentRevision;
    if (error !== undefined) return { kind: 'error', symbol: error, revision, physical };
    return { kind: 'compaction', revision, physical };
  }

  private alarm(request: etcdserverpb.AlarmRequest): ApplyResult {
    const { alarms, logger } = this.deps;
    const isGet = request.action === AlarmAction.GET;
    let changed: etcdserverpb.AlarmMember | undefined;
    if (request.action === AlarmAction.ACTIVATE) {
      changed = alarms.activate(request.memberId, request.alarm);
      if (changed !== undefined) logger.warn('alarm raised', alarmFields(changed));
    } else if (request.action === AlarmAction.DEACTIVATE) {
      changed = alarms.deactivate(request.memberId, request.alarm);
      if (changed !== undefined) logger.warn('alarm disarmed', alarmFields(changed));
    }
    const listed = isGet ? alarms.list(request.alarm) : changed === undefined ? [] : [changed];
    return { kind: 'alarm', revision: this.store.currentRevision, alarms: listed };
  }

  private checkpointLeases({ checkpoints }: etcdserverpb.LeaseCheckpointRequest): ApplyResult {
    for (const { id, remainingTtl } of checkpoints) this.deps.leases.checkpoint(id, remainingTtl);
    return this.done();
  }

  private grantLease(request: etcdserverpb.LeaseGrantRequest): ApplyResult {
    this.checkQuota(leaseCost);
    const granted = this.deps.leases.grant(request.id, request.ttl);
    if (!granted.ok) return this.error(leaseErrors[granted.code]);
    const revision = this.store.currentRevision;
    return { kind: 'lease-grant', revision, id: request.id, ttlSeconds: granted.ttlSeconds };
  }

  private *revokeLease(id: bigint): Steps<ApplyResult> {
    const { store } = this;
    const { leases } = this.deps;
    const keys = yield* leases.keysInOrder(id);
    if (keys.length > 0) {
      store.begin();
      yield* store.deleteLeaseKeys(id, keys);
    }
    // Readers see the revocation and the deleted keys at the same time, because the transaction ends in the same turn.
    const exists = leases.revoke(id);
    const remainingSteps = keys.length > 0 ? store.end() : undefined;
    if (remainingSteps !== undefined) yield* remainingSteps;
    return exists ? { kind: 'lease-revoke', revision: store.currentRevision } : this.error('ErrGRPCLeaseNotFound');
  }

  /** An unknown request must stop the member. If it were skipped, the members would diverge. */
  private *applyAuth(request: InternalRaftRequest, identity: Identity, index: number): Steps<ApplyResult> {
    const result = yield* this.auth.applyInSteps(request, identity, index);
    assert(result !== undefined, `entry ${index} holds no request that is known here`);
    return typeof result === 'string' ? this.error(result) : { ...result, revision: this.store.currentRevision };
  }

  /**
   * A write that exceeds the quota only now is applied, as in etcd. So it succeeds, and the alarm stops later writes.
   */
  private checkQuota(cost: number): void {
    const { quota, alarms, onOverQuota } = this.deps;
    if (!quota.allows(cost) && !alarms.hasNoSpace) onOverQuota?.();
  }

  private done(): ApplyResult {
    return { kind: 'done', revision: this.store.currentRevision };
  }

  private error(symbol: ErrorSymbol): ApplyResult {
    return { kind: 'error', symbol, revision: this.store.currentRevision };
  }
}

function alarmFields(alarm: etcdserverpb.AlarmMember): Record<string, string> {
  const type = alarm.alarm === AlarmType.NOSPACE ? 'NOSPACE' : alarm.alarm === AlarmType.CORRUPT ? 'CORRUPT' : 'NONE';
  return { alarm: type, 'member-id': alarm.memberId.toString(16) };
}
