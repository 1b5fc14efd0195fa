import { errors } from '@quorate/api';
import type { Clock, Logger, Timer } from '@quorate/base';
import type { RawNode } from '@quorate/raft';
import { formatDuration } from '@quorate/text-formats';

export interface LeaderTransferDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly memberId: bigint;
  readonly withNode: (action: (node: RawNode) => void) => void;
  readonly leader: () => bigint;
}

interface PendingTransfer {
  readonly to: bigint;
  readonly resolve: (isDone: boolean) => void;
  readonly timer: Timer;
}

/** Transfers the leadership to another member and waits until that member leads. */
export class LeaderTransfer {
  private readonly deps: LeaderTransferDeps;
  private readonly pending = new Set<PendingTransfer>();

  constructor(deps: LeaderTransferDeps) {
    this.deps = deps;
  }

  /**
   * Transfers the leadership to the voter `to`. Call it only on the leader. Resolves with whether `to` leads before the
   * timeout.
   */
  move(to: bigint, timeoutMs: number): Promise<boolean> {
    const { clock, logger, memberId, withNode, leader } = this.deps;
    const ownId = { 'local-member-id': memberId };
    const [from, sinceMs] = [leader(), clock.nowMs()];
    logger.info('leadership transfer starting', {
      ...ownId,
      'current-leader-member-id': from,
      'transferee-member-id': to,
    });
    return new Promise<boolean>((resolve) => {
      const transfer: PendingTransfer = {
        to,
        resolve,
        timer: clock.setTimer(timeoutMs, () => this.end(transfer, false)),
      };
      this.pending.add(transfer);
      withNode((node) => node.transferLeader(to));
      this.leaderChanged(leader());
    }).then((isDone) => {
      const took = formatDuration(clock.nowMs() - sinceMs);
      const fields = { ...ownId, 'old-leader-member-id': from, 'new-leader-member-id': to, took };
      if (isDone) logger.info('leadership transfer finished', fields);
      else logger.warn('leadership transfer failed', { ...fields, error: errors.ErrGRPCTimeout.message });
      return isDone;
    });
  }

  leaderChanged(leader: bigint): void {
    for (const transfer of this.pending) if (transfer.to === leader) this.end(transfer, true);
  }

  private end(transfer: PendingTransfer, isDone: boolean): void {
    this.pending.delete(transfer);
    transfer.timer.cancel();
    transfer.resolve(isDone);
  }
}
