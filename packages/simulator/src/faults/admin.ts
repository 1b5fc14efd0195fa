import { etcdserverpb, type Method, services } from '@quorate/api';
import { GrpcStatus } from '@quorate/transport';
import { type CallOutcome, describeOutcome, type Login, memberOf, RpcClient } from '../clients/rpc-client.ts';
import type { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import type { Operation } from '../history/history.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { mayCorrupt } from './corrupt-files.ts';

const timeoutMs = 5_000;
const retryMs = 200;
/**
 * The number of attempts before an administrator abandons the removal of a member. Once the member may be removed, the
 * replacement continues to its end.
 */
const triesMax = 40;
/** The default time that a removed member runs with its old data. It need not learn of its removal in this time. */
const removedRunMsDefault = 2_000;
/** A member ID depends on the second in which the member is added. */
const memberIdMs = 1_100;
/** The time for which the rejected URL stays unused. */
const unusedUrlMs = 2_000;

const { Cluster, Maintenance } = services;

/** Records the administrator's requests for keys like those of other clients. */
export interface OperationRecorder {
  /** The client number of the administrator. */
  readonly client: number;
  readonly nextId: () => number;
  readonly record: (operation: Operation) => void;
}

/** The options of a `replace` fault. */
interface Replacement {
  readonly node: SimulatedNode;
  readonly asLearner: boolean;
  readonly restartsRemoved: boolean;
  readonly removedRunMs?: number;
  readonly isAddedTwice?: boolean;
}

/** Simulates the administrator of a cluster. */
export class Admin {
  private readonly cluster: SimulatedCluster;
  private readonly rpc: RpcClient;
  private readonly recorder: OperationRecorder;
  private attempts = 0;
  isReplacing = false;

  constructor(cluster: SimulatedCluster, login: Login | undefined, recorder: OperationRecorder) {
    this.cluster = cluster;
    this.recorder = recorder;
    this.rpc = new RpcClient('admin', cluster.network, login);
  }

  async moveLeader(to: SimulatedNode): Promise<void> {
    const leader = this.cluster.leader();
    const targetId = to.member?.memberId;
    if (leader === undefined || targetId === undefined) return;
    const outcome = await this.rpc.call(leader, Maintenance.methods.MoveLeader, { targetId }, { timeoutMs });
    this.trace(`move-leader from ${leader.name} to ${to.name}: ${describeOutcome(outcome)}`);
  }

  async defragment(node: SimulatedNode): Promise<void> {
    const outcome = await this.rpc.call(node, Maintenance.methods.Defragment, {}, { timeoutMs });
    this.trace(`defragment ${node.name}: ${describeOutcome(outcome)}`);
  }

  /** Compacts at this number of revisions before the newest one of the node's member. */
  async compact(node: SimulatedNode, revisionsBack: number): Promise<void> {
    const revision = (node.member?.revision() ?? 0) - revisionsBack;
    if (revision <= 0) return;
    const { recorder, rpc, cluster } = this;
    const { scheduler } = cluster;
    const message = etcdserverpb.CompactionRequest.create({ revision });
    const id = recorder.nextId();
    const invokedMs = scheduler.nowMs;
    const outcome = await rpc.call(node, services.KV.methods.Compact, message, { timeoutMs });
    recorder.record({
      id,
      client: recorder.client,
      member: memberOf(node, outcome),
      invokedMs,
      request: { method: 'compact', message },
      returnedMs: outcome.kind === 'unknown' ? Number.POSITIVE_INFINITY : scheduler.nowMs,
      outcome:
        outcome.kind === 'ok' ? { kind: 'ok', response: { method: 'compact', message: outcome.response } } : outcome,
    });
    this.trace(`compact ${revision} at ${node.name}: ${describeOutcome(outcome)}`);
  }

  /** Compares the hashes of all members at a revision that all of them have. */
  async compareHashes(): Promise<void> {
    const { nodes } = this.cluster;
    const hashOf = (node: SimulatedNode, revision: number) =>
      this.rpc.call(node, Maintenance.methods.HashKV, { revision }, { timeoutMs });
    const responses = await Promise.all(nodes.map((node) => hashOf(node, 0)));
    const revisions = responses.flatMap((response) =>
      response.kind === 'ok' ? [response.response.header?.revision ?? 0] : [],
    );
    if (revisions.length < 2) return;
    const revision = Math.min(...revisions);
    const seen = new Map<number, { readonly name: string; readonly hash: number }>();
    const hashes = await Promise.all(nodes.map((node) => hashOf(node, revision)));
    for (const [place, response] of hashes.entries()) {
      if (response.kind !== 'ok') continue;
      const { hash, compactRevision } = response.response;
      const name = (nodes[place] as SimulatedNode).name;
      const other = seen.get(compactRevision);
      seen.set(compactRevision, other ?? { name, hash });
      if (other === undefined || other.hash === hash) continue;
      const text = `${name} has hash ${hash} of revision ${revision} (compacted ${compactRevision}), ${other.name} has ${other.hash}`;
      this.cluster.violations.push({ checker: 'state', text });
    }
    this.trace(`hashes of ${revision} from ${seen.size} views`);
  }

  /** Removes a member and adds a new one on the same node. Requests during a replacement are ignored. */
  async replace({ node, asLearner, restartsRemoved, removedRunMs, isAddedTwice }: Replacement): Promise<void> {
    const { corruptedNodes, nodes } = this.cluster;
    const isOtherCorrupted = corruptedNodes.size > 0 && !corruptedNodes.has(node);
    if (this.isReplacing || isOtherCorrupted || nodes.length < 3) return;
    this.isReplacing = true;
    try {
      // While a suspect node reports its hashes, members with an initial corruption check may refuse to start.
      if (this.cluster.suspectNodes.has(node)) this.cluster.stopNode(node);
      this.cluster.leavingNodes.add(node);
      if (!(await this.remove(node))) return;
      if (restartsRemoved && !this.cluster.corruptedNodes.has(node)) await this.runRemovedMember(node, removedRunMs);
      node.wipe();
      this.cluster.markHealthy(node);
      this.cluster.leavingNodes.delete(node);
      if (isAddedTwice === true) await this.addTwiceAndRemove(node);
      await this.add(node, asLearner);
    } finally {
      this.cluster.leavingNodes.delete(node);
      this.isReplacing = false;
    }
  }

  /**
   * Takes the disk of a member away without removing the member. Only members that have seen it serve can tell it of
   * the loss.
   */
  async wipe(node: SimulatedNode, { downMs, joins }: { downMs: number; joins: boolean }): Promise<void> {
    const { cluster } = this;
    const id = node.member?.memberId ?? 0n;
    const isKnown = cluster.nodes.every(({ member }) => member?.cluster.member(id)?.clientUrls[0] !== undefined);
    if (this.isReplacing || !mayCorrupt(cluster) || !isKnown) return;
    this.isReplacing = true;
    cluster.stopNode(node);
    node.wipe();
    cluster.elections.forgetCandidacies(id);
    await cluster.scheduler.delay(downMs);
    const joiningFlags = [...node.flags, '--initial-cluster-state=existing'];
    if (joins) node.flags = joiningFlags;
    cluster.joiningNodes.add(node);
    cluster.startNode(node);
    while (!node.isServing) {
      await this.pause();
      if (node.failureCode === 'bootstrap/already-done') node.flags = joiningFlags;
    }
    cluster.joiningNodes.delete(node);
    cluster.downCounts.set('wiped', (cluster.downCounts.get('wiped') ?? 0) + 1);
    this.isReplacing = false;
  }

  /** @returns false when the cluster keeps the member. Otherwise the node is stopped, and its disk recovered. */
  private async remove(node: SimulatedNode): Promise<boolean> {
    const known = (await this.members()).find(({ peerUrls }) => peerUrls.includes(node.url));
    if (known === undefined) return false;
    const others = this.cluster.nodes.filter((other) => other !== node);
    let mayBeRemoved = false;
    for (let tries = 0; ; tries++) {
      const outcome = await this.callAny(Cluster.methods.MemberRemove, { id: known.id }, others);
      this.trace(`remove ${node.name}: ${describeOutcome(outcome)}`);
      if (outcome.kind === 'ok') break;
      // A lagging member may not know the removed member yet.
      const isUnknown = outcome.kind === 'rejected' && outcome.code === GrpcStatus.notFound;
      if (isUnknown && (await this.members()).every(({ id }) => id !== known.id)) break;
      // After a lost response the member may be removed, whatever later responses say.
      mayBeRemoved ||= outcome.kind === 'unknown';
      if (tries >= triesMax && !mayBeRemoved) return false;
      await this.pause();
    }
    this.cluster.stopNode(node);
    node.recover('process');
    return true;
  }

  /** Starts the removed member with its old data. It detects its removal, or the administrator stops it. */
  private async runRemovedMember(node: SimulatedNode, removedRunMs = removedRunMsDefault): Promise<void> {
    const { cluster } = this;
    this.trace(`${node.name} restarts with old data`);
    node.start();
    node.expectFailure();
    const sinceMs = cluster.scheduler.nowMs;
    await cluster.scheduler.delay(removedRunMs);
    if (removedRunMs > removedRunMsDefault && this.couldDetectRemoval(node, sinceMs)) {
      const text = `${node.name}, which was removed, still runs ${removedRunMs} ms after it restarted`;
      cluster.violations.push({ checker: 'removal', text });
    }
    cluster.stopNode(node);
    node.recover('process');
  }

  /** Returns whether this node and all others have run since this time and could reach each other. */
  private couldDetectRemoval(node: SimulatedNode, sinceMs: number): boolean {
    const { nodes, network } = this.cluster;
    const isQuick = node.disk.slowdown === 1 && node.disk.stalledUntilMs <= sinceMs;
    const isOpen = (other: SimulatedNode) => (network.openSince(node.name, other.name) ?? Infinity) <= sinceMs;
    return isQuick && nodes.every((each) => each.hasRunSince(sinceMs) && (each === node || isOpen(each)));
  }

  /**
   * Adds the member twice. The cluster rejects the second request when it applies it. Then removes the member again.
   */
  private async addTwiceAndRemove(node: SimulatedNode): Promise<void> {
    const others = this.cluster.nodes.filter((other) => other !== node);
    const request = { peerUrls: [node.url], isLearner: false };
    for (let times = 0; times < 2; times++) {
      const outcome = await this.callAny(Cluster.methods.MemberAdd, request, others);
      this.trace(`add ${node.name} twice: ${describeOutcome(outcome)}`);
      await this.cluster.scheduler.delay(memberIdMs);
    }
    for (;;) {
      const known = (await this.members()).find(({ peerUrls }) => peerUrls.includes(node.url));
      if (known === undefined) break;
      const outcome = await this.callAny(Cluster.methods.MemberRemove, { id: known.id }, others);
      this.trace(`remove ${node.name} again: ${describeOutcome(outcome)}`);
      await this.pause();
    }
    await this.cluster.scheduler.delay(unusedUrlMs);
  }

  private async add(node: SimulatedNode, isLearner: boolean): Promise<void> {
    const { cluster } = this;
    const others = cluster.nodes.filter((other) => other !== node);
    for (;;) {
      const request = { peerUrls: [node.url], isLearner };
      const outcome = await this.callAny(Cluster.methods.MemberAdd, request, others);
      this.trace(`add ${node.name}: ${describeOutcome(outcome)}`);
      if ((await this.members()).some(({ peerUrls }) => peerUrls.includes(node.url))) break;
      await this.pause();
    }
    const members = await this.members();
    const own = members.find(({ peerUrls }) => peerUrls.includes(node.url));
    const initialCluster = members
      .map(({ name, peerUrls }) => `${name === '' ? node.name : name}=${peerUrls[0]}`)
      .join(',');
    cluster.setFlags(node, [`--initial-cluster=${initialCluster}`, '--initial-cluster-state=existing']);
    cluster.joiningNodes.add(node);
    cluster.startNode(node);
    while (!node.isServing) {
      await this.pause();
      // A lagging member may have sent it the ID of the removed member. It then never serves.
      const { member } = node;
      if (member === undefined || own === undefined || member.memberId === own.id) continue;
      cluster.stopNode(node);
      node.wipe();
      cluster.startNode(node);
    }
    cluster.joiningNodes.delete(node);
    if (own?.isLearner === true) await this.promote(node, own.id, others);
  }

  private async promote(node: SimulatedNode, id: bigint, others: readonly SimulatedNode[]): Promise<void> {
    for (;;) {
      await this.pause();
      const outcome = await this.callAny(Cluster.methods.MemberPromote, { id }, others);
      this.trace(`promote ${node.name}: ${describeOutcome(outcome)}`);
      const found = (await this.members()).find((member) => member.id === id);
      if (found?.isLearner !== true) return;
    }
  }

  /** Returns the members from a linearizable read. */
  private async members(): Promise<etcdserverpb.Member[]> {
    for (;;) {
      for (const node of this.cluster.nodes) {
        const outcome = await this.rpc.call(node, Cluster.methods.MemberList, { linearizable: true }, { timeoutMs });
        if (outcome.kind === 'ok') return outcome.response.members;
      }
      await this.pause();
    }
  }

  /**
   * Sends the request to the first available member. It starts with another one each time, because one may not know a
   * token that another one knows.
   */
  private async callAny<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    nodes: readonly SimulatedNode[],
  ): Promise<CallOutcome<Response>> {
    let outcome: CallOutcome<Response> = {
      kind: 'rejected',
      code: GrpcStatus.unavailable,
      text: 'no member available',
    };
    this.attempts++;
    for (let i = 0; i < nodes.length; i++) {
      const node = nodes[(this.attempts + i) % nodes.length] as SimulatedNode;
      outcome = await this.rpc.call(node, method, request, { timeoutMs });
      if (outcome.kind !== 'rejected' || outcome.code !== GrpcStatus.unavailable) break;
    }
    return outcome;
  }

  private pause(): Promise<void> {
    return this.cluster.scheduler.delay(retryMs);
  }

  private trace(text: string): void {
    this.cluster.trace.add('admin', text);
  }
}
