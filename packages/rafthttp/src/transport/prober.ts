import { memberWarnings, messageOf, type Timer } from '@quorate/base';
import type { PeerExchange, PeerResponse } from '../peer-http.ts';
import { parseProbeJson } from '../protocol/documents.ts';
import { probingPath } from '../protocol/paths.ts';
import type { PeerContext } from './peer-context.ts';
import { UrlPicker } from './url-picker.ts';

/** The weight of the last round trip in the smoothed value. */
const lastRoundTripWeight = 0.125;
const driftMaxMs = 1000;
/** The probes of the pooled connections serve only the report, so a healthy peer gets one in this many intervals. */
const healthyIntervals = 7;

/** The kind of connection that is probed, with etcd's name for it. */
export type ProberKind = 'ROUND_TRIPPER_RAFT_MESSAGE' | 'ROUND_TRIPPER_SNAPSHOT';

/** Probes a peer periodically. The results are only for logs and metrics. */
export class Prober {
  private readonly context: PeerContext;
  private readonly id: bigint;
  private readonly kind: ProberKind;
  private readonly picker: UrlPicker;
  private readonly urlCount: number;
  private exchange: PeerExchange | undefined;
  private probeTimer: Timer | undefined;
  private reportTimer: Timer | undefined;
  private smoothedMs = 0;
  private driftMs = 0;
  /** The last failure; empty while the probes succeed. */
  private failure = '';
  private failuresInRow = 0;
  private skipsLeft = 0;

  constructor(context: PeerContext, id: bigint, kind: ProberKind, urls: readonly string[]) {
    this.context = context;
    this.id = id;
    this.kind = kind;
    this.picker = new UrlPicker(urls);
    this.urlCount = urls.length;
  }

  start(): void {
    const { clock, limits } = this.context;
    this.probeTimer = clock.setTimer(limits.probeMs, () => this.probe(), 'approximate');
    this.reportTimer = clock.setTimer(limits.probeUnhealthyReportMs, () => this.report());
  }

  stop(): void {
    this.probeTimer?.cancel();
    this.reportTimer?.cancel();
    const { exchange } = this;
    this.exchange = undefined;
    exchange?.cancel();
    this.showReachable(false);
  }

  private probe(): void {
    const { clock, dialer, limits } = this.context;
    this.probeTimer = clock.setTimer(limits.probeMs, () => this.probe(), 'approximate');
    if (this.skipsLeft-- > 0) return;
    // A probe without a response has failed. Its late response must not count for the next probe.
    if (this.exchange !== undefined) this.onFailure(this.exchange, 'timeout');
    const url = this.picker.pick();
    const startedMs = clock.nowMs();
    const request = { method: 'GET', url, path: probingPath, headers: {}, isProbe: true } as const;
    const exchange = dialer.request(request, this.kind === 'ROUND_TRIPPER_RAFT_MESSAGE');
    this.exchange = exchange;
    exchange.reply.then(
      (reply) => this.onResponse(exchange, reply, clock.nowMs() - startedMs),
      (error: unknown) => this.onFailure(exchange, messageOf(error)),
    );
  }

  private onResponse(exchange: PeerExchange, reply: PeerResponse, roundTripMs: number): void {
    if (exchange !== this.exchange) return;
    try {
      const { isOk, wallMs } = parseProbeJson(reply.body);
      if (!isOk) throw new Error(`not OK, status ${reply.status}`);
      this.smoothedMs = (1 - lastRoundTripWeight) * this.smoothedMs + lastRoundTripWeight * roundTripMs;
      if (wallMs !== undefined) this.driftMs = this.context.clock.wallMs() - wallMs - this.smoothedMs / 2;
      this.failure = '';
      this.failuresInRow = 0;
      if (this.kind === 'ROUND_TRIPPER_SNAPSHOT') this.skipsLeft = healthyIntervals - 1;
      this.showReachable(true);
      this.exchange = undefined;
    } catch (error) {
      this.onFailure(exchange, messageOf(error));
    }
  }

  private onFailure(exchange: PeerExchange, reason: string): void {
    if (exchange !== this.exchange) return;
    this.exchange = undefined;
    this.failure = reason;
    this.picker.onFailure(this.picker.pick());
    exchange.cancel();
    if (++this.failuresInRow >= this.urlCount) this.showReachable(false);
  }

  /** Only the probes with a connection of their own show whether a new stream could be opened. */
  private showReachable(isReachable: boolean): void {
    if (this.kind === 'ROUND_TRIPPER_RAFT_MESSAGE') this.context.urlMetrics.reachable(this.id).set(Number(isReachable));
  }

  private report(): void {
    const { clock, limits, logger, metrics } = this.context;
    const isHealthy = this.failure === '';
    const delayMs = isHealthy ? limits.probeHealthyReportMs : limits.probeUnhealthyReportMs;
    this.reportTimer = clock.setTimer(delayMs, () => this.report());
    const fields = {
      'round-tripper-name': this.kind,
      'remote-peer-id': this.id,
      rtt: `${this.smoothedMs.toFixed(3)}ms`,
    };
    if (!isHealthy) logger.warn(memberWarnings.probeFailed, { ...fields, error: this.failure });
    if (Math.abs(this.driftMs) > driftMaxMs) {
      logger.warn(memberWarnings.clockDrift, {
        ...fields,
        'clock-drift': `${(this.driftMs / 1000).toFixed(3)}s`,
      });
    }
    metrics.roundTripSeconds(this.id).observe(this.smoothedMs / 1000);
  }
}
