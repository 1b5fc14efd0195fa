/** The state that all connections from one host share, because a proxy spreads the calls of a client over them. */
export class PeerHost {
  /** True once a connection of the host was blocked. */
  isProxy = false;
  /** The last time at which a long message of the host made progress. */
  progressMs = 0;
  /** The last time at which a connection of the host was blocked. */
  blockedMs = 0;
  /** The connection that may borrow from the second half of the memory. */
  borrower: object | 'all' | undefined = undefined;
}

/**
 * Finds out whether messages that wait for their windows block the messages that have their windows.
 *
 * A gRPC client has the whole message, and sends it as soon as it has the window. On a slow link, or after a pause, its
 * acknowledgement of a later frame therefore arrives with the data. A peer that acknowledges the frame and then sends
 * nothing does not have the data. It is a proxy that cannot read from its own client.
 */
export class ProxyDetector {
  /** The last time at which a message with a window made progress. */
  progressMs = 0;
  private state: 'receiving' | 'silent' | 'asked' | 'answered' | 'silentAgain' | 'blocked' = 'receiving';

  get isBlocked(): boolean {
    return this.state === 'blocked';
  }

  onProgress(nowMs: number): void {
    this.state = 'receiving';
    this.progressMs = nowMs;
  }

  onAcknowledgement(): void {
    if (this.state === 'asked') this.state = 'answered';
  }

  /** Counts one check. Returns true if the caller must now ask the peer for an acknowledgement. */
  check(): boolean {
    const wasSilent = this.state === 'silent';
    this.state = stateAfterCheck[this.state];
    return wasSilent;
  }
}

/** A check can directly follow the data or the acknowledgement, so only the second check proves a silence. */
const stateAfterCheck = {
  receiving: 'silent',
  silent: 'asked',
  asked: 'asked',
  answered: 'silentAgain',
  silentAgain: 'blocked',
  blocked: 'blocked',
} as const;
