import type { Socket } from 'node:net';

export interface HandshakeLimits {
  /** This many handshakes run at the same time. Each may block the event loop for about two milliseconds. */
  readonly activeMax: number;
  /**
   * A handshake that has waited for its client for this time does not count as active any more. Otherwise slow clients
   * would delay the others.
   */
  readonly stallMs: number;
  /** The number of unfinished handshakes, including the stalled ones. They take more memory than waiting sockets. */
  readonly startedMax: number;
  /** The number of connections that wait or are in a handshake. Further ones are closed. */
  readonly pendingMax: number;
  /** The time after which a handshake counts as ended in any case. */
  readonly timeoutMs: number;
}

export interface HandshakeQueueDeps {
  /** Runs before handshakes start. It reads the files that have changed. */
  readonly prepare: () => Promise<void>;
  readonly start: (socket: Socket) => void;
  /** Receives a connection before the queue closes it, because too many are pending. */
  readonly onRejected: (socket: Socket) => void;
  /** Resolves after the event loop has processed other events. */
  readonly pause: () => Promise<void>;
  readonly nowMs: () => number;
}

/** Starts only a few TLS handshakes at a time, so that a thousand reconnecting clients do not block the event loop. */
export class HandshakeQueue {
  private readonly deps: HandshakeQueueDeps;
  private readonly limits: HandshakeLimits;
  private readonly waiting: Socket[] = [];
  /**
   * The start times of the active handshakes, the oldest first. Only their number matters, so an end removes any of
   * them.
   */
  private readonly startTimes: number[] = [];
  private isRunning = false;

  constructor(deps: HandshakeQueueDeps, limits: HandshakeLimits) {
    this.deps = deps;
    this.limits = limits;
  }

  get pending(): number {
    return this.waiting.length + this.startTimes.length;
  }

  add(socket: Socket): void {
    this.removeExpired();
    if (this.pending >= this.limits.pendingMax) {
      this.deps.onRejected(socket);
      socket.destroy();
      return;
    }
    // Until TLS uses the socket, its errors would have no other listener.
    socket.on('error', ignore);
    this.waiting.push(socket);
    if (!this.isRunning) void this.run();
  }

  /** A handshake has ended, successfully or not. */
  onHandshakeEnd(): void {
    this.startTimes.shift();
  }

  private async run(): Promise<void> {
    this.isRunning = true;
    while (this.waiting.length > 0) {
      await this.deps.prepare();
      this.removeExpired();
      const { activeMax, startedMax } = this.limits;
      const capacity = Math.min(activeMax - this.active(), startedMax - this.startTimes.length);
      for (const socket of this.waiting.splice(0, Math.max(0, capacity))) this.start(socket);
      if (this.waiting.length > 0) await this.deps.pause();
    }
    this.isRunning = false;
  }

  private active(): number {
    const stalled = this.deps.nowMs() - this.limits.stallMs;
    return this.startTimes.length - this.startTimes.findLastIndex((ms) => ms <= stalled) - 1;
  }

  private start(socket: Socket): void {
    if (socket.destroyed) return;
    socket.off('error', ignore);
    this.startTimes.push(this.deps.nowMs());
    this.deps.start(socket);
  }

  /** If the end of a handshake is never reported, it must not count forever. */
  private removeExpired(): void {
    const oldest = this.deps.nowMs() - this.limits.timeoutMs;
    while (this.startTimes.length > 0 && (this.startTimes[0] as number) < oldest) this.startTimes.shift();
  }
}

function ignore(): void {}
