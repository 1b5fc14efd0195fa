import { checkPeerUrls, etcdVersion } from '@quorate/api';
import { type Clock, type Logger, type Metrics, noMetrics, RateLimitedLogger } from '@quorate/base';
import { type Message, MessageType, messageTypeName } from '@quorate/raft';
import type { PeerDialer, PeerHandler, PeerSink, PeerSinkEvents } from './peer-http.ts';
import { defaultPeerLimits, type PeerLimits } from './peer-limits.ts';
import { isMisdirected, type MemberPeerSource, type PeerTransport, type RaftPeerSource } from './peer-source.ts';
import { decodeUrls, PeerHeader, type ReadHeader } from './protocol/headers.ts';
import { makePeerRoutes } from './routes/peer-routes.ts';
import { ForeignPeers } from './transport/foreign-peers.ts';
import { Peer, Remote } from './transport/peer.ts';
import type { PeerContext } from './transport/peer-context.ts';
import { PeerMetrics } from './transport/peer-metrics.ts';
import { isForRaft, type PeerRegistry } from './transport/peer-registry.ts';
import { Reports } from './transport/reports.ts';
import type { StreamKind } from './transport/stream-kind.ts';
import { UrlMetrics } from './transport/url-metrics.ts';

/** The dependencies of `makePeerTransport`. */
export interface PeerTransportDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly dialer: PeerDialer;
}

/** The options of `makePeerTransport`. */
export interface PeerTransportOptions {
  /**
   * The version that this member reports to others, by default `etcdVersion`. The version must not be below the version
   * of the cluster.
   */
  readonly serverVersion?: string;
  /** The URLs at which other members reach this member. */
  readonly peerUrls: readonly string[];
  /** Replaces etcd's limits, for tests. */
  readonly limits?: Partial<PeerLimits>;
}

/** The transport with the handler that its listeners need. */
export interface ListeningPeerTransport extends PeerTransport {
  readonly handler: PeerHandler;
}

/**
 * Creates the transport of rafthttp (docs/spec/peer-protocol.md). The transport both sends to and receives from the
 * other members.
 * @param member handles the requests that are not raft messages. Without `member`, their URL paths do not exist
 */
export function makePeerTransport(
  deps: PeerTransportDeps,
  options: PeerTransportOptions,
  source: RaftPeerSource,
  member?: MemberPeerSource,
): ListeningPeerTransport {
  return new RaftHttp(deps, options, source, member);
}

const detached: PeerSinkEvents = { flushed() {}, closed() {} };

class RaftHttp implements ListeningPeerTransport, PeerRegistry {
  readonly handler: PeerHandler;
  private readonly context: PeerContext;
  private readonly peers = new Map<bigint, Peer>();
  private readonly remotes = new Map<bigint, Remote>();
  private isStopped = false;
  private isRemovalReported = false;

  constructor(
    deps: PeerTransportDeps,
    options: PeerTransportOptions,
    source: RaftPeerSource,
    member: MemberPeerSource | undefined,
  ) {
    const { memberId, clusterId } = source;
    const { serverVersion = etcdVersion, peerUrls } = options;
    const copyGate = member?.copyGate;
    // The doctor examines only members of etcd clusters.
    const doctorMetrics = member === undefined ? noMetrics : deps.metrics;
    this.context = {
      clock: deps.clock,
      logger: deps.logger,
      warnings: new RateLimitedLogger(deps.clock, deps.logger),
      dialer: deps.dialer,
      metrics: new PeerMetrics(deps.metrics, memberId),
      urlMetrics: new UrlMetrics(doctorMetrics, peerUrls),
      foreignPeers: new ForeignPeers({ clock: deps.clock, metrics: doctorMetrics }),
      limits: { ...defaultPeerLimits, ...options.limits },
      source,
      reports: new Reports(deps.clock, source),
      local: { memberId, clusterId, serverVersion, peerUrls, checkedUrls: () => copyGate?.checkedUrls() },
      hasServed: (id) => member?.members().some((one) => one.id === id && one.clientUrls.length > 0) === true,
      copyGate,
      onRejected: (header) => this.onRejected(header),
      onRemoved: () => this.onRemoved(),
    };
    this.context.metrics.known(memberId).set(1);
    this.handler = makePeerRoutes(this.context, this, member);
  }

  send(messages: readonly Message[]): void {
    if (this.isStopped || messages.length === 0) return;
    const { local, source } = this.context;
    for (let i = 0; i < messages.length; i++) {
      const message = messages[i] as Message;
      const { to } = message;
      if (to === 0n || to === local.memberId || isSuperseded(messages, i) || source.isRemoved(to)) continue;
      const target = this.peers.get(to) ?? this.remoteFor(message);
      if (target !== undefined) target.send(message);
      else this.logIgnored(message, 'ignored message send request; unknown remote peer target');
    }
    for (const peer of this.peers.values()) peer.flush();
  }

  setPeer(id: bigint, urls: readonly string[]): void {
    const { local, logger, metrics } = this.context;
    if (this.isStopped || id === local.memberId) return;
    const validUrls = checkPeerUrls(urls);
    if (validUrls === undefined) {
      logger.error('a member has peer URLs that cannot be used', { 'remote-peer-id': id, 'remote-peer-urls': urls });
      return;
    }
    const existing = this.peers.get(id);
    if (existing !== undefined) {
      if (!existing.update(validUrls)) return;
      logger.info('updated remote peer', { 'remote-peer-id': id, 'updated-remote-peer-urls': validUrls });
      return;
    }
    this.remotes.get(id)?.stop();
    this.remotes.delete(id);
    logger.info('starting remote peer', { 'remote-peer-id': id });
    metrics.known(id).set(1);
    const peer = new Peer(this.context, id, validUrls, (message) => this.receive(message));
    this.peers.set(id, peer);
    logger.info('added remote peer', {
      'local-member-id': local.memberId,
      'remote-peer-id': id,
      'remote-peer-urls': validUrls,
    });
    peer.start();
    logger.info('started remote peer', { 'remote-peer-id': id });
  }

  removePeer(id: bigint): void {
    const peer = this.peers.get(id);
    if (peer === undefined) return;
    const { local, logger, metrics } = this.context;
    this.stopPeer(peer);
    this.peers.delete(id);
    // A registry that cannot remove series keeps this value.
    metrics.known(id).set(0);
    metrics.remove(id);
    logger.info('removed remote peer', { 'local-member-id': local.memberId, 'removed-remote-peer-id': id });
  }

  addRemote(id: bigint, urls: readonly string[]): void {
    const { limits, local, logger, warnings } = this.context;
    if (this.isStopped || id === 0n || id === local.memberId || this.peers.has(id) || this.remotes.has(id)) return;
    const validUrls = checkPeerUrls(urls);
    const fields = { 'remote-peer-id': id, 'remote-peer-urls': validUrls ?? urls };
    if (validUrls === undefined) warnings.warn('', 'ignored a sender whose peer URLs cannot be used', fields);
    else if (this.remotes.size >= limits.remotesMax) warnings.warn('', 'ignored a sender: there are too many', fields);
    else {
      this.remotes.set(id, new Remote(this.context, id, validUrls));
      logger.info('added new remote peer', { 'local-member-id': local.memberId, ...fields });
    }
  }

  activeSince(id: bigint): number | undefined {
    return this.peers.get(id)?.activity.sinceMs;
  }

  announcedUrls(id: bigint): readonly string[] | undefined {
    return this.peers.get(id)?.announcedUrls;
  }

  stop(): Promise<void> {
    this.isStopped = true;
    this.context.reports.stop();
    this.context.foreignPeers.stop();
    for (const peer of this.peers.values()) this.stopPeer(peer);
    for (const remote of this.remotes.values()) remote.stop();
    this.peers.clear();
    this.remotes.clear();
    return Promise.resolve();
  }

  private stopPeer(peer: Peer): void {
    const { logger } = this.context;
    logger.info('stopping remote peer', { 'remote-peer-id': peer.id });
    peer.stop();
    logger.info('stopped remote peer', { 'remote-peer-id': peer.id });
  }

  isPeer(id: bigint): boolean {
    return this.peers.has(id);
  }

  attach(id: bigint, kind: StreamKind, sink: PeerSink, announcedUrls: readonly string[] | undefined): PeerSinkEvents {
    const peer = this.peers.get(id);
    if (peer !== undefined) return peer.attach(kind, sink, announcedUrls);
    // The peer was removed after the check of its request.
    sink.close();
    return detached;
  }

  rejectionReason(message: Message): string | undefined {
    const { local, source } = this.context;
    if (source.isRemoved(message.from)) return 'cannot process message from removed member';
    return isMisdirected(message, local.memberId) ? 'cannot process message to mismatch member' : undefined;
  }

  /**
   * Returns the remote for a message. A POST cannot carry a snapshot. Raft waits for its result, so the failure is
   * reported.
   */
  private remoteFor(message: Message): Remote | undefined {
    if (message.type !== MessageType.MsgSnap) return this.remotes.get(message.to);
    this.context.reports.reportSnapshot(message.to, 'failed');
    return undefined;
  }

  private receive(message: Message): void {
    const reason = this.rejectionReason(message);
    if (reason !== undefined) this.logIgnored(message, reason);
    else if (isForRaft(message)) this.context.source.receive(message);
    else this.logIgnored(message, 'ignored a message of a type that members do not send each other');
  }

  private logIgnored(message: Message, why: string): void {
    this.context.logger.debug(why, {
      'message-type': messageTypeName(message.type),
      from: message.from,
      to: message.to,
    });
  }

  private onRejected(header: ReadHeader): void {
    const urls = decodeUrls(header(PeerHeader.uncheckedUrls));
    if (urls === undefined) return;
    // The member closes its streams, among them the one that reports this response.
    this.context.clock.defer(() => {
      if (!this.isStopped) this.context.copyGate?.refused(urls);
    });
  }

  private onRemoved(): void {
    if (this.isStopped || this.isRemovalReported) return;
    this.isRemovalReported = true;
    this.context.logger.error('the member has been permanently removed from the cluster', {
      'local-member-id': this.context.local.memberId,
    });
    this.context.clock.defer(() => {
      if (!this.isStopped) this.context.source.removedByPeer();
    });
  }
}

/** Returns true if a later acknowledgement in the batch makes this one unnecessary. */
function isSuperseded(messages: readonly Message[], i: number): boolean {
  const { type, to } = messages[i] as Message;
  if (type !== MessageType.MsgAppResp) return false;
  for (let j = i + 1; j < messages.length; j++) {
    const later = messages[j] as Message;
    if (later.type === MessageType.MsgAppResp && later.to === to) return true;
  }
  return false;
}
