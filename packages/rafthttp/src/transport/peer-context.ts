import type { Clock, Logger, RateLimitedLogger } from '@quorate/base';
import type { PeerDialer } from '../peer-http.ts';
import type { PeerLimits } from '../peer-limits.ts';
import type { CopyGate, RaftPeerSource } from '../peer-source.ts';
import type { LocalPeer, ReadHeader } from '../protocol/headers.ts';
import type { ForeignPeers } from './foreign-peers.ts';
import type { PeerMetrics } from './peer-metrics.ts';
import type { Reports } from './reports.ts';
import type { UrlMetrics } from './url-metrics.ts';

/** The objects that the parts of a transport share. */
export interface PeerContext {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly warnings: RateLimitedLogger;
  readonly metrics: PeerMetrics;
  readonly urlMetrics: UrlMetrics;
  readonly foreignPeers: ForeignPeers;
  readonly dialer: PeerDialer;
  readonly limits: PeerLimits;
  readonly source: RaftPeerSource;
  readonly reports: Reports;
  readonly local: LocalPeer;
  /** Tells whether the member list shows that this member has served clients. */
  readonly hasServed: (id: bigint) => boolean;
  readonly copyGate: CopyGate | undefined;
  /** Another member has rejected a request, with these response headers. */
  readonly onRejected: (header: ReadHeader) => void;
  /** Another member has reported that this one was removed. */
  readonly onRemoved: () => void;
}
