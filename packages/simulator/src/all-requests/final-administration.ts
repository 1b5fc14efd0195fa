import { etcdserverpb, type healthpb, type Method, services } from '@quorate/api';
import type { Random } from '@quorate/base';
import { pick } from '@quorate/simulated-io';
import { GrpcStatus } from '@quorate/transport';
import { describeOutcome, type Login, RpcClient } from '../clients/rpc-client.ts';
import type { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import { keyPrefix } from '../key-space.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';

const settings = { timeoutMs: 2_000 };
const retryMs = 200;
/** The first status of a health watch arrives within this time. */
const healthWatchMs = 50;
const servingStatus = 1;

const { Auth, Cluster, Health, KV, Maintenance } = services;

/**
 * Makes the calls whose results are certain only in a healthy cluster, or that would disturb the other clients. Each
 * step repeats its calls until they succeed, so the caller must limit the time.
 */
export class FinalAdministration {
  private readonly cluster: SimulatedCluster;
  private readonly random: Random;
  private readonly rpc: RpcClient;

  constructor(cluster: SimulatedCluster, random: Random, login: Login | undefined) {
    this.cluster = cluster;
    this.random = random;
    this.rpc = new RpcClient('final', cluster.network, login);
  }

  async run(): Promise<void> {
    for (const node of this.cluster.nodes) await this.awaitHealth(node);
    await this.moveLeader();
    await this.updateMember();
    await this.disableAuth();
  }

  private async awaitHealth(node: SimulatedNode): Promise<void> {
    const { Check, List, Watch } = Health.methods;
    const request = { service: '' };
    for (let timeoutMs = healthWatchMs; ; timeoutMs *= 2) {
      const watched: healthpb.HealthCheckResponse[] = [];
      await this.rpc.stream(node, Watch, request, { timeoutMs }, watched);
      const checked = await this.call(node, Check, request);
      const listed = (await this.call(node, List, {})).statuses.get('');
      if ([watched.at(-1), checked, listed].every((response) => response?.status === servingStatus)) return;
    }
  }

  private async moveLeader(): Promise<void> {
    const { cluster, random, rpc } = this;
    const { scheduler } = cluster;
    for (; ; await scheduler.delay(retryMs)) {
      const [leader, target] = [cluster.leader(), pick(random, cluster.nodes)];
      const { member } = target;
      if (leader === undefined || member === undefined) continue;
      const sinceMs = scheduler.nowMs;
      const outcome = await rpc.call(leader, Maintenance.methods.MoveLeader, { targetId: member.memberId }, settings);
      if (outcome.kind !== 'ok') continue;
      if (cluster.nodes.every((node) => node.hasRunSince(sinceMs)) && !member.isLeader())
        this.reportViolation(`${target.name} does not lead after a successful MoveLeader`);
      return;
    }
  }

  /** Adds a peer URL. The lists then also show the results of all earlier changes of the membership. */
  private async updateMember(): Promise<void> {
    const { nodes, scheduler } = this.cluster;
    while (nodes.some(({ member }) => member === undefined)) await scheduler.delay(retryMs);
    const ids = new Map(nodes.map((node) => [node, node.member?.memberId ?? 0n]));
    const updated = pick(this.random, nodes);
    const memberOf = (node: SimulatedNode) => ({
      id: ids.get(node) ?? 0n,
      peerUrls: node === updated ? [node.url, node.url.replace('localhost', 'other-name')] : [node.url],
      isLearner: false,
    });
    await this.call(pick(this.random, nodes), Cluster.methods.MemberUpdate, memberOf(updated));
    const expected = describeMembers(nodes.map(memberOf));
    for (const node of nodes) {
      const found = describeMembers(
        (await this.call(node, Cluster.methods.MemberList, { linearizable: true })).members,
      );
      if (found !== expected) this.reportViolation(`${node.name} lists the members ${found}, must list ${expected}`);
    }
  }

  private async disableAuth(): Promise<void> {
    const { cluster, random, rpc } = this;
    const anonymous = new RpcClient('anonymous', cluster.network);
    // After a lost response the login fails, so only the status tells that the request has succeeded.
    for (; ; await cluster.scheduler.delay(retryMs)) {
      const node = pick(random, cluster.nodes);
      if ((await rpc.call(node, Auth.methods.AuthDisable, {}, settings)).kind === 'ok') break;
      const status = await anonymous.call(node, Auth.methods.AuthStatus, {}, settings);
      if (status.kind === 'ok' && !status.response.enabled) break;
    }
    const request = etcdserverpb.RangeRequest.create({ key: keyPrefix });
    for (const node of cluster.nodes) {
      const outcome = await anonymous.call(node, KV.methods.Range, request, settings);
      if (outcome.kind === 'rejected' && outcome.code !== GrpcStatus.unavailable)
        this.reportViolation(`${node.name} rejects a read without a user after AuthDisable: ${outcome.text}`);
    }
  }

  private async call<Request, Response>(
    node: SimulatedNode,
    method: Method<Request, Response>,
    request: Request,
  ): Promise<Response> {
    for (; ; await this.cluster.scheduler.delay(retryMs)) {
      const outcome = await this.rpc.call(node, method, request, settings);
      this.cluster.trace.add(this.rpc.name, `${method.name} at ${node.name}: ${describeOutcome(outcome)}`);
      if (outcome.kind === 'ok') return outcome.response;
    }
  }

  private reportViolation(text: string): void {
    this.cluster.violations.push({ checker: 'administration', text });
  }
}

function describeMembers(members: readonly Pick<etcdserverpb.Member, 'id' | 'peerUrls' | 'isLearner'>[]): string {
  return members
    .map(({ id, peerUrls, isLearner }) => `${id.toString(16)}${isLearner ? ' (learner)' : ''}=${peerUrls.join('+')}`)
    .sort()
    .join(', ');
}
