import { type Clock, type Logger, memberWarnings } from '@quorate/base';
import type { PeerMetrics } from './peer-metrics.ts';

export interface ActivityDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: PeerMetrics;
}

/** The connection state of a peer. Membership changes check it, and the choice of a new leader uses it. */
export class Activity {
  private readonly deps: ActivityDeps;
  private readonly id: bigint;
  private readonly hasStream: () => boolean;
  private activeSinceMs: number | undefined;

  /** @param hasStream tells whether a stream carries the messages to the peer */
  constructor(deps: ActivityDeps, id: bigint, hasStream: () => boolean = () => false) {
    this.hasStream = hasStream;
    this.deps = deps;
    this.id = id;
  }

  get sinceMs(): number | undefined {
    return this.activeSinceMs;
  }

  activate(): void {
    if (this.activeSinceMs !== undefined) return;
    this.activeSinceMs = this.deps.clock.nowMs();
    this.deps.logger.info('peer became active', { 'peer-id': this.id });
    this.deps.metrics.active(this.id).add(1);
  }

  /**
   * @param action the failed action, such as `dial`
   * @param source the channel on which it failed
   */
  deactivate(action: string, source: string, reason: string): void {
    const error = `failed to ${action} ${this.id.toString(16)} on ${source} (${reason})`;
    if (this.activeSinceMs === undefined) {
      this.deps.logger.debug('peer deactivated again', { 'peer-id': this.id, error });
      return;
    }
    this.activeSinceMs = undefined;
    this.deps.logger.warn(memberWarnings.peerInactive, { 'peer-id': this.id, error });
    this.deps.metrics.active(this.id).add(-1);
    this.deps.metrics.disconnected(this.id).add(1);
  }

  /** A single request has failed. Beside an open stream it does not count, because nothing would undo it. */
  requestFailed(action: string, source: string, reason: string): void {
    if (!this.hasStream()) this.deactivate(action, source, reason);
  }

  /** The peer was removed. It becomes inactive without a failure. */
  remove(): void {
    if (this.activeSinceMs === undefined) return;
    this.activeSinceMs = undefined;
    this.deps.metrics.active(this.id).add(-1);
  }
}
