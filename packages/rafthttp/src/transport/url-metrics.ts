import type { Gauge, Metrics } from '@quorate/base';
import { idText } from '../protocol/headers.ts';

/**
 * Shows whether the peer URLs in the member list work. etcd's metrics do not: open streams outlast a change of the
 * URLs.
 */
export class UrlMetrics {
  private readonly metrics: Metrics;

  constructor(metrics: Metrics, advertisedUrls: readonly string[]) {
    this.metrics = metrics;
    const help = '1 for each URL in --initial-advertise-peer-urls.';
    for (const url of advertisedUrls) metrics.gauge('quorate_network_advertised_peer_url', help, { url }).set(1);
  }

  reachable(id: bigint): Gauge {
    const help =
      '1 after a successful probe of a peer. 0 after the probes of all its URLs have failed, or its URLs have changed.';
    return this.metrics.gauge('quorate_network_peer_reachable', help, { To: idText(id) });
  }
}
