import { type ByteSource, type Clock, concatBytes, Fifo } from '@quorate/base';

/** A message whose body is also a part of the messages to other streams. It is copied as late as possible. */
export class SharedMessage {
  readonly head: Uint8Array;
  readonly body: Uint8Array;

  constructor(head: Uint8Array, body: Uint8Array) {
    this.head = head;
    this.body = body;
  }

  get length(): number {
    return this.head.length + this.body.length;
  }

  join(): Uint8Array {
    return concatBytes([this.head, this.body]);
  }
}

export type PipedMessage = Uint8Array | SharedMessage | ByteSource;

/** Empty messages take memory too, so a pipe is also full with this many messages. */
const messagesMax = 4096;

/**
 * One direction of a local stream. Messages wait for a later turn, as they would in a socket, so a writer never runs
 * the reader's code.
 */
export class MessagePipe {
  onMessage: ((message: Uint8Array) => void) | null = null;
  /** Without it, `onMessage` gets a copy of a shared message. */
  onShared: ((message: SharedMessage) => void) | null = null;
  onSource: ((source: ByteSource) => void) | null = null;
  onEnd: (() => void) | null = null;
  onDrain: (() => void) | null = null;
  private readonly clock: Clock;
  private readonly highWaterBytes: number;
  private readonly messages = new Fifo<PipedMessage>();
  private bytes = 0;
  private paused = false;
  private scheduled = false;
  /** True if `write` or `hasCapacity` has returned false, and `onDrain` has to follow. */
  private needsDrain = false;
  private state: 'open' | 'ending' | 'closed' = 'open';

  constructor(clock: Clock, highWaterBytes: number) {
    this.clock = clock;
    this.highWaterBytes = highWaterBytes;
  }

  get queuedBytes(): number {
    return this.bytes;
  }

  /**
   * @param message the pipe owns it from then on
   * @returns false if the pipe is full
   */
  write(message: PipedMessage): boolean {
    if (this.state !== 'open') return true;
    this.messages.push(message);
    this.bytes += message.length;
    this.schedule();
    return this.hasCapacity();
  }

  /** Returns what `write` would return now. If it is false, `onDrain` follows. */
  hasCapacity(): boolean {
    if (this.bytes <= this.highWaterBytes && this.messages.length <= messagesMax) return true;
    this.needsDrain = true;
    return false;
  }

  /** Ends the stream after all written messages. */
  end(): void {
    if (this.state !== 'open') return;
    this.state = 'ending';
    this.schedule();
  }

  /** Discards the queued messages, and delivers the end even to a reader that has paused. */
  discard(): void {
    for (let one = this.messages.shift(); one !== undefined; one = this.messages.shift())
      if ('read' in one) one.close?.();
    this.bytes = 0;
    this.resume();
  }

  /** Discards the queued messages. No callback runs any more. */
  close(): void {
    this.discard();
    this.state = 'closed';
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    if (!this.paused) return;
    this.paused = false;
    this.schedule();
  }

  private schedule(): void {
    if (this.scheduled) return;
    this.scheduled = true;
    this.clock.defer(() => {
      this.scheduled = false;
      this.deliver();
    });
  }

  private deliver(): void {
    // Only the messages that are queued now are delivered. Otherwise a writer that never stops would block the event
    // loop.
    for (let left = this.messages.length; left > 0 && !this.paused; left--) {
      const message = this.messages.shift();
      // The reader has discarded the rest.
      if (message === undefined) break;
      this.bytes -= message.length;
      if ('read' in message) this.onSource?.(message);
      else if (!(message instanceof SharedMessage)) this.onMessage?.(message);
      else if (this.onShared === null) this.onMessage?.(message.join());
      else this.onShared(message);
    }
    if (this.state === 'closed') return;
    if (this.needsDrain && this.bytes * 2 <= this.highWaterBytes && this.messages.length * 2 <= messagesMax) {
      this.needsDrain = false;
      this.onDrain?.();
    }
    if (this.paused) return;
    if (this.messages.length > 0) {
      this.schedule();
    } else if (this.state === 'ending') {
      this.state = 'closed';
      this.onEnd?.();
    }
  }
}
