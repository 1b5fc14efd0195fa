import { errors } from '@quorate/api';
import type { Clock, Logger, Timer } from '@quorate/base';
import { formatDuration } from '@quorate/text-formats';

export interface LeaderTransferDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly memberId: bigint;
  /** Returns false if the member cannot take over now. */
  readonly startTransfer: (to: bigint) => boolean;
  readonly leader: () => bigint;
}

interface PendingTransfer {
  readonly to: bigint;
  readonly endMs: number;
  readonly isHopeless: () => boolean;
  readonly resolve: (isDone: boolean) => void;
  isStarted: boolean;
  timer?: Timer;
}

/** Transfers the leadership to another member and waits until that member leads. */
export class LeaderTransfer {
  private readonly deps: LeaderTransferDeps;
  private readonly heartbeatMs: number;
  private readonly pending = new Set<PendingTransfer>();

  constructor(deps: LeaderTransferDeps, heartbeatMs: number) {
    this.deps = deps;
    this.heartbeatMs = heartbeatMs;
  }

  /**
   * Transfers the leadership to the voter `to` as soon as it can take over. Call it only on the leader. Resolves with
   * whether `to` leads before the timeout.
   * @param isHopeless ends the wait early
   */
  async move(to: bigint, timeoutMs: number, isHopeless = () => false): Promise<boolean> {
    const { clock, logger, memberId, leader } = this.deps;
    const ownId = { 'local-member-id': memberId };
    const [from, sinceMs] = [leader(), clock.nowMs()];
    logger.info('leadership transfer starting', {
      ...ownId,
      'current-leader-member-id': from,
      'transferee-member-id': to,
    });
    const isDone = await new Promise<boolean>((resolve) => {
      const transfer: PendingTransfer = { to, endMs: sinceMs + timeoutMs, isHopeless, resolve, isStarted: false };
      this.pending.add(transfer);
      this.pursue(transfer);
      this.leaderChanged(leader());
    });
    const took = formatDuration(clock.nowMs() - sinceMs);
    const fields = { ...ownId, 'old-leader-member-id': from, 'new-leader-member-id': to, took };
    if (isDone) logger.info('leadership transfer finished', fields);
    else logger.warn('leadership transfer failed', { ...fields, error: errors.ErrGRPCTimeout.message });
    return isDone;
  }

  leaderChanged(leader: bigint): void {
    for (const transfer of this.pending) if (transfer.to === leader) this.end(transfer, true);
  }

  /** Each heartbeat tells the leader whether the member can take over. */
  private pursue(transfer: PendingTransfer): void {
    const { clock, memberId, leader, startTransfer } = this.deps;
    const remainingMs = transfer.endMs - clock.nowMs();
    if (remainingMs <= 0 || transfer.isHopeless()) {
      this.end(transfer, false);
      return;
    }
    transfer.isStarted ||= leader() === memberId && startTransfer(transfer.to);
    transfer.timer = clock.setTimer(Math.min(remainingMs, this.heartbeatMs), () => this.pursue(transfer));
  }

  private end(transfer: PendingTransfer, isDone: boolean): void {
    this.pending.delete(transfer);
    transfer.timer?.cancel();
    transfer.resolve(isDone);
  }
}
