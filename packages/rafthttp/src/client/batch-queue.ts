import { type Clock, Fifo, type Timer } from '@quorate/base';

export interface BatchQueueDeps<Item> {
  readonly clock: Clock;
  /** Sends a batch, and resolves when its request has ended. It never rejects. */
  readonly send: (batch: readonly Item[]) => Promise<void>;
}

export interface BatchQueueOptions {
  readonly itemsPerBatchMax: number;
  readonly inFlightMax: number;
  /** Each request in flight adds this time to the pause between two requests. */
  readonly pauseMs: number;
}

/**
 * Collects items into batches. The slower the responses are, the fewer and larger the batches become. A request that
 * hangs delays the next batch only by a pause.
 */
export class BatchQueue<Item> {
  private readonly deps: BatchQueueDeps<Item>;
  private readonly options: BatchQueueOptions;
  private readonly items = new Fifo<Item>();
  private inFlight = 0;
  private sentMs = 0;
  private timer: Timer | undefined;

  constructor(deps: BatchQueueDeps<Item>, options: BatchQueueOptions) {
    this.deps = deps;
    this.options = options;
  }

  add(item: Item): void {
    this.items.push(item);
    if (this.items.length === 1) this.deps.clock.defer(() => this.maybeSend());
  }

  private maybeSend(): void {
    const { clock, send } = this.deps;
    const { itemsPerBatchMax, inFlightMax, pauseMs } = this.options;
    this.timer?.cancel();
    while (this.items.length > 0 && this.inFlight < inFlightMax) {
      const waitMs = this.sentMs + this.inFlight * pauseMs - clock.nowMs();
      if (waitMs > 0) {
        this.timer = clock.setTimer(waitMs, () => this.maybeSend());
        return;
      }
      this.sentMs = clock.nowMs();
      this.inFlight++;
      const length = Math.min(this.items.length, itemsPerBatchMax);
      void send(Array.from({ length }, () => this.items.shift() as Item)).then(() => {
        this.inFlight--;
        this.maybeSend();
      });
    }
  }
}
