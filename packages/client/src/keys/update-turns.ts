import { type Clock, Deferred, latin1FromBytes, type Timer } from '@quorate/base';
import { whenAborted } from '../cancel-signal.ts';
import type { CallOptions } from '../connection/call-types.ts';

/** The updates of one key. */
interface Queue {
  /** Each resolves when it is the first. */
  readonly turns: Set<Deferred>;
  /** The time at which an update has last read the key. */
  readMs: number;
}

/** Calls the program's function after the update has read the key. */
export type RunChange = <Value>(change: () => Value | PromiseLike<Value>) => Promise<Value>;

/** An update loses its turn if the program's function takes longer, because that may itself wait for an update. */
const changeMsMax = 1_000;

/**
 * Runs a client's updates of one key one after another, so that they do not conflict with each other. The turns only
 * save attempts: each write still compares the revision.
 */
export class UpdateTurns {
  private readonly clock: Clock;
  private readonly defaultTimeoutMs: number;
  private readonly queues = new Map<string, Queue>();

  constructor(clock: Clock, defaultTimeoutMs: number) {
    this.clock = clock;
    this.defaultTimeoutMs = defaultTimeoutMs;
  }

  async run<Result>(
    key: Uint8Array,
    options: CallOptions,
    update: (run: RunChange) => Promise<Result>,
  ): Promise<Result> {
    const name = latin1FromBytes(key);
    const queue: Queue = this.queues.get(name) ?? { turns: new Set(), readMs: 0 };
    const turn = new Deferred();
    const leave = () => {
      if (!queue.turns.delete(turn)) return;
      const [next] = queue.turns;
      if (next === undefined) this.queues.delete(name);
      else next.resolve();
    };
    this.queues.set(name, queue);
    try {
      if (queue.turns.add(turn).size > 1) await this.wait(queue, turn, options);
      return await update(async (change) => {
        queue.readMs = this.clock.nowMs();
        const timer = this.clock.setTimer(changeMsMax, leave);
        try {
          return await change();
        } finally {
          timer.cancel();
        }
      });
    } finally {
      leave();
    }
  }

  /**
   * After its timeout, an update continues without a turn. The default timeout counts only while the queue stands
   * still.
   */
  private async wait(queue: Queue, turn: Deferred, { timeoutMs, signal }: CallOptions): Promise<void> {
    const startMs = this.clock.nowMs();
    let timer: Timer | undefined;
    const check = () => {
      const sinceMs = timeoutMs === undefined ? Math.max(startMs, queue.readMs) : startMs;
      const leftMs = sinceMs + (timeoutMs ?? this.defaultTimeoutMs) - this.clock.nowMs();
      if (leftMs > 0) timer = this.clock.setTimer(leftMs, check);
      else turn.resolve();
    };
    check();
    const forget = whenAborted(signal, turn.reject);
    await turn.promise.finally(() => {
      timer?.cancel();
      forget();
    });
  }
}
