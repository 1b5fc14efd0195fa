import { GrpcStatus, services } from '@quorate/api';
import { type RefreshableTimer, setRefreshableTimer } from '@quorate/base';
import { nodeClock } from '@quorate/base/node';
import { type Client, callPolicies, EtcdError } from '@quorate/client';
import { describeFailure } from './call-failure.ts';
import { noTimeoutMs } from './connection-settings.ts';
import type { Session } from './session.ts';

const { Check } = services.Health.methods;
/** gRPC uses this value for a timeout of 0. */
const defaultTimeoutMs = 20_000;

/**
 * Detects that the member of a stream has stopped responding, for streams that no other member can continue. It sends a
 * probe after `--keepalive-time` without data, and waits `--keepalive-timeout` for the response. A member that is only
 * slow responds to the probe.
 */
export class Keepalive {
  private readonly session: Session;
  private readonly client: Client;
  private readonly onLost: (error: EtcdError) => void;
  private timer: RefreshableTimer | undefined;
  private messageCount = 0;

  constructor(session: Session, client: Client, onLost: (error: EtcdError) => void) {
    this.session = session;
    this.client = client;
    this.onLost = onLost;
    const idleMs = session.flags.durationMs('keepalive-time');
    if (idleMs > 0) this.timer = setRefreshableTimer(nodeClock, idleMs, () => void this.probe());
  }

  /** Records that the member has sent something. */
  received(): void {
    this.messageCount++;
    this.timer?.refresh();
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = undefined;
  }

  private async probe(): Promise<void> {
    const {
      client,
      session: { flags },
    } = this;
    const countBefore = this.messageCount;
    const givenMs = Math.ceil(flags.durationMs('keepalive-timeout'));
    const timeoutMs = givenMs > 0 ? Math.min(givenMs, noTimeoutMs) : defaultTimeoutMs;
    const hasResponded = await client
      .call(Check, Check.request.create({}), { timeoutMs, policy: callPolicies.localRead })
      .then(
        () => true,
        (error: unknown) => !describeFailure(error).isTimeout,
      );
    if (this.timer === undefined || this.messageCount !== countBefore) return;
    if (hasResponded) this.received();
    else
      this.onLost(
        new EtcdError('keepalive ping failed to receive ACK within timeout', { code: GrpcStatus.Unavailable }),
      );
  }
}
