import { CodedError, hasCode } from '@quorate/base';
import { type Message, MessageType } from '@quorate/raft';
import {
  decodeMessage,
  encodeMessage,
  isMisdirected,
  type PeerClient,
  type PeerLeaseResult,
  type PeerSource,
} from '@quorate/rafthttp';
import type { Network, SimulatedDisk } from '@quorate/simulated-io';
import { etcdVersion, type Member, type PeerNetwork } from 'quorate/parts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { admits } from './admits.ts';
import type { InexactReports } from './inexact-reports.ts';
import { sendSnapshot } from './snapshot-transfer.ts';

/** Returns the node with this URL. */
export type NodeByUrl = (url: string) => SimulatedNode | undefined;

/** The peer network of the member that each node runs now. */
export type PeerNetworks = Map<SimulatedNode, SimulatedPeerNetwork>;

export interface PeerObserver {
  /** Sees each message, and returns whether the node sends it. */
  maySend(message: Message): boolean;
  received(from: SimulatedDisk, to: SimulatedDisk): void;
}

interface SenderHeaders {
  readonly instance: string | undefined;
  readonly checkedUrls: readonly string[] | undefined;
}

/** The time until a node detects that a peer is unreachable. */
const unreachableMs = 50;
/** The pause between two attempts of rafthttp to connect. */
export const redialMs = 100;

/** The peer network of the member in one process of a node. Messages travel in encoded form. */
export class SimulatedPeerNetwork implements PeerNetwork {
  private readonly network: Network;
  private readonly node: SimulatedNode;
  private readonly source: PeerSource;
  private readonly nodeAt: NodeByUrl;
  private readonly observer: PeerObserver;
  /** The node may get another disk while messages of this process are on their way. */
  private readonly disk: SimulatedDisk;
  private readonly peerNetworks: PeerNetworks;
  private readonly processNumber: number;
  private readonly urls = new Map<bigint, readonly string[]>();
  /** The members to which this one opens streams. The other ids in `urls` are remotes. */
  private readonly peerIds = new Set<bigint>();
  private readonly inexact: InexactReports | undefined;
  private stopped = false;

  constructor(
    network: Network,
    node: SimulatedNode,
    source: PeerSource,
    nodeAt: NodeByUrl,
    peerNetworks: PeerNetworks,
    observer: PeerObserver,
    inexact?: InexactReports,
  ) {
    this.inexact = inexact;
    this.network = network;
    this.node = node;
    this.source = source;
    this.nodeAt = nodeAt;
    this.observer = observer;
    this.disk = node.disk;
    this.peerNetworks = peerNetworks;
    peerNetworks.set(node, this);
    this.processNumber = node.processNumber;
  }

  /** Returns whether the process that this belongs to is still running. */
  get isAlive(): boolean {
    return !this.stopped && this.node.isCurrentProcess(this.processNumber);
  }

  setPeer(id: bigint, urls: readonly string[]): void {
    this.peerIds.add(id);
    if (id !== this.source.memberId) this.urls.set(id, urls);
  }

  addRemote(id: bigint, urls: readonly string[]): void {
    if (!this.urls.has(id) && id !== this.source.memberId) this.urls.set(id, urls);
  }

  removePeer(id: bigint): void {
    this.peerIds.delete(id);
    this.urls.delete(id);
  }

  activeSince(id: bigint): number | undefined {
    const sinceMs = this.connectedSince(id);
    return this.inexact === undefined ? sinceMs : this.inexact.activeSince(id, sinceMs);
  }

  private connectedSince(id: bigint): number | undefined {
    const peer = this.receiverOf(id);
    if (peer === undefined || !peer.isAlive || peer.runsTool) return undefined;
    if (peer.movedUrl !== undefined && !this.hasStreamFrom(peer, id)) return undefined;
    const openMs = this.network.openSince(this.node.name, peer.name);
    if (openMs === undefined) return undefined;
    const sinceMs = Math.max(openMs, peer.upSinceMs, this.node.upSinceMs);
    // The time by the clock of this node.
    return 1_000 + sinceMs * this.node.skew.rate;
  }

  announcedUrls(id: bigint): readonly string[] | undefined {
    const peer = this.receiverOf(id);
    return peer !== undefined && this.hasStreamFrom(peer, id) ? [peer.url] : undefined;
  }

  async stop(): Promise<void> {
    this.stopped = true;
  }

  private nodeOf(id: bigint): SimulatedNode | undefined {
    const url = this.urls.get(id)?.[0];
    return url === undefined ? undefined : this.nodeAt(url);
  }

  /**
   * A member opens its streams itself, so it also gets messages at an address that is not listed. Two processes with
   * one id take the stream from each other.
   */
  private receiverOf(id: bigint): SimulatedNode | undefined {
    const listed = this.nodeOf(id);
    let moved: SimulatedNode | undefined;
    for (const peer of this.peerNetworks.keys())
      if (peer.movedUrl !== undefined && peer !== listed && this.hasStreamFrom(peer, id)) moved = peer;
    if (moved === undefined) return listed;
    const isTurnOfListed = Math.floor(this.network.scheduler.nowMs / redialMs) % 2 === 0;
    return listed !== undefined && isTurnOfListed && this.hasStreamFrom(listed, id) ? listed : moved;
  }

  private hasStreamFrom(peer: SimulatedNode, id: bigint): boolean {
    const other = this.peerNetworks.get(peer);
    if (other?.isAlive !== true || other.source.memberId !== id || !this.peerIds.has(id)) return false;
    const { memberId } = this.source;
    if (!other.peerIds.has(memberId)) return false;
    if (this.nodeOf(id) === peer) return true;
    const checkedUrls = other.source.copyGate?.checkedUrls();
    const isRefused = checkedUrls !== undefined && this.urls.get(id)?.some((url) => !checkedUrls.includes(url));
    return other.nodeOf(memberId) === this.node && isRefused !== true;
  }

  send(messages: readonly Message[]): void {
    if (!this.isAlive) return;
    for (const message of messages) {
      if (!this.observer.maySend(message)) continue;
      // A snapshot is a request to the listed URL.
      const isSnapshot = message.type === MessageType.MsgSnap;
      const peer = isSnapshot ? this.nodeOf(message.to) : this.receiverOf(message.to);
      if (isSnapshot) this.sendSnapshot(message, peer);
      else if (peer !== undefined) this.sendMessage(message, peer);
    }
  }

  private sendMessage(message: Message, peer: SimulatedNode): void {
    const { network, node, source } = this;
    const bytes = encodeMessage(message);
    const description = describe(message);
    const sender = { instance: source.instance?.text(), checkedUrls: source.copyGate?.checkedUrls() };
    // A duplicated proposal would be applied twice. Connections do not duplicate messages, and raft does not detect
    // duplicates.
    const mayDuplicate = message.type !== MessageType.MsgProp;
    const isSent = network.sendPacket(node.name, peer.name, mayDuplicate, () => {
      if (!peer.isAlive) {
        this.lost(message.to);
        return;
      }
      peer.at(network.scheduler.nowMs, () => {
        network.trace.add(peer.name, `from ${node.name}: ${description}`);
        this.arrive(peer, decodeMessage(bytes), sender);
      });
    });
    if (!isSent) this.lost(message.to);
    else if (this.inexact?.breaksAfterDelivery(message.to) === true) this.unreachable(message.to);
  }

  private lost(id: bigint): void {
    const delayMs = this.inexact === undefined ? unreachableMs : this.inexact.lossReportMs();
    if (delayMs !== undefined) this.unreachable(id, delayMs);
  }

  /** Runs on the node of the receiver, as its peer handler does. */
  private arrive(peer: SimulatedNode, message: Message, { instance, checkedUrls }: SenderHeaders): void {
    const from = this.source.memberId;
    const handler = peer.member?.peerRequestHandler;
    peer.waiting?.contacted([this.node.url]);
    if (
      handler === undefined ||
      !admits(handler, this.source.clusterId, instance, { id: from, urls: [this.node.url] })
    ) {
      if (handler !== undefined) this.unreachable(message.to);
      return;
    }
    const uncheckedUrls = checkedUrls === undefined ? [] : handler.copyGate.uncheckedUrls(from, checkedUrls);
    if (uncheckedUrls.length > 0) {
      this.network.sendSegment(peer.name, this.node.name, () =>
        this.runInProcess(() => this.source.copyGate?.refused(uncheckedUrls)),
      );
      return;
    }
    if (isMisdirected(message, handler.memberId)) return;
    if (!handler.isRemoved(from)) {
      // rafthttp learns the URLs of a sender from its headers: a member with an empty log knows no other members.
      this.peerNetworks.get(peer)?.addRemote(from, [this.node.url]);
      this.observer.received(this.disk, peer.disk);
      handler.receive(message);
      return;
    }
    this.network.sendSegment(peer.name, this.node.name, () => this.runInProcess(() => this.source.removedByPeer()));
  }

  /** The member has no connection to this node, and a new connection has failed. */
  refusedBy(peer: SimulatedNode): void {
    this.node.at(this.network.scheduler.nowMs, () => {
      for (const id of this.urls.keys())
        if (this.nodeOf(id) === peer) this.runInProcess(() => this.source.reportRefused?.(id));
    });
  }

  private unreachable(id: bigint, delayMs = unreachableMs): void {
    const { scheduler } = this.network;
    this.node.at(scheduler.nowMs + delayMs, () => this.runInProcess(() => this.source.reportUnreachable(id)));
  }

  private runInProcess(action: () => void): void {
    if (this.isAlive) action();
  }

  private sendSnapshot(message: Message, peer: SimulatedNode | undefined): void {
    const { network, node, source } = this;
    if (peer === undefined) {
      const fail = () => this.runInProcess(() => source.reportSnapshot(message.to, 'failed'));
      node.at(network.scheduler.nowMs + unreachableMs, fail);
      return;
    }
    network.trace.add(node.name, `sends a snapshot to ${peer.name}`);
    sendSnapshot({ network, from: node, to: peer, source, message })
      .then(() => 'finished' as const)
      .catch((error: unknown) => {
        network.trace.add(node.name, `snapshot to ${peer.name}: ${String(error)}`);
        return 'failed' as const;
      })
      .then((status) => this.runInProcess(() => source.reportSnapshot(message.to, status)));
  }
}

function describe({ type, term, index, commit, entries, reject }: Message): string {
  return `type ${type} term ${term} index ${index} commit ${commit} entries ${entries.length}${reject ? ' reject' : ''}`;
}

/**
 * The other requests between members, which real members send over HTTP.
 * @param seesEtcd the other members report the version of etcd, and hand over no times of leases
 */
export function peerClientOf(network: Network, node: SimulatedNode, nodeAt: NodeByUrl, seesEtcd: boolean): PeerClient {
  const call = <Response>(url: string, timeoutMs: number, request: (member: Member) => Promise<Response> | Response) =>
    callPeer(network, node, nodeAt(url), timeoutMs, ({ member }) => {
      if (member === undefined) throw new CodedError('peer/bad-answer', 'this process is no member yet');
      return request(member);
    });
  /** The receiver checks the instance of the sender of such a request. */
  const gatedCall: typeof call = (url, timeoutMs, request) => {
    const instance = node.member?.peerRequestHandler.instance.text();
    return call(url, timeoutMs, (member) => {
      if (admits(member.peerRequestHandler, member.clusterId, instance)) return request(member);
      throw new CodedError('peer/refused', 'cluster ID mismatch');
    });
  };
  return {
    members: (url, timeoutMs) =>
      call(url, timeoutMs, ({ peerRequestHandler: handler, clusterId }) => ({
        clusterId,
        members: [...handler.members()],
        instance: handler.instance.text(),
      })),
    instance: (url, request, timeoutMs) =>
      call(url, timeoutMs, ({ peerRequestHandler: handler }) => handler.instance.handle(request)),
    autopilot: (url, request, timeoutMs) =>
      callPeer(network, node, nodeAt(url), timeoutMs, ({ member, waiting }) =>
        (member?.peerRequestHandler ?? waiting)?.autopilot?.(request),
      ),
    load: (url, request, timeoutMs) =>
      gatedCall(url, timeoutMs, ({ peerRequestHandler: handler }) => handler.load(request)),
    speed: (url, timeoutMs) => gatedCall(url, timeoutMs, ({ peerRequestHandler: handler }) => handler.speed()),
    leaseTimes: (url, request, timeoutMs) =>
      gatedCall(url, timeoutMs, ({ peerRequestHandler: handler }) =>
        seesEtcd ? undefined : handler.leaseTimes(request),
      ),
    version: (url, timeoutMs) =>
      call(url, timeoutMs, ({ peerRequestHandler: handler }) => ({
        server: etcdVersion,
        ...(!seesEtcd && { isQuorate: true }),
        cluster: handler.clusterVersion(),
      })),
    isDowngradeEnabled: (url, timeoutMs) =>
      gatedCall(url, timeoutMs, ({ peerRequestHandler: handler }) => handler.isDowngradeEnabled()),
    promote: (url, id, authorization, timeoutMs) =>
      gatedCall(url, timeoutMs, ({ peerRequestHandler: handler }) => handler.promote(id, authorization)),
    hashKeys: (url, revision, clusterId, timeoutMs) =>
      gatedCall(url, timeoutMs, (member) => {
        if (member.clusterId !== clusterId) throw new CodedError('peer/refused', 'cluster ID mismatch');
        return member.peerRequestHandler.hashKeys(revision);
      }),
    renewLease: (url, id, timeoutMs) =>
      gatedCall(url, timeoutMs, ({ peerRequestHandler: handler }) => leaseResponse(handler.renewLease(id))),
    leaseTimeToLive: (url, id, wantsKeys, timeoutMs) =>
      gatedCall(url, timeoutMs, ({ peerRequestHandler: handler }) =>
        leaseResponse(handler.leaseTimeToLive(id, wantsKeys)),
      ),
  };
}

async function leaseResponse<Found>(request: Promise<Found>): Promise<PeerLeaseResult<Found>> {
  try {
    return { kind: 'found', lease: await request };
  } catch (error) {
    if (hasCode(error, 'peer/not-found')) return { kind: 'not-found' };
    return { kind: 'retry', reason: String(error) };
  }
}

function callPeer<Response>(
  network: Network,
  node: SimulatedNode,
  peer: SimulatedNode | undefined,
  timeoutMs: number,
  request: (process: Pick<SimulatedNode, 'member' | 'waiting'>) => Promise<Response> | Response,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    const { scheduler } = network;
    const { processNumber } = node;
    // The result of a request must not reach a later process of the node.
    const settleLater = (settle: () => void) => {
      if (node.isCurrentProcess(processNumber)) node.at(scheduler.nowMs, settle);
    };
    const fail = (text: string) => reject(new CodedError('peer/unreachable', text));
    node.at(scheduler.nowMs + timeoutMs, () => fail('timed out'));
    if (peer === undefined) return settleLater(() => fail('no such host'));
    network.sendSegment(node.name, peer.name, () => {
      if (!peer.isAlive) return settleLater(() => fail('connection refused'));
      peer.at(scheduler.nowMs, () => {
        const { member, waiting, processNumber } = peer;
        if (member === undefined && waiting === undefined) return;
        const respond = (settle: () => void) => {
          if (peer.isCurrentProcess(processNumber))
            network.sendSegment(peer.name, node.name, () => settleLater(settle));
        };
        Promise.resolve()
          .then(() => request({ member, waiting }))
          .then((found) => respond(() => resolve(found)))
          .catch((error: unknown) => respond(() => reject(error)));
      });
    });
  });
}
