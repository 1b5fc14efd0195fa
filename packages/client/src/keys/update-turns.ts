import { type Clock, Deferred, type Timer } from '@quorate/base';
import { type CancelSignal, whenAborted } from '../cancel-signal.ts';
import { UnavailableError } from '../errors.ts';

/** The updates of one key. */
interface Queue {
  /** Each resolves when it is the first. */
  readonly turns: Set<Deferred>;
  /** The time at which an update has last had a response. */
  respondedMs: number;
  /** The time since which the first update waits for the program's function; Infinity if it does not. */
  changingSinceMs: number;
}

interface WaitOptions {
  readonly timeoutMs: number;
  readonly signal: CancelSignal | undefined;
}

/** Calls the program's function after the update has read the key. */
export type RunChange = <Value>(change: () => Value | PromiseLike<Value>) => Promise<Value>;

/** The updates wait no longer for a function of the program, which may itself wait for one of them. */
const changeMsMax = 1_000;

/**
 * Runs a client's updates of one key one after another, so that they do not conflict with each other. The turns only
 * save attempts: each write still compares the revision.
 */
export class UpdateTurns {
  private readonly clock: Clock;
  private readonly queues = new Map<string, Queue>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** @throws UnavailableError if the earlier updates get no response within the timeout */
  async run<Result>(
    key: Uint8Array,
    options: WaitOptions,
    update: (run: RunChange) => Promise<Result>,
  ): Promise<Result> {
    const name = key.join();
    const queue: Queue = this.queues.get(name) ?? { turns: new Set(), respondedMs: 0, changingSinceMs: Infinity };
    const turn = new Deferred();
    this.queues.set(name, queue);
    try {
      if (queue.turns.add(turn).size > 1) await this.wait(queue, turn, options);
      return await update(async (change) => {
        const [first] = queue.turns;
        queue.respondedMs = this.clock.nowMs();
        if (first === turn) queue.changingSinceMs = queue.respondedMs;
        try {
          return await change();
        } finally {
          if (first === turn) queue.changingSinceMs = Infinity;
          queue.respondedMs = this.clock.nowMs();
        }
      });
    } finally {
      queue.turns.delete(turn);
      const [next] = queue.turns;
      if (next === undefined) this.queues.delete(name);
      else next.resolve();
    }
  }

  private async wait(queue: Queue, turn: Deferred, { timeoutMs, signal }: WaitOptions): Promise<void> {
    const startMs = this.clock.nowMs();
    const patienceMs = Math.min(changeMsMax, timeoutMs);
    let timer: Timer | undefined;
    const check = () => {
      const nowMs = this.clock.nowMs();
      const leftMs = Math.max(startMs, queue.respondedMs) + timeoutMs - nowMs;
      if (nowMs - queue.changingSinceMs >= patienceMs) turn.resolve();
      else if (leftMs <= 0) turn.reject(new UnavailableError('an earlier update of the key gets no response'));
      else timer = this.clock.setTimer(Math.min(patienceMs, leftMs), check);
    };
    check();
    const forget = whenAborted(signal, turn.reject);
    await turn.promise.finally(() => {
      timer?.cancel();
      forget();
    });
  }
}
