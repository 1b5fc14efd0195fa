import { errorSymbolOf, services } from '@quorate/api';
import type { Clock, Timer } from '@quorate/base';
import type { UnaryCallback } from '@quorate/transport';
import type { Channel } from './channel.ts';
import type { EndpointConnection } from './endpoint-connection.ts';
import { isEndpointFailure } from './failure.ts';

export interface SilenceOptions {
  /** A server that has sent nothing for this time, although calls wait for it, gets a probe. */
  readonly silentMs: number;
  /** The same while only streams are open, which may have nothing to send. */
  readonly keepaliveMs: number;
  /** A server that has not responded to the probe after this time counts as lost. */
  readonly probeMs: number;
}

interface SilenceEvents {
  /** The server has not responded to the probe. */
  onSilent(): void;
  /** The silent server has sent something. */
  onHeard(): void;
  /** The endpoint responds, but cannot process requests. */
  onUnusable(connection: EndpointConnection, problem: string): void;
}

/**
 * All servers respond to this method, without authentication. It is no HTTP/2 PING, of which etcd accepts one in five
 * seconds.
 */
const probePath = services.Health.methods.Check.path;
const emptyRequest = new Uint8Array(0);
const requireLeader = [['hasleader', 'true']] as const;

/** Sends a health check, which a member without a leader rejects. */
export function sendProbe(channel: Channel, timeoutMs: number, callback: UnaryCallback): void {
  channel.unaryCallback(probePath, emptyRequest, { timeoutMs, metadata: requireLeader }, callback);
}

/**
 * Detects that a server no longer responds although its connection is open: its machine or the network failed, or it is
 * suspended.
 */
export class SilenceMonitor {
  private readonly clock: Clock;
  private readonly options: SilenceOptions;
  private readonly events: SilenceEvents;
  private connection: EndpointConnection | undefined;
  private timer: Timer | undefined;
  private probeSentMs: number | undefined;
  private isSilent = false;

  constructor(clock: Clock, options: SilenceOptions, events: SilenceEvents) {
    this.clock = clock;
    this.options = options;
    this.events = events;
  }

  /** Watches this connection from now on. */
  watch(connection: EndpointConnection): void {
    if (this.connection === connection && !this.isSilent) return;
    this.connection = connection;
    this.probeSentMs = undefined;
    this.isSilent = false;
    this.start();
  }

  /** Checks the connection until it has no active calls. */
  start(): void {
    if (this.timer !== undefined) return;
    // The check runs after the data that has arrived meanwhile, because the event loop may have been blocked.
    this.timer = this.clock.setTimer(this.options.silentMs / 2, () => this.clock.defer(() => this.tick()));
  }

  stop(): void {
    this.timer?.cancel();
    this.connection = undefined;
  }

  private tick(): void {
    this.timer = undefined;
    const { connection } = this;
    if (connection === undefined || connection.channel.activeCalls === 0) return;
    this.start();
    this.check(connection);
  }

  private check(connection: EndpointConnection): void {
    const { channel } = connection;
    const nowMs = this.clock.nowMs();
    if (this.isSilent) {
      if (channel.lastReadMs < (this.probeSentMs ?? 0)) return;
      this.isSilent = false;
      this.probeSentMs = undefined;
      this.events.onHeard();
      return;
    }
    if (this.probeSentMs !== undefined) {
      if (channel.lastReadMs >= this.probeSentMs) this.probeSentMs = undefined;
      else if (nowMs - this.probeSentMs >= this.options.probeMs) {
        this.isSilent = true;
        this.events.onSilent();
      }
      return;
    }
    const limitMs = connection.pendingCalls > 0 ? this.options.silentMs : this.options.keepaliveMs;
    if (nowMs - channel.lastReadMs >= limitMs) this.probe(connection, nowMs);
  }

  private probe(connection: EndpointConnection, nowMs: number): void {
    this.probeSentMs = nowMs;
    sendProbe(connection.channel, this.options.keepaliveMs * 2, (code, message) => {
      // Any other response shows that the server works, also an error. The connection notes when it has received data.
      if (errorSymbolOf(message) === 'ErrGRPCNoLeader' || isEndpointFailure(code, message))
        this.events.onUnusable(connection, message);
    });
  }
}
