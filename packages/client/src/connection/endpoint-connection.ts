import type { Reason } from '@quorate/base';
import type { Channel } from './channel.ts';

/** An address of the cluster, with what the client has learned about it. */
export interface Endpoint {
  readonly url: string;
  /** Until then, other endpoints are better. */
  avoidUntilMs: number;
  /** Why the last attempt to use the endpoint failed; empty if it did not. */
  problem: string;
  /** The kind of `problem`, if a connection has failed. */
  kind?: Reason | undefined;
}

/** A call or stream that moves to another connection when this one stops responding. */
export interface Movable {
  readonly needsLeader: boolean;
  /** A move ends it for good, although it works without a leader, as a snapshot does. */
  readonly isBoundToMember?: boolean;
  /**
   * What happens when the client wants to leave an endpoint that works but is slow. A write stays until its response. A
   * stream that nobody opens again blocks the move.
   */
  readonly onSlowEndpoint: 'moves' | 'stays' | 'blocks';
  move(problem: string): void;
}

/** One connection to an endpoint, from the first attempt until it is closed. */
export class EndpointConnection {
  readonly endpoint: Endpoint;
  readonly channel: Channel;
  readonly movables = new Set<Movable>();
  /** The number of unary calls that wait for a response. */
  pendingCalls = 0;
  private onFinished: (() => void) | undefined;
  /** Why the client has closed the connection while calls were active; undefined before that. */
  closeReason: string | undefined;

  constructor(endpoint: Endpoint, channel: Channel) {
    this.endpoint = endpoint;
    this.channel = channel;
  }

  /** Moves everything that can continue on another connection. Writes stay and wait for their responses. */
  moveAll(problem: string): void {
    for (const movable of [...this.movables]) movable.move(problem);
  }

  /** Ends the active calls. */
  close(reason: string): void {
    this.closeReason = reason;
    this.channel.close();
  }

  callEnded(): void {
    if (--this.pendingCalls === 0) this.onFinished?.();
  }

  /** Calls `onFinished` when no unary call waits for a response. */
  whenFinished(onFinished: () => void): void {
    if (this.pendingCalls === 0) onFinished();
    else this.onFinished = onFinished;
  }
}
