import { type Clock, nextTurn } from '@quorate/base';
import type { RevisionWatch } from './revision-watch.ts';
import { timelineEnd } from './timeline-end.ts';
import type { TimelineWriter } from './timeline-writer.ts';

/** The watch ends when the builder is full for this time. */
const roomMs = 500;

/** Passes the events of the cluster to the writer of a timeline. */
export class ChangeFollower {
  /** The cluster has shown that it continues the timeline. */
  isProven: boolean;
  /** The time of the last response, or of the end of the last pause. It is Infinity during a pause. */
  activeMs: number;
  private readonly clock: Clock;
  private readonly watch: RevisionWatch;
  private readonly writer: TimelineWriter;

  /** @param isNew the timeline begins with this watch */
  constructor(clock: Clock, watch: RevisionWatch, writer: TimelineWriter, isNew: boolean) {
    this.clock = clock;
    this.watch = watch;
    this.writer = writer;
    this.isProven = isNew;
    this.activeMs = clock.nowMs();
  }

  /** Opens one watch after the other. @throws CodedError backup/timeline-end, and the errors of the client */
  async run(onProven: () => void): Promise<never> {
    const { writer } = this;
    if (!this.isProven && writer.builder.position.lastSum === undefined) throw timelineEnd('unproven');
    for (;;) {
      await this.follow(onProven).finally(() => writer.builder.dropPart());
      this.activeMs = Infinity;
      await writer.whenRoom(Infinity);
      this.activeMs = this.clock.nowMs();
    }
  }

  private async follow(onProven: () => void): Promise<void> {
    const { clock, watch, writer } = this;
    const { builder } = writer;
    const { revision } = builder.position;
    for await (const { first, parts, arrival, hasMore } of watch.open(builder.position)) {
      if (first !== undefined && builder.position.revision === revision)
        builder.position = { ...builder.position, ...first };
      for (const { events, isComplete } of parts) builder.addEvents(events, isComplete, arrival);
      await (hasMore ? Promise.all([builder.compressed(), nextTurn(clock)]) : builder.compressed());
      this.activeMs = clock.nowMs();
      if (first !== undefined && !this.isProven) {
        this.isProven = true;
        onProven();
      }
      // A watch that waits for the target would fall behind.
      if (!hasMore && !(await writer.whenRoom(roomMs))) return watch.fallBehind();
    }
  }
}
