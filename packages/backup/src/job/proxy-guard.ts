import type { Clock, Timer } from '@quorate/base';
import type { ClusterHead } from './cluster-reads.ts';
import type { Scope } from './scope.ts';

/** The limit returns to its first value when no session has ended by silence for this time. */
const resetMs = 60_000;

/**
 * A gRPC proxy continues a watch after a restart of the members, whose disks may have been rolled back meanwhile. So
 * behind a proxy, each sign of a restart ends the session, and the next session proves the history again.
 */
export class ProxyGuard {
  private readonly clock: Clock;
  private readonly silenceMs: number;
  private limitMs: number;
  private silentAtMs = -Infinity;
  private session: { readonly scope: Scope; raftTerm?: number; timer?: Timer } | undefined;

  /** @param silenceMs is shorter than the time in which a proxy connects again */
  constructor(clock: Clock, silenceMs: number) {
    this.clock = clock;
    this.silenceMs = silenceMs;
    this.limitMs = silenceMs;
  }

  /** Guards a session until {@link release}. */
  guard(scope: Scope): void {
    this.session = { scope };
    this.expectProbe();
  }

  release(): void {
    this.session?.timer?.cancel();
    this.session = undefined;
  }

  /** Checks the response to a probe. @param isIdle is true if the job is neither behind nor saving a snapshot */
  probed({ raftTerm }: ClusterHead, isIdle: boolean): void {
    const { session } = this;
    if (session === undefined) return;
    session.raftTerm ??= raftTerm;
    if (isIdle && this.clock.nowMs() - this.silentAtMs > resetMs) this.limitMs = this.silenceMs;
    if (raftTerm === session.raftTerm) this.expectProbe();
    else session.scope.end(new Error('the members behind the proxy have held an election'));
  }

  probeFailed(error: unknown): void {
    this.session?.scope.end(error);
  }

  private expectProbe(): void {
    const { session, clock } = this;
    if (session === undefined) return;
    session.timer?.cancel();
    session.timer = clock.setTimer(this.limitMs, () => {
      // A large transfer delays the probes too, and must succeed in the end.
      this.limitMs *= 2;
      this.silentAtMs = clock.nowMs();
      session.scope.end(new Error('the members behind the proxy do not respond'));
    });
  }
}
