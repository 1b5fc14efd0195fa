import { decodeStored, etcdserverpb } from '@quorate/api';
import { backoffMs, type Clock, copyBytes, type Logger, type Random, withTimeout } from '@quorate/base';
import type { ApplyResult, AuthStore } from '@quorate/state-machine';
import { Cancellation } from '@quorate/transport';
import type { MemberPart } from '../../contracts/member-part.ts';
import type { MemberReleases } from '../../membership/versions/member-releases.ts';
import { type Proposals, proposeRequest, RequestField } from '../../replica/proposals.ts';
import { enclosingTxn } from '../enclosing-txn.ts';
import { hasModRevision } from './key-queue.ts';
import { WriteWindow } from './write-window.ts';

const { Compare, CompareResult, CompareTarget, DeleteRangeRequest, InternalRaftRequest, RequestOp, TxnRequest } =
  etcdserverpb;

const firstPauseMs = 50;
const pauseMsMax = 1_000;
/** The member gives up a removal after this time. The key then stays until its lease ends. */
export const removalMsMax = 60 * 60_000;
/** A failed call waits at most this long for the removal before it responds. */
const responseDelayMsMax = 1_000;
/** The estimated memory of a removal, without the copies of its key. */
const removalBytes = 2_048;
const keyCopies = 8;
/** The member remembers this number of held keys. A repeated call for another key costs one more write. */
export const heldKeysMax = 4_096;

export interface KeyRemoverDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly proposals: Proposals;
  readonly auth: Pick<AuthStore, 'rootIdentity'>;
  readonly releases: Pick<MemberReleases, 'readPrograms'>;
  /** Returns false while the member must propose no writes. */
  readonly mayWrite: () => boolean;
}

/** Describes a write of a failed call. */
interface Removal {
  readonly key: Uint8Array;
  readonly revision: number;
  /** A comparison that is true if the key is first. It allows one attempt beside etcd. */
  readonly isFirst?: etcdserverpb.Compare | undefined;
}

/** Removes the keys of failed Lock and Campaign calls, by the rules in acquire.ts. */
export class KeyRemover implements MemberPart {
  private readonly deps: KeyRemoverDeps;
  private readonly bytesMax: number;
  private readonly stopped = new Cancellation();
  /** The create revisions of the keys with which calls have succeeded, oldest first. */
  private readonly held = new Set<number>();
  private readonly window = new WriteWindow();
  private bytes = 0;
  /** It differs at each start, because a member that replays its log also applies the writes of successful calls. */
  private markId: bigint | undefined;

  constructor(deps: KeyRemoverDeps, { bytesMax }: { readonly bytesMax: number }) {
    this.deps = deps;
    this.bytesMax = bytesMax;
  }

  noteHeld(createRevision: number): void {
    this.held.add(createRevision);
    if (this.held.size > heldKeysMax) this.held.delete(this.held.values().next().value as number);
  }

  /** Returns true if a call has succeeded with this key, so that no member removes the key. */
  isHeld(createRevision: number): boolean {
    return this.held.has(createRevision);
  }

  /**
   * Returns a comparison that is true for the key. If a transaction has it last, and puts the key after its call has
   * timed out, the member removes the key.
   */
  mark(key: Uint8Array): etcdserverpb.Compare {
    const { random, clock } = this.deps;
    this.markId ??= -1n - ((BigInt(random.nextUint32()) << 31n) ^ BigInt(Math.floor(clock.wallMs())));
    return Compare.create({ key, target: CompareTarget.LEASE, result: CompareResult.NOT_EQUAL, lease: this.markId });
  }

  lateEntryApplied(data: Uint8Array, result: ApplyResult): void {
    if (this.markId === undefined || result.kind !== 'txn' || !result.succeeded) return;
    const { txn } = decodeStored(InternalRaftRequest, data);
    const key = txn?.success[0]?.requestPut?.key;
    if (key !== undefined && txn?.compare.at(-1)?.lease === this.markId)
      void this.remove({ key: copyBytes(key), revision: result.revision });
  }

  /** Starts a removal. Resolves when it has ended, or when the failed call must wait no longer. */
  remove(removal: Removal): Promise<void> {
    const { clock, mayWrite } = this.deps;
    return withTimeout(clock, mayWrite() ? responseDelayMsMax : 0, this.run(removal), () => {});
  }

  stop(): void {
    this.stopped.cancel();
  }

  private async run(removal: Removal): Promise<void> {
    const bytes = removalBytes + keyCopies * removal.key.length;
    this.bytes += bytes;
    const reason = await this.repeat(removal, this.bytes > this.bytesMax ? 0 : removalMsMax);
    this.bytes -= bytes;
    if (reason === undefined) return;
    const fields = { reason, 'mod-revision': removal.revision };
    this.deps.logger.warn('the key of a failed Lock or Campaign may stay until its lease ends', fields);
  }

  /** Returns the reason if the member gives up. */
  private async repeat(removal: Removal, timeoutMs: number): Promise<string | undefined> {
    const { clock, releases } = this.deps;
    const endMs = clock.nowMs() + timeoutMs;
    for (let attempt = 1; !this.stopped.cancelled; attempt++) {
      const programs = await releases.readPrograms();
      if (programs.every((program) => program === 'quorate')) {
        if (await this.propose(deletionOf(removal))) return undefined;
      } else {
        // etcd accepts an existing key without a write. But its Lock, unlike its Campaign, reads the key again after
        // waiting. So only the key of a Lock that still waits can be deleted without creating two holders. A client
        // that cancels its Campaign expects to leave the queue, so that key gets the one attempt that etcd makes too.
        const isFirst = attempt === 1 ? removal.isFirst : undefined;
        const isApplied = isFirst !== undefined && (await this.propose(unless(isFirst, deletionOf(removal))));
        if (programs.includes('etcd')) return isApplied ? undefined : 'a member runs etcd';
      }
      if (clock.nowMs() >= endMs) return timeoutMs === 0 ? 'too many removals wait' : 'the removal has timed out';
      await this.pause(backoffMs(firstPauseMs, attempt, pauseMsMax));
    }
    return 'the member stops';
  }

  /** The member acts as root, because the caller's token may have expired. Returns whether the request was applied. */
  private propose(txn: etcdserverpb.TxnRequest): Promise<boolean> {
    const { proposals, auth, mayWrite } = this.deps;
    return this.window.run(async () => {
      if (this.stopped.cancelled || !mayWrite()) return false;
      const bytes = TxnRequest.encode(txn);
      const request = enclosingTxn(txn, bytes, true) ?? bytes;
      return (await proposeRequest(proposals, RequestField.txn, request, auth.rootIdentity)) === undefined;
    });
  }

  private pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.deps.clock.setTimer(delayMs, () => resolve(removeListener()));
      const removeListener = this.stopped.onCancel(() => resolve(timer.cancel()));
    });
  }
}

function deletionOf({ key, revision }: Removal): etcdserverpb.TxnRequest {
  const requestDeleteRange = DeleteRangeRequest.create({ key });
  const success = [RequestOp.create({ requestDeleteRange })];
  return TxnRequest.create({ compare: [hasModRevision(key, revision)], success });
}

function unless(condition: etcdserverpb.Compare, requestTxn: etcdserverpb.TxnRequest): etcdserverpb.TxnRequest {
  return TxnRequest.create({ compare: [condition], failure: [RequestOp.create({ requestTxn })] });
}
