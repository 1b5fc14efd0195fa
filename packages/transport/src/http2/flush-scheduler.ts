import { type Clock, clearArray } from '@quorate/base';

/** An object that buffers output. */
export interface Flushable {
  flush(): void;
}

/** Flushes every connection with buffered output once per turn of the event loop. */
export class FlushScheduler {
  private pending: Flushable[] = [];
  /** An empty array for the next batch. */
  private spare: Flushable[] = [];
  private scheduled = false;
  private isFlushAnnounced = false;
  private readonly clock: Clock;
  private readonly run: () => void;

  constructor(clock: Clock) {
    this.clock = clock;
    this.run = () => {
      this.scheduled = false;
      this.flush();
    };
  }

  /** Schedules a flush. The caller adds a connection at most once between two flushes. */
  add(connection: Flushable): void {
    this.pending.push(connection);
    if (this.scheduled || this.isFlushAnnounced) return;
    this.scheduled = true;
    this.clock.defer(this.run);
  }

  /** The caller will call {@link flush} before it returns, so output until then needs no scheduled flush. */
  announceFlush(): void {
    this.isFlushAnnounced = true;
  }

  /** Flushes now instead of at the end of the turn. */
  flush(): void {
    this.isFlushAnnounced = false;
    const batch = this.pending;
    this.pending = this.spare;
    for (let i = 0; i < batch.length; i++) (batch[i] as Flushable).flush();
    clearArray(batch);
    this.spare = batch;
  }
}
