import {
  type AnyConfChange,
  createMessage,
  isLocalMessage,
  isResponseMessage,
  type MessageInit,
  MessageType,
  type RaftConfig,
  type RaftError,
  RawNode,
  type Ready,
} from '@quorate/raft';
import {
  explainHup,
  explainProposal,
  explainReadIndex,
  explainReady,
  explainTick,
  explainTransfer,
} from '../explain/calls.ts';
import type { Effect } from '../explain/effect.ts';
import { explainMessage } from '../explain/messages.ts';
import { explainOwnMessage } from '../explain/own-messages.ts';
import type { Explanation } from '../model/views.ts';
import { nameOf } from '../model/words.ts';
import { RaftViewer } from './raft-viewer.ts';
import { ReadyTracker } from './ready-tracker.ts';

/** The raft node of the library. Each method runs the original, and then explains what it has changed. */
export class ObservedRaft extends RawNode {
  readonly viewer: RaftViewer;
  readonly readies = new ReadyTracker();
  private readonly onStep: (step: Explanation) => void;
  /** Only the outermost of nested calls is a step. */
  private isObserving = false;

  constructor(config: RaftConfig, onStep: (step: Explanation) => void) {
    super(config);
    this.viewer = new RaftViewer(this, config.storage);
    this.onStep = onStep;
  }

  private observe<Result>(call: () => Result, explain: (effect: Effect) => Explanation | undefined): Result {
    if (this.isObserving) return call();
    const earlier = this.inspect();
    const before = this.viewer.view(earlier);
    this.isObserving = true;
    const result = call();
    this.isObserving = false;
    const later = this.inspect();
    const step = explain({
      before,
      after: this.viewer.view(later),
      queued: later.messages.filter((message) => !earlier.messages.includes(message)),
      readIndexes: later.readIndexes.slice(earlier.readIndexes.length),
    });
    if (step !== undefined) this.onStep(step);
    return result;
  }

  override tick(): void {
    this.observe(() => super.tick(), explainTick);
  }

  override campaign(): void {
    this.observe(
      () => super.campaign(),
      (effect) => explainHup(effect, 'is made to time out'),
    );
  }

  override step(init: MessageInit): RaftError | undefined {
    const message = createMessage(init);
    const isOwn = isLocalMessage(message.type) || (message.from === message.to && isResponseMessage(message.type));
    if (isOwn && message.type !== MessageType.MsgStorageApplyResp) this.readies.delivered();
    return this.observe(
      () => super.step(init),
      (effect) => (isOwn ? explainOwnMessage : explainMessage)(message, effect),
    );
  }

  override proposeBatch(payloads: readonly Uint8Array[]): RaftError | undefined {
    const what = payloads.length === 1 ? 'the write' : `${payloads.length} writes`;
    return this.observe(
      () => super.proposeBatch(payloads),
      (effect) => (payloads.length === 0 ? undefined : explainProposal(effect, what)),
    );
  }

  override proposeConfChange(change: AnyConfChange): RaftError | undefined {
    return this.observe(
      () => super.proposeConfChange(change),
      (effect) => explainProposal(effect, 'the change of members'),
    );
  }

  override readIndex(context: Uint8Array): void {
    this.observe(
      () => super.readIndex(context),
      (effect) => explainReadIndex(effect, effect.after.id),
    );
  }

  override transferLeader(target: bigint): void {
    this.observe(
      () => super.transferLeader(target),
      (effect) => explainTransfer(effect, Number(target)),
    );
  }

  override reportUnreachable(id: bigint): void {
    this.observe(
      () => super.reportUnreachable(id),
      (effect) =>
        changesFlow(effect, id)
          ? {
              by: 'handleUnreachable',
              text: `${nameOf(effect.after.id)} cannot reach ${nameOf(id)}, and from now on only probes it.`,
            }
          : undefined,
    );
  }

  override reportSnapshot(id: bigint, status: 'finished' | 'failed'): void {
    const outcome = status === 'finished' ? 'has arrived, and waits for the response' : 'is lost, and will try again';
    this.observe(
      () => super.reportSnapshot(id, status),
      (effect) =>
        changesFlow(effect, id)
          ? {
              by: 'handleSnapshotStatus',
              text: `${nameOf(effect.after.id)} learns that its snapshot for ${nameOf(id)} ${outcome}.`,
            }
          : undefined,
    );
  }

  override ready(): Ready {
    const ready = super.ready();
    this.readies.begin(ready);
    if (!this.readies.isRoutine) this.onStep(explainReady(Number(this.basicStatus().id), ready));
    return ready;
  }
}

function changesFlow({ before, after }: Effect, id: bigint): boolean {
  const [earlier, later] = [before, after].map(({ progress }) => progress.find((one) => one.id === Number(id))?.flow);
  return earlier !== later;
}
