import { type Counter, exponentialBounds, type Gauge, type Histogram, type Metrics, noMetrics } from '@quorate/base';
import { idText } from '../protocol/headers.ts';

const roundTripBounds = exponentialBounds(0.0001, 2, 16);
const snapshotBounds = exponentialBounds(0.1, 2, 10);
/** Up to this number of senders that are not members have their own series. The others share a series. */
export const strangersMax = 64;

/** A gauge that can increase and decrease. */
export class UpDownGauge {
  private readonly gauge: Gauge;
  private value = 0;

  constructor(gauge: Gauge) {
    this.gauge = gauge;
  }

  add(amount: number): void {
    this.value += amount;
    this.gauge.set(this.value);
  }
}

/** The metrics of snapshots in one direction. */
export interface SnapshotMetrics {
  readonly successes: Counter;
  readonly failures: Counter;
  readonly inflight: UpDownGauge;
  readonly seconds: Histogram;
}

/** etcd's metrics of the network between members. As in etcd, a metric exists from its first use on. */
export class PeerMetrics {
  private readonly metrics: Metrics;
  private readonly local: string;
  private readonly upDownGauges = new Map<string, UpDownGauge>();
  private readonly members = new Set<string>();
  private readonly strangers = new Set<string>();
  private readonly removed = new Set<string>();

  constructor(metrics: Metrics, localId: bigint) {
    this.metrics = metrics;
    this.local = idText(localId);
  }

  known(id: bigint): Gauge {
    this.members.add(idText(id));
    this.removed.delete(idText(id));
    const help = 'The current number of known peers.';
    return this.metrics.gauge('etcd_network_known_peers', help, this.pair(id));
  }

  /** Removes all series of a peer. Its late messages and its closing streams create no new ones. */
  remove(id: bigint): void {
    const name = idText(id);
    this.members.delete(name);
    this.removed.add(name);
    for (const key of this.upDownGauges.keys()) if (key.endsWith(` ${name}`)) this.upDownGauges.delete(key);
    for (const label of ['Remote', 'To', 'From']) this.metrics.removeSeries?.(label, name);
  }

  active(id: bigint): UpDownGauge {
    const help = 'The current number of active peer connections.';
    return this.upDownGauge('etcd_network_active_peers', help, this.pair(id));
  }

  disconnected(id: bigint): Counter {
    const help = 'The total number of disconnected peers.';
    return this.metricsFor(to(id)).counter('etcd_network_disconnected_peers_total', help, this.pair(id));
  }

  sentBytes(id: bigint): Counter {
    const help = 'The total number of bytes sent to peers.';
    return this.metricsFor(to(id)).counter('etcd_network_peer_sent_bytes_total', help, to(id));
  }

  receivedBytes(id: bigint): Counter {
    const help = 'The total number of bytes received from peers.';
    return this.metricsFor(to(id)).counter('etcd_network_peer_received_bytes_total', help, this.from(id));
  }

  sentFailures(id: bigint): Counter {
    const help = 'The total number of send failures from peers.';
    return this.metricsFor(to(id)).counter('etcd_network_peer_sent_failures_total', help, to(id));
  }

  /** @param sender an id, or the address of a sender whose message was invalid */
  receivedFailures(sender: bigint | string): Counter {
    const help = 'The total number of receive failures from peers.';
    return this.metricsFor(this.from(sender)).counter(
      'etcd_network_peer_received_failures_total',
      help,
      this.from(sender),
    );
  }

  roundTripSeconds(id: bigint): Histogram {
    const help = 'Round-Trip-Time histogram between peers';
    return this.metricsFor(to(id)).histogram(
      'etcd_network_peer_round_trip_time_seconds',
      help,
      roundTripBounds,
      to(id),
    );
  }

  snapshotSend(id: bigint): SnapshotMetrics {
    return this.snapshots('send', to(id), 'sends', 'Total number of successful snapshot sends');
  }

  /** @param sender an id, or the label for an unknown sender */
  snapshotReceive(sender: bigint | string): SnapshotMetrics {
    return this.snapshots('receive', this.from(sender), 'receives', 'Total number of successful snapshot receives');
  }

  private snapshots(verb: 'send' | 'receive', labels: Labels, noun: string, successHelp: string): SnapshotMetrics {
    const name = `etcd_network_snapshot_${verb}`;
    const secondsHelp = `Total latency distributions of v3 snapshot ${noun}`;
    const seconds = () =>
      this.metricsFor(labels).histogram(`${name}_total_duration_seconds`, secondsHelp, snapshotBounds, labels);
    return {
      successes: this.lazyCounter(`${name}_success`, successHelp, labels),
      failures: this.lazyCounter(`${name}_failures`, `Total number of snapshot ${verb} failures`, labels),
      inflight: this.upDownGauge(`${name}_inflights_total`, `Total number of inflight snapshot ${noun}`, labels),
      seconds: { observe: (value) => seconds().observe(value) },
    };
  }

  /** A sender chooses its id and its port, and so could create any number of series. */
  private from(sender: bigint | string): Labels {
    const name = typeof sender === 'string' ? sender : idText(sender);
    if (this.members.has(name) || this.removed.has(name)) return { From: name };
    if (this.strangers.size < strangersMax) this.strangers.add(name);
    return { From: this.strangers.has(name) ? name : 'other' };
  }

  private metricsFor(labels: Labels): Metrics {
    return Object.values(labels).some((name) => this.removed.has(name)) ? noMetrics : this.metrics;
  }

  private pair(remote: bigint): Labels {
    return { Local: this.local, Remote: idText(remote) };
  }

  private lazyCounter(name: string, help: string, labels: Labels): Counter {
    return { add: (amount) => this.metricsFor(labels).counter(name, help, labels).add(amount) };
  }

  private upDownGauge(name: string, help: string, labels: Labels): UpDownGauge {
    const key = `${name} ${Object.values(labels).join(' ')}`;
    const gauge = this.upDownGauges.get(key) ?? new UpDownGauge(this.metricsFor(labels).gauge(name, help, labels));
    if (this.metricsFor(labels) !== noMetrics) this.upDownGauges.set(key, gauge);
    return gauge;
  }
}

type Labels = Readonly<Record<string, string>>;

function to(id: bigint): Labels {
  return { To: idText(id) };
}
