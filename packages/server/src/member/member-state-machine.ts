import { type Clock, type Logger, latin1ToBytes, type Slice } from '@quorate/base';
import type { ConfChange, ConfState, Entry, RawNode, Snapshot } from '@quorate/raft';
import { simpleChangeOf } from '@quorate/recovery';
import type { AppliedConfChange, AppliedEntries, StateMachine } from '@quorate/replica/core';
import {
  type AppliedRequest,
  type Applier,
  type ApplyResult,
  type ChangeOutcome,
  decodeMember,
  divergenceBy,
  encodeConfStateJson,
  invalidTextsIn,
  memberIdText,
} from '@quorate/state-machine';
import { BucketId, MetaKey } from '@quorate/storage';
import type { Notify } from '../contracts/member-part.ts';
import type { MemberState } from './member-state.ts';

export interface MemberStateMachineDeps {
  readonly applier: Applier;
  readonly state: Pick<MemberState, 'backend' | 'cluster' | 'prepare'>;
  readonly node: RawNode;
  readonly logger: Logger;
  readonly clock: Pick<Clock, 'nowMs'>;
  /** The state machine calls it after each entry, with the duration. */
  readonly onApplied: (data: Uint8Array, tookMs: number, isSuccess: boolean) => void;
  /** Tells whether this member has proposed a request, and no call waits for it any longer. */
  readonly isLate?: (idHigh: number, idLow: number) => boolean;
  readonly onBatchApplied: () => void;
  readonly notify: Notify;
  /** A commit of the database that takes longer counts as stalled. */
  readonly stallMs: number;
}

/**
 * Applies committed entries. The {@link Applier} handles normal entries; membership changes are applied here, to raft
 * and to the member list.
 */
export class MemberStateMachine implements StateMachine<ApplyResult>, AppliedEntries {
  private readonly deps: MemberStateMachineDeps;
  /** The term of the last applied entry; 0 before the first one. */
  appliedTerm = 0;
  /** The size of all entries applied since the start. */
  appliedBytes = 0;
  /**
   * The time when the current entry began: the end of the entry before it in the same batch, which saves a read of the
   * clock. It is undefined between batches.
   */
  private startMs: number | undefined;
  private isInsideEntry = false;
  /** The time on the event loop of the last entry. It does not include the pauses between the slices of an entry. */
  lastEntryMs = 0;

  constructor(deps: MemberStateMachineDeps) {
    this.deps = deps;
  }

  get appliedIndex(): number {
    return this.deps.applier.appliedIndex;
  }

  async restore(snapshot: Snapshot): Promise<void> {
    const { applier, state, logger, notify } = this.deps;
    const { index, term } = snapshot.metadata;
    logger.info('applying snapshot', { 'current-applied-index': this.appliedIndex, 'incoming-snapshot-index': index });
    const install = await state.prepare(snapshot);
    logger.info('applySnapshot: opened snapshot backend');
    // The rest is synchronous, so that no request sees a part of the old state beside a part of the new one.
    applier.restore(install(), index);
    this.appliedTerm = term;
    notify((part, entries, raft) => part.snapshotInstalled?.(entries, raft));
    logger.info('applied snapshot', { 'current-applied-index': index });
  }

  apply(entry: Entry, slice: Slice): AppliedRequest | 'unfinished' | undefined {
    const { applier, clock, onApplied } = this.deps;
    this.startMs ??= clock.nowMs();
    const { startMs } = this;
    const resumedMs = this.isInsideEntry ? clock.nowMs() : startMs;
    const applied = applier.apply(entry, slice);
    const nowMs = clock.nowMs();
    this.lastEntryMs = (this.isInsideEntry ? this.lastEntryMs : 0) + nowMs - resumedMs;
    this.isInsideEntry = applied === 'unfinished';
    if (applied === 'unfinished') return applied;
    this.appliedTerm = entry.term;
    this.appliedBytes += entry.data.length;
    this.startMs = nowMs;
    const result = applied?.result;
    onApplied(entry.data, nowMs - startMs, result?.kind !== 'error' || result.symbol === 'ErrGRPCCompacted');
    if (applied !== undefined && this.deps.isLate?.(applied.idHigh, applied.idLow)) this.reportLate(entry, applied);
    if (!applier.hadValidText) this.reportInvalidText(invalidTextsIn(entry.data));
    return applied;
  }

  private reportLate({ data }: Entry, { result }: AppliedRequest): void {
    this.deps.notify((part) => part.lateEntryApplied?.(data, result));
  }

  private reportInvalidText(texts: readonly string[]): void {
    if (texts.length > 0) this.deps.notify((part) => part.invalidTextApplied?.(texts));
  }

  /**
   * Skips a change that the database already contains. Raft starts with the configuration at the database's index.
   * Validating the change again, against a later membership, could give another result (docs/decisions/0007).
   */
  applyConfChange(entry: Entry): AppliedConfChange<ApplyResult> | undefined {
    const { applier, notify } = this.deps;
    const { cluster, backend } = this.deps.state;
    const change = simpleChangeOf(entry);
    this.appliedTerm = entry.term;
    let applied: AppliedConfChange<ApplyResult> | undefined;
    if (entry.index > backend.consistentIndex) {
      const outcome = cluster.apply(change);
      const confState = this.applyToRaft(change, outcome);
      notify((part) => part.membershipChanged?.(outcome, confState));
      if (outcome.kind === 'updated' && decodeMember(change.context).isLearner !== outcome.member.isLearner) {
        const divergence = divergenceBy('learner-update', `member ${memberIdText(change.nodeId)}`);
        notify((part) => part.entryDiverged?.(divergence, entry.index));
      }
      const result: ApplyResult = { kind: 'membership', revision: applier.revision, outcome, members: cluster.members };
      applied = { id: change.id, result, confState };
    }
    applier.advance(entry.index, entry.term);
    return applied;
  }

  /** Applies a change to raft. A rejected change is applied with node 0, which changes nothing. */
  private applyToRaft(change: ConfChange, outcome: ChangeOutcome): ConfState {
    const { node, logger, state } = this.deps;
    if (outcome.kind === 'refused') {
      logger.warn('refused a configuration change', { code: outcome.code, 'member-id': change.nodeId });
      return node.applyConfChange({ ...change, nodeId: 0n });
    }
    const confState = node.applyConfChange(change);
    state.backend.put(BucketId.meta, latin1ToBytes(MetaKey.confState), encodeConfStateJson(confState));
    return confState;
  }

  batchApplied(): void {
    if (!this.isInsideEntry) this.startMs = undefined;
    this.deps.onBatchApplied();
  }

  whenDiskCaughtUp(): Promise<void> | undefined {
    return this.deps.state.backend.whenBelow();
  }

  isDiskStalled(): boolean {
    const { clock, state, stallMs } = this.deps;
    const sinceMs = state.backend.commitSinceMs;
    return sinceMs !== undefined && state.backend.isFull === true && clock.nowMs() - sinceMs > stallMs;
  }
}
