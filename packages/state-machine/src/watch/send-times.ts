import { type Clock, type Counter, exponentialBounds, type Histogram, type Metrics } from '@quorate/base';

const bounds = exponentialBounds(0.001, 2, 14);

/**
 * Measures how long it takes to encode and queue the responses of the watch streams, under the metric names of etcd's
 * send loop. Responses with the same events are measured together, and each counts with their mean.
 */
export class SendTimes {
  private readonly clock: Clock;
  private readonly responses: Histogram;
  private readonly events: Histogram;
  private readonly controls: Histogram;
  private readonly progress: Histogram;
  private readonly eventCounter: Counter;
  private startMs = 0;
  private responseCount = 0;
  private eventCount = 0;

  constructor(clock: Clock, metrics: Metrics) {
    this.clock = clock;
    const histogram = (name: string, help: string) =>
      metrics.histogram(`etcd_debugging_server_watch_send_loop_${name}_seconds`, help, bounds);
    this.responses = histogram('watch_stream_duration', 'Time to make and queue a response with events');
    this.events = histogram(
      'watch_stream_duration_per_event',
      'Time to make and queue a watch response, divided by the number of its events',
    );
    this.controls = histogram('control_stream_duration', 'Time to make and queue a response without events');
    this.progress = histogram('progress_duration', 'Time of one round of progress notifications on a stream');
    this.eventCounter = metrics.counter('etcd_debugging_mvcc_events_total', 'Watch events queued for sending');
  }

  /** Starts the measurement of responses that have the same events. */
  begin(): void {
    this.startMs = this.clock.nowMs();
    this.responseCount = 0;
    this.eventCount = 0;
  }

  /** Counts one queued response. */
  sent(events: number): void {
    this.responseCount++;
    this.eventCount += events;
  }

  /** Counts events whose time depends on the client. */
  sentSlowly(events: number): void {
    this.eventCounter.add(events);
  }

  end(): void {
    if (this.responseCount === 0) return;
    const seconds = this.secondsSince(this.startMs);
    this.responses.observe(seconds / this.responseCount, this.responseCount);
    this.events.observe(seconds / this.eventCount, this.responseCount);
    this.eventCounter.add(this.eventCount);
  }

  /** Measures `send`, which sends a response without events. */
  control(send: () => void): void {
    this.measure(this.controls, send);
  }

  /** Measures `send`, which sends the due progress notifications of a stream. */
  progressRound(send: () => void): void {
    this.measure(this.progress, send);
  }

  private measure(histogram: Histogram, action: () => void): void {
    const startMs = this.clock.nowMs();
    action();
    histogram.observe(this.secondsSince(startMs));
  }

  private secondsSince(ms: number): number {
    return (this.clock.nowMs() - ms) / 1000;
  }
}
