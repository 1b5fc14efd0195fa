import type { Clock, Metrics, Timer } from '@quorate/base';
import { idFromText, idText, PeerHeader, type ReadHeader, senderUrlsOf } from '../protocol/headers.ts';

/** Any caller can name another sender in each request, so the number and the size of the series have limits. */
export const foreignPeersMax = 16;
const urlLengthMax = 256;
/** A running member repeats a refused request many times within this time. */
export const foreignPeerTimeoutMs = 10_000;

const help =
  '1 while a member of a cluster with another id sends Raft requests to this member, as a former member does after a restore.';

/** Reports the members of other clusters that list the address of this member. No other source tells the doctor. */
export class ForeignPeers {
  private readonly deps: { readonly clock: Clock; readonly metrics: Metrics };
  /** The timers that end the series, by peer URL. */
  private readonly timers = new Map<string, Timer>();
  private isStopped = false;

  constructor(deps: ForeignPeers['deps']) {
    this.deps = deps;
  }

  /** Records the sender of a request that has another cluster id. The first request chooses the labels. */
  record(header: ReadHeader): void {
    const { clock, metrics } = this.deps;
    const clusterId = idFromText(header('x-etcd-cluster-id') ?? '');
    const [url] = senderUrlsOf(header) ?? [];
    if (this.isStopped || clusterId === undefined || url === undefined || url.length > urlLengthMax) return;
    const timer = this.timers.get(url);
    if (timer === undefined && this.timers.size >= foreignPeersMax) return;
    timer?.cancel();
    const program = header(PeerHeader.instance) === undefined ? 'etcd' : 'quorate';
    if (timer === undefined)
      metrics
        .gauge('quorate_network_foreign_peer', help, { cluster_id: idText(clusterId), foreign_url: url, program })
        .set(1);
    const end = () => {
      this.timers.delete(url);
      metrics.removeSeries?.('foreign_url', url);
    };
    this.timers.set(url, clock.setTimer(foreignPeerTimeoutMs, end));
  }

  stop(): void {
    this.isStopped = true;
    for (const timer of this.timers.values()) timer.cancel();
    this.timers.clear();
  }
}
