import { backoffMs, nextUint64 } from '@quorate/base';
import { batchHeaderBytes, EntryKind, type OpenSession, writeBatchHeader } from '../format/entries.ts';
import { type Item, ItemWriter, jsonBytes } from '../format/items.ts';
import { loadResult, type StoredResult } from '../format/values.ts';
import { ignoreOutcome, type NodeContext, type NodeLoop } from '../node-context.ts';
import { ReplicaError } from '../replica-error.ts';
import type { NodeSession } from '../state/node-sessions.ts';
import type { UserStateMachine } from '../state/user-state-machine.ts';
import type { Call } from './calls.ts';

export interface CommandSenderDeps {
  readonly loop: NodeLoop;
  readonly state: UserStateMachine;
  /** A session proves that its member has run, so it is opened only with a complete log. */
  readonly guard: { readonly isComplete: boolean };
}

export interface QueuedCommand {
  readonly call: Call<unknown>;
  readonly command: Item;
  readonly client: Item | undefined;
}

interface SentBatch {
  readonly request: Uint8Array;
  readonly calls: readonly Call<unknown>[];
}

const queuedBytesMax = 256 * 1024 * 1024;
/** A batch ends after this size or number of commands. */
const batchBytes = 128 * 1024;
const batchCommands = 256;
/** These limit the batches in flight, and so the results that every node keeps for this one. */
const sentBatchesMax = 64;
const sentBytesMax = 8 * 1024 * 1024;
/** The time until batches are sent again doubles from one election timeout up to this number of them. */
const retryFactorMax = 4;

/**
 * Sends the commands of this node as numbered batches in its session, and repeats each batch until the session has its
 * results.
 */
export class CommandSender {
  private readonly context: NodeContext;
  private readonly deps: CommandSenderDeps;
  private readonly nonce: string;
  private readonly writer = new ItemWriter(batchHeaderBytes);
  private queue: QueuedCommand[] = [];
  private queuedBytes = 0;
  private isScheduled = false;
  /** The batches after {@link acknowledged}, in order. */
  private readonly sent: SentBatch[] = [];
  private sentBytes = 0;
  private acknowledged = 0;
  /** It is undefined until the session of this process is open. */
  private sessionId: number | undefined;
  /** The session that the request in flight replaces. */
  private replaces: number | undefined;
  private progressMs = 0;
  private retries = 0;

  constructor(context: NodeContext, deps: CommandSenderDeps) {
    this.context = context;
    this.deps = deps;
    this.nonce = nextUint64(context.deps.random).toString(16);
  }

  get hasSession(): boolean {
    return this.sessionId !== undefined;
  }

  add(queued: QueuedCommand): void {
    if (this.queuedBytes > queuedBytesMax) {
      queued.call.fail({ code: 'replica/overloaded', message: 'more than 256 MiB of commands are waiting' });
      return;
    }
    this.queue.push(queued);
    this.queuedBytes += queued.command.bytes.length;
    if (this.isScheduled) return;
    this.isScheduled = true;
    // The callers that got their results together propose again before this runs, and so share a batch.
    void Promise.resolve().then(() => {
      this.isScheduled = false;
      this.sendQueued();
    });
  }

  /** Follows the replicated state: opens the session, completes calls and sends further batches. */
  update(): void {
    const { id } = this.context.settings;
    const { nodes, membership } = this.deps.state.cluster;
    const session = nodes.of(id);
    if (session?.nonce === this.nonce) {
      this.sessionId = session.id;
      while (this.acknowledged < session.sequence) this.completeOldest(session);
      this.sendQueued();
    } else if (this.sessionId === undefined) {
      if (membership.get(id) !== undefined) this.openSession(session?.id ?? 0);
    } else if (session !== undefined) {
      this.context.fail(new ReplicaError('replica/membership', `another process runs as node ${id}`));
    }
  }

  /** The previous leader may have lost the proposals. */
  leaderChanged(): void {
    this.retries = 0;
    this.resend();
  }

  tick(): void {
    const { deps, settings } = this.context;
    if (this.queue.length > 0) {
      this.queue = this.queue.filter(({ call }) => !call.isOver);
      this.queuedBytes = this.queue.reduce((sum, { command }) => sum + command.bytes.length, 0);
    }
    if (this.hasSession && this.sent.length === 0) return;
    const pauseMs = backoffMs(settings.electionMs, this.retries + 1, retryFactorMax * settings.electionMs);
    if (deps.clock.nowMs() - this.progressMs < pauseMs) return;
    this.retries++;
    this.resend();
  }

  private resend(): void {
    const { loop } = this.deps;
    if (loop.leader === 0n) return;
    this.progressMs = this.context.deps.clock.nowMs();
    this.replaces = undefined;
    for (const { request, calls } of this.sent) {
      // Later batches need the number of this one, but nobody expects its commands any more.
      const isAbandoned = calls.every(({ isOver }) => isOver);
      loop.propose(EntryKind.commands, isAbandoned ? request.subarray(0, batchHeaderBytes) : request, ignoreOutcome);
    }
    this.update();
  }

  private openSession(replaces: number): void {
    const { loop, guard } = this.deps;
    if (replaces === this.replaces || !guard.isComplete || loop.leader === 0n) return;
    this.replaces = replaces;
    const { cluster, initialDigest: initial } = this.deps.state;
    const founding = cluster.instance === undefined && { initial, version: cluster.version };
    const request: OpenSession = { member: this.context.settings.id, nonce: this.nonce, replaces, ...founding };
    loop.propose(EntryKind.openSession, jsonBytes(request), ignoreOutcome);
  }

  private sendQueued(): void {
    const { queue, sent, writer, sessionId: session, acknowledged } = this;
    const { loop } = this.deps;
    if (session === undefined || loop.leader === 0n) return;
    let next = 0;
    while (next < queue.length && sent.length < sentBatchesMax && this.sentBytes < sentBytesMax) {
      const calls: Call<unknown>[] = [];
      while (next < queue.length && calls.length < batchCommands && writer.length < batchBytes) {
        const { call, command, client } = queue[next++] as QueuedCommand;
        this.queuedBytes -= command.bytes.length;
        if (call.isOver) continue;
        if (client !== undefined) writer.add(client);
        writer.add(command);
        call.mayBeApplied = true;
        calls.push(call);
      }
      if (calls.length === 0) break;
      if (sent.length === 0) this.noteProgress();
      const request = writer.take().slice();
      sent.push({ request, calls });
      this.sentBytes += request.length;
      writeBatchHeader({ session, sequence: acknowledged + sent.length, acknowledged }, request);
      loop.propose(EntryKind.commands, request, ignoreOutcome);
    }
    if (next > 0) this.queue = queue.slice(next);
  }

  private completeOldest(session: NodeSession): void {
    const { request, calls } = this.sent.shift() as SentBatch;
    const results = session.results.at(this.acknowledged - session.sequence) as readonly StoredResult[];
    this.acknowledged++;
    this.sentBytes -= request.length;
    this.noteProgress();
    for (let i = 0; i < calls.length; i++) {
      const call = calls[i] as Call<unknown>;
      try {
        call.resolve(loadResult(this.context.settings.codec, results[i]));
      } catch (error) {
        call.reject(error);
      }
    }
  }

  private noteProgress(): void {
    this.progressMs = this.context.deps.clock.nowMs();
    this.retries = 0;
  }
}
