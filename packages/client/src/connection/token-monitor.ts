import type { Clock, Timer } from '@quorate/base';
import type { EndpointConnection } from './endpoint-connection.ts';

const responseWaitMs = 1_000;

/**
 * Notices a token that a member neither accepts nor rejects. A simple token contains an index of the log, and a
 * restored cluster, whose log is short, waits for that index. A login after every lost connection would instead flood a
 * cluster with password checks at a failover.
 */
export class TokenMonitor {
  private readonly clock: Clock;
  private readonly known = new WeakSet<EndpointConnection>();
  /** The new connections on which no call with the token has had a response. */
  private readonly timers = new Map<EndpointConnection, Timer>();
  private isClosed = false;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Records a call. @param renew replaces the token; undefined for a token that is known to be good */
  sent(connection: EndpointConnection, renew: (() => Promise<void>) | undefined): void {
    if (this.isClosed || this.known.has(connection)) return;
    this.known.add(connection);
    if (renew === undefined) return;
    const restartCalls = () => {
      if (!this.timers.delete(connection)) return;
      for (const movable of [...connection.movables])
        if (movable.needsLeader) movable.move('the member does not respond to the token');
    };
    const tryAtNextCall = () => {
      if (this.timers.delete(connection)) this.known.delete(connection);
    };
    const onSilence = () => void renew().then(restartCalls, tryAtNextCall);
    this.timers.set(connection, this.clock.setTimer(responseWaitMs, onSilence));
  }

  responded(connection: EndpointConnection): void {
    this.timers.get(connection)?.cancel();
    this.timers.delete(connection);
  }

  close(): void {
    this.isClosed = true;
    for (const connection of [...this.timers.keys()]) this.responded(connection);
  }
}
