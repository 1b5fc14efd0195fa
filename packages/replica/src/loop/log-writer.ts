import type { Clock } from '@quorate/base';
import { entriesSize, type Message, type Ready } from '@quorate/raft';
import type { EntryLog } from './contract.ts';

export interface LogWriterDeps {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly log: EntryLog;
  /** Everything that these messages depend on is durable. */
  readonly deliver: (messages: readonly Message[]) => void;
  /**
   * A sync has ended, and its messages are delivered. `waitMs` is the part of the time that the event loop has caused.
   */
  readonly onSynced: (tookMs: number, waitMs: number) => void;
  readonly onFatal: (error: unknown) => void;
}

/** The records that one sync makes durable. */
interface Batch {
  bytes: number;
  /** The lowest index among the entries. */
  firstIndex: number;
  hasNewTerm: boolean;
  readonly messages: Message[];
}

/**
 * Writes the log in the background, like the append thread of etcd's raft. One sync is in flight at a time. All records
 * that arrive meanwhile share the next sync.
 */
export class LogWriter {
  /** The size of the entries that are not durable yet. */
  unsyncedBytes = 0;
  /** The time when the sync in flight began; undefined when there is none. */
  syncSinceMs: number | undefined;
  private readonly deps: LogWriterDeps;
  private syncing: Batch | undefined;
  private next: Batch | undefined;
  private term = 0;
  /** The `loopWaitMs` of the log when the sync in flight began. */
  private waitedMs = 0;

  constructor(deps: LogWriterDeps) {
    this.deps = deps;
  }

  /** The lowest index of an entry that is not durable yet. It is infinite if all entries are durable. */
  get firstUnsyncedIndex(): number {
    return Math.min(this.syncing?.firstIndex ?? Infinity, this.next?.firstIndex ?? Infinity);
  }

  get hasUnsyncedTerm(): boolean {
    return this.syncing?.hasNewTerm === true || this.next?.hasNewTerm === true;
  }

  /** Appends the records of a `Ready`. Delivers the messages when these records and all earlier records are durable. */
  write({ hardState, entries, mustSync }: Ready, messages: readonly Message[]): void {
    if (hardState !== undefined || entries.length > 0) this.deps.log.append(hardState, entries);
    if (mustSync) {
      const bytes = entriesSize(entries);
      this.next ??= { bytes: 0, firstIndex: Infinity, hasNewTerm: false, messages: [] };
      this.next.hasNewTerm ||= hardState !== undefined && hardState.term !== this.term;
      this.next.firstIndex = Math.min(this.next.firstIndex, entries[0]?.index ?? Infinity);
      this.next.bytes += bytes;
      this.unsyncedBytes += bytes;
    }
    if (hardState !== undefined) this.term = hardState.term;
    const batch = this.next ?? this.syncing;
    if (batch === undefined) this.deps.deliver(messages);
    else for (const message of messages) addMessage(batch, message);
    if (this.syncing === undefined) this.startSync();
  }

  private startSync(): void {
    const { clock, log, onFatal } = this.deps;
    this.syncing = this.next;
    this.next = undefined;
    this.syncSinceMs = undefined;
    if (this.syncing === undefined) return;
    this.syncSinceMs = clock.nowMs();
    this.waitedMs = log.loopWaitMs ?? 0;
    log.sync().then(this.finishSync).catch(onFatal);
  }

  private readonly finishSync = (): void => {
    const { clock, log, deliver, onSynced } = this.deps;
    const batch = this.syncing as Batch;
    const tookMs = clock.nowMs() - (this.syncSinceMs as number);
    const waitMs = (log.loopWaitMs ?? 0) - this.waitedMs;
    this.unsyncedBytes -= batch.bytes;
    this.startSync();
    deliver(batch.messages);
    onSynced(tookMs, waitMs);
  };
}

/**
 * A newer message replaces an older message of the same type and receiver. So one acknowledgement covers the whole
 * batch, and a stalled disk collects only a few messages.
 */
function addMessage({ messages }: Batch, message: Message): void {
  const older = messages.findIndex(({ type, to }) => type === message.type && to === message.to);
  messages[older < 0 ? messages.length : older] = message;
}
