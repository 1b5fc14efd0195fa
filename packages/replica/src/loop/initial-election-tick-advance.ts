import type { Clock, Logger, Timer } from '@quorate/base';
import { formatDuration } from '@quorate/text-formats';

export interface InitialElectionTickAdvanceDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly memberId: bigint;
  readonly isSoleMember: () => boolean;
  /** Returns the number of other members that are connected. */
  readonly activePeers: () => number;
  readonly hasLeader: () => boolean;
  /** Advances raft's election timer by this number of ticks. */
  readonly advance: (ticks: number) => void;
}

export interface InitialElectionTickAdvanceOptions {
  readonly electionMs: number;
  readonly heartbeatMs: number;
  readonly initialElectionTickAdvance: boolean;
}

const checkIntervalMs = 50;
/**
 * The ticks are advanced only if at least two other members are connected within this time. The value is the same as in
 * etcd.
 */
const peerWaitMs = 5_000;

/**
 * Skips most of the first election timeout once at least two other members are connected. If the cluster has a leader,
 * its heartbeat has arrived by then; otherwise the election need not wait. Two ticks remain for messages in flight.
 */
export class InitialElectionTickAdvance {
  private readonly deps: InitialElectionTickAdvanceDeps;
  private readonly options: InitialElectionTickAdvanceOptions;
  private timer: Timer | undefined;

  constructor(deps: InitialElectionTickAdvanceDeps, options: InitialElectionTickAdvanceOptions) {
    this.deps = deps;
    this.options = options;
  }

  start(): void {
    const { isSoleMember, logger, memberId } = this.deps;
    const fields = { 'local-member-id': memberId, ...this.fields };
    if (isSoleMember()) {
      // The replica starts the election at once.
      logger.info('started as single-node; fast-forwarding election ticks', fields);
    } else if (this.options.initialElectionTickAdvance) {
      logger.info('starting initial election tick advance', fields);
      this.checkPeers(peerWaitMs / checkIntervalMs);
    } else logger.info('skipping initial election tick advance', fields);
  }

  stop(): void {
    this.timer?.cancel();
  }

  private get fields(): Readonly<Record<string, unknown>> {
    return { 'election-ticks': this.electionTicks, 'election-timeout': formatDuration(this.options.electionMs) };
  }

  private get electionTicks(): number {
    return Math.floor(this.options.electionMs / this.options.heartbeatMs);
  }

  private checkPeers(times: number): void {
    if (times === 0) return;
    this.timer = this.deps.clock.setTimer(checkIntervalMs, () => {
      const { logger, memberId, activePeers, hasLeader, advance } = this.deps;
      if (hasLeader()) return;
      const active = activePeers();
      if (active <= 1) {
        this.checkPeers(times - 1);
        return;
      }
      const ticks = this.electionTicks - 2;
      logger.info('initialized peer connections; fast-forwarding election ticks', {
        'local-member-id': memberId,
        'forward-ticks': ticks,
        'forward-duration': formatDuration(ticks * this.options.heartbeatMs),
        ...this.fields,
        'active-remote-members': active,
      });
      advance(ticks);
    });
  }
}
