import { errorSymbolOf } from '@quorate/api';
import { backoffMs, type Clock, nextBelow, type Random, type Reason, type Timer } from '@quorate/base';
import { UnavailableError } from '../errors.ts';
import type { Outage } from '../outage.ts';
import type { ClientDeps } from './channel.ts';
import { type Endpoint, EndpointConnection } from './endpoint-connection.ts';
import { LatencyMonitor } from './latency-monitor.ts';
import { SilenceMonitor, type SilenceOptions } from './silence-monitor.ts';

export interface BalancerOptions extends SilenceOptions {
  /** If an endpoint has not responded after this time, the client also connects to the next one. */
  readonly nextEndpointMs: number;
  /** The pause after all endpoints have failed. It doubles up to `retryMsMax`. */
  readonly retryMsMin: number;
  readonly retryMsMax: number;
  /** The time for which an endpoint without a leader is used only if there is no other. */
  readonly avoidMs: number;
  /** Writes that wait for a silent server fail after this time, when another endpoint has replaced it. */
  readonly silentWritesMs: number;
}

/** The number of additional attempts that may be open while the first attempts of a round get no response. */
const extraAttemptsMax = 8;

/** A call that waits for a connection. */
export interface Waiter {
  onConnection(connection: EndpointConnection): void;
  /** No endpoint can be reached, and none ever could since the client was created. */
  onUnreachable(error: UnavailableError): void;
  /** The client was closed. */
  onClosed(): void;
}

/**
 * Keeps one connection to one of the endpoints. If it fails or stops responding, the balancer connects to the others,
 * and the first one that responds replaces it. The balancer also leaves an endpoint that is much slower than another.
 */
export class Balancer {
  private readonly deps: ClientDeps;
  private readonly clock: Clock;
  private readonly random: Random;
  private readonly options: BalancerOptions;
  private readonly monitor: SilenceMonitor;
  private readonly latency: LatencyMonitor;
  private endpoints: readonly Endpoint[];
  private used: EndpointConnection | undefined;
  /** The connection that does not respond, until it does or another one replaces it. */
  private suspect: EndpointConnection | undefined;
  private readonly attempts = new Set<EndpointConnection>();
  /** Those of the attempts that go to an endpoint which this round has tried before. */
  private readonly extraAttempts = new Set<EndpointConnection>();
  private usedSinceMs = 0;
  /** The number of successive connections that the balancer has left although no endpoint was better. */
  private reconnects = 0;
  /** Connections that get no new calls, until their last call has ended. */
  private readonly retired = new Set<EndpointConnection>();
  private readonly silenceTimers = new Set<Timer>();
  private readonly waiters = new Set<Waiter>();
  /** The endpoints that this round has not tried yet. */
  private untried: Endpoint[] = [];
  private nextTimer: Timer | undefined;
  private failedRounds = 0;
  /** An endpoint has responded since the client was created. */
  wasConnected = false;
  private isClosed = false;

  constructor(deps: ClientDeps, urls: readonly string[], options: BalancerOptions) {
    this.deps = deps;
    this.clock = deps.clock;
    this.random = deps.random;
    this.options = options;
    this.endpoints = urls.map(newEndpoint);
    this.monitor = new SilenceMonitor(deps.clock, options, {
      onSilent: () => this.markUnresponsive(),
      onHeard: () => this.markResponsive(),
      onUnusable: (connection, problem) =>
        this.avoid(
          connection,
          problem,
          [...connection.movables].some(({ needsLeader }) => needsLeader),
        ),
    });
    this.latency = new LatencyMonitor(deps.clock, {
      openAll: () => this.endpoints.map((endpoint) => this.open(endpoint)),
      onBetter: (connection) => this.moveTo(connection),
    });
  }

  /** The connection for new calls; undefined while there is none that responds. */
  get current(): EndpointConnection | undefined {
    return this.used;
  }

  get urls(): readonly string[] {
    return this.endpoints.map(({ url }) => url);
  }

  /** Describes why the endpoints cannot be used. */
  describeProblems(): Omit<Outage, 'isUnreachable'> {
    const endpoints = this.endpoints.map((one) =>
      one.problem ? { ...one } : { url: one.url, problem: 'no response' },
    );
    return { problem: endpoints.map(({ url, problem }) => `${url}: ${problem}`).join('; '), endpoints };
  }

  /** Waits for a connection. @returns a function that ends the waiting */
  wait(waiter: Waiter): () => void {
    if (this.isClosed) waiter.onClosed();
    else this.waiters.add(waiter);
    this.connect();
    return () => this.waiters.delete(waiter);
  }

  /** A call was started, so the monitor checks whether the server responds. */
  onCallStarted(): void {
    this.monitor.start();
  }

  /** A unary call has ended. @param bytes the size of its request and its response */
  onCallEnded(connection: EndpointConnection, path: string, bytes: number, sentMs: number): void {
    if (connection === this.used && this.endpoints.length > 1)
      this.latency.onCallEnded(connection, path, bytes, sentMs);
  }

  /** Replaces a connection that works by a faster connection. */
  private moveTo(connection: EndpointConnection): void {
    const { used } = this;
    // The endpoints may have changed during the measurement.
    if (used === undefined || !this.endpoints.includes(connection.endpoint)) {
      connection.channel.close();
      return;
    }
    connection.endpoint.problem = '';
    this.use(connection);
    for (const movable of [...used.movables])
      if (movable.onSlowEndpoint === 'moves') movable.move('another endpoint is faster');
    this.retire(used);
  }

  /**
   * The member behind the connection cannot serve now, for example because it has no leader.
   * @param blocksCalls false if the active calls can succeed nevertheless
   */
  avoid(connection: EndpointConnection, problem: string, blocksCalls = true): void {
    const { endpoint } = connection;
    const nowMs = this.clock.nowMs();
    endpoint.problem = problem;
    endpoint.kind = undefined;
    endpoint.avoidUntilMs = nowMs + this.options.avoidMs;
    if (connection !== this.used) return;
    const hasBetter = this.endpoints.some((other) => other.avoidUntilMs <= nowMs);
    if (!hasBetter && !(blocksCalls && this.admitReconnect(connection, problem))) return;
    this.used = undefined;
    connection.moveAll(problem);
    this.retire(connection);
    this.connect();
  }

  /**
   * An endpoint may stand for several members, so a new connection can help. The pauses grow, because the whole cluster
   * may be down.
   */
  private admitReconnect(connection: EndpointConnection, problem: string): boolean {
    const { retryMsMin, retryMsMax, keepaliveMs } = this.options;
    const ageMs = this.clock.nowMs() - this.usedSinceMs;
    if (ageMs < backoffMs(retryMsMin, this.reconnects + 1, retryMsMax)) return false;
    if (errorSymbolOf(problem) === 'ErrGRPCRequestTooManyRequests') return false;
    if ([...connection.movables].some(({ isBoundToMember }) => isBoundToMember)) return false;
    this.reconnects = ageMs > keepaliveMs ? 0 : this.reconnects + 1;
    return true;
  }

  /** Replaces the endpoints. The connection stays if its endpoint does. */
  setEndpoints(urls: readonly string[]): void {
    if (urls.length === 0) return;
    const known = new Map(this.endpoints.map((endpoint) => [endpoint.url, endpoint]));
    this.endpoints = [...new Set(urls)].map((url) => known.get(url) ?? newEndpoint(url));
    const { used } = this;
    if (used !== undefined) {
      if (this.endpoints.includes(used.endpoint)) return;
      this.used = undefined;
      used.moveAll('the endpoint was removed');
      this.retire(used);
    }
    // Attempts to connect to the old endpoints end.
    this.endAttempts();
    this.failedRounds = 0;
    if (used !== undefined || this.waiters.size > 0 || this.suspect !== undefined) this.connect();
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.nextTimer?.cancel();
    for (const timer of this.silenceTimers) timer.cancel();
    this.monitor.stop();
    this.latency.stop();
    const { used, suspect } = this;
    this.used = undefined;
    this.suspect = undefined;
    for (const connection of [used, suspect, ...this.attempts, ...this.retired]) connection?.channel.close();
    this.attempts.clear();
    this.retired.clear();
    const waiting = [...this.waiters];
    this.waiters.clear();
    for (const waiter of waiting) waiter.onClosed();
  }

  /** Begins a round of attempts, if there is neither a connection nor a round. */
  private connect(): void {
    if (this.isClosed || this.used !== undefined || this.attempts.size > 0 || this.nextTimer !== undefined) return;
    const nowMs = this.clock.nowMs();
    // A short program with one endpoint need not load the system's random source.
    const draw = () => (this.endpoints.length > 1 ? nextBelow(this.random, 2 ** 30) : 0);
    const shuffled = this.endpoints.map((endpoint) => ({ endpoint, order: draw() }));
    const rank = ({ avoidUntilMs }: Endpoint) => (avoidUntilMs > nowMs ? avoidUntilMs : 0);
    shuffled.sort((a, b) => rank(a.endpoint) - rank(b.endpoint) || a.order - b.order);
    this.untried = shuffled.map(({ endpoint }) => endpoint);
    this.tryNext();
  }

  private tryNext(): void {
    this.nextTimer?.cancel();
    this.nextTimer = undefined;
    const endpoint = this.untried.shift();
    if (endpoint === undefined) return;
    const next = this.untried.length > 0 ? () => this.tryNext() : () => this.tryExtra(0);
    this.nextTimer = this.clock.setTimer(this.options.nextEndpointMs, next);
    this.addAttempt(endpoint).channel.connect();
  }

  /**
   * While an attempt gets no response, its endpoint may lead to another member, and the other endpoints may recover.
   */
  private tryExtra(number: number): void {
    const { endpoints, extraAttempts, options } = this;
    const [oldest] = extraAttempts;
    if (oldest !== undefined && extraAttempts.size >= extraAttemptsMax) this.onLost(oldest, 'timed out');
    const delayMs = Math.min(options.retryMsMax, options.nextEndpointMs * Math.ceil((number + 1) / endpoints.length));
    this.nextTimer = this.clock.setTimer(delayMs, () => this.tryExtra(number + 1));
    const connection = this.addAttempt(endpoints[number % endpoints.length] as Endpoint);
    extraAttempts.add(connection);
    connection.channel.connect();
  }

  private addAttempt(endpoint: Endpoint): EndpointConnection {
    const connection = this.open(endpoint);
    this.attempts.add(connection);
    return connection;
  }

  private open(endpoint: Endpoint): EndpointConnection {
    const channel = this.deps.openChannel(endpoint.url, {
      onReady: () => this.onReady(connection),
      onLost: (reason, kind) => this.onLost(connection, reason, kind),
    });
    const connection = new EndpointConnection(endpoint, channel);
    return connection;
  }

  private onReady(connection: EndpointConnection): void {
    if (!this.attempts.delete(connection)) return;
    connection.endpoint.problem = '';
    const { suspect } = this;
    this.suspect = undefined;
    this.use(connection);
    if (suspect === undefined) return;
    suspect.moveAll('the endpoint does not respond');
    this.retire(suspect);
    this.closeIfSilent(suspect);
  }

  /**
   * Ends the writes on a connection that has been replaced, if its server remains silent. Their outcome is unknown
   * then.
   */
  private closeIfSilent(connection: EndpointConnection): void {
    const { lastReadMs } = connection.channel;
    const timer = this.clock.setTimer(this.options.silentWritesMs, () => {
      this.silenceTimers.delete(timer);
      if (!this.retired.has(connection)) return;
      if (connection.channel.lastReadMs === lastReadMs) connection.close('the endpoint does not respond');
      else this.closeIfSilent(connection);
    });
    this.silenceTimers.add(timer);
  }

  private use(connection: EndpointConnection): void {
    this.endAttempts();
    this.failedRounds = 0;
    this.wasConnected = true;
    this.used = connection;
    this.usedSinceMs = this.clock.nowMs();
    this.monitor.watch(connection);
    const waiting = [...this.waiters];
    this.waiters.clear();
    for (const waiter of waiting) waiter.onConnection(connection);
  }

  private endAttempts(): void {
    this.nextTimer?.cancel();
    this.nextTimer = undefined;
    this.untried = [];
    for (const attempt of this.attempts) attempt.channel.close();
    this.extraAttempts.clear();
    this.attempts.clear();
  }

  private onLost(connection: EndpointConnection, reason: string, kind?: Reason): void {
    if (this.isClosed) return;
    connection.endpoint.problem = reason;
    connection.endpoint.kind = kind;
    if (this.attempts.delete(connection)) {
      connection.channel.close();
      if (this.extraAttempts.delete(connection)) return;
      if (this.untried.length > 0) this.tryNext();
      else if (this.attempts.size === this.extraAttempts.size) this.endRound();
      return;
    }
    if (connection !== this.used && connection !== this.suspect) return;
    if (connection === this.used) this.used = undefined;
    else this.suspect = undefined;
    this.retire(connection);
    // A server that closes the connection is about to stop.
    connection.endpoint.avoidUntilMs = this.clock.nowMs() + this.options.avoidMs;
    if (this.waiters.size > 0) this.connect();
  }

  /** All endpoints have failed. */
  private endRound(): void {
    this.endAttempts();
    const delayMs = backoffMs(this.options.retryMsMin, ++this.failedRounds, this.options.retryMsMax);
    this.nextTimer = this.clock.setTimer(delayMs / 2 + nextBelow(this.random, Math.ceil(delayMs / 2)), () => {
      this.nextTimer = undefined;
      if (this.waiters.size > 0 || this.suspect !== undefined) this.connect();
    });
    if (this.wasConnected) return;
    const outage = { ...this.describeProblems(), isUnreachable: true };
    const waiting = [...this.waiters];
    this.waiters.clear();
    for (const waiter of waiting)
      waiter.onUnreachable(new UnavailableError(`no endpoint can be reached: ${outage.problem}`, { outage }));
  }

  /** The server does not respond. New calls wait until it does or another endpoint is connected. */
  private markUnresponsive(): void {
    if (this.used === undefined) return;
    this.suspect = this.used;
    this.suspect.endpoint.avoidUntilMs = this.clock.nowMs() + this.options.avoidMs;
    this.used = undefined;
    this.connect();
  }

  /** The server responds again before another one has replaced it. */
  private markResponsive(): void {
    const { suspect } = this;
    if (suspect === undefined) return;
    this.suspect = undefined;
    this.use(suspect);
  }

  /**
   * Lets the calls of the connection end, and closes it then. Its streams end at once and continue on another
   * connection.
   */
  private retire(connection: EndpointConnection): void {
    // A probe would connect the channel again.
    this.latency.stop();
    this.retired.add(connection);
    connection.whenFinished(() => {
      // This may run within a callback of the channel.
      this.clock.defer(() => {
        this.retired.delete(connection);
        connection.close(connection.closeReason ?? (connection.endpoint.problem || 'the client has left the endpoint'));
      });
    });
  }
}

function newEndpoint(url: string): Endpoint {
  return { url, avoidUntilMs: 0, problem: '' };
}
