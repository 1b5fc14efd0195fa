import { sleep, waitUntil } from '@quorate/harness';
import { ALL_KEYS } from '../grpc/requests.ts';
import type { Message } from '../grpc/services.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { compareHistories, type KeyEvent, toKeyEvent } from './history.ts';

const STREAM_SLICE_MS = 200;
const RETRY_MS = 50;
const CATCH_UP_MS = 30_000;

/** A client that watches all keys. When its member is not available, it resumes on another one. */
export class WatchLog {
  readonly name: string;
  readonly problems: string[] = [];
  /** The number of times it resumed on another member. */
  resumed = 0;
  private readonly events: KeyEvent[] = [];
  private readonly members: () => readonly ClusterMember[];
  private readonly running: Promise<void>;
  private member: ClusterMember;
  private stopping = false;

  /**
   * @param member the first member; the watch must start before the first write
   * @param members returns the members that it may use
   */
  constructor(member: ClusterMember, members: () => readonly ClusterMember[]) {
    this.name = `watcher started on ${member.name}`;
    this.member = member;
    this.members = members;
    this.running = this.run();
  }

  private get lastRevision(): number {
    return this.events.at(-1)?.revision ?? 0;
  }

  private async run(): Promise<void> {
    for (let tried = 0; !this.stopping; tried++) {
      const members = this.members();
      if (!members.includes(this.member)) this.member = members[tried % members.length] ?? this.member;
      await this.watch(this.member);
      if (this.stopping) return;
      this.resumed++;
      await sleep(RETRY_MS);
    }
  }

  /** Reads one stream until it ends. */
  private async watch(member: ClusterMember): Promise<void> {
    const call = member.connection.duplex('Watch.Watch');
    call.send({ create_request: { ...ALL_KEYS, start_revision: this.lastRevision + 1 } });
    let read = 0;
    const processMessages = (): boolean => {
      for (; read < call.received.length; read++) this.processMessages(call.received[read] as Message, member);
      return false;
    };
    while (!this.stopping && call.end === undefined) await call.until(processMessages, STREAM_SLICE_MS);
    call.cancel();
  }

  private processMessages(message: Message, member: ClusterMember): void {
    if (message.canceled === true) this.problems.push(`${member.name} cancelled the watch: ${message.cancel_reason}`);
    const events = (message.events as Message[]).map(toKeyEvent);
    const first = events[0];
    if (first !== undefined && first.revision <= this.lastRevision) {
      this.problems.push(`${member.name} sent revision ${first.revision} after ${this.lastRevision}`);
    }
    this.events.push(...events);
  }

  /** Waits for the last event of `history`, stops, and returns the differences. */
  async finish(history: readonly KeyEvent[]): Promise<string[]> {
    const target = history.at(-1)?.revision ?? 0;
    const caughtUp = (): boolean => this.lastRevision >= target;
    await waitUntil('the last event', CATCH_UP_MS, caughtUp).catch(() => undefined);
    await this.stop();
    return [...this.problems.slice(0, 5), ...compareHistories(history, this.events)];
  }

  async stop(): Promise<void> {
    this.stopping = true;
    await this.running;
  }
}
