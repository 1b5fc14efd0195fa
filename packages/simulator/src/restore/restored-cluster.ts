import type { Method } from '@quorate/api';
import { nextBelow } from '@quorate/base';
import { chance, sourceOf, steadyClock } from '@quorate/simulated-io';
import { makeBootstrap } from '@quorate/state-machine';
import { describeOutcome, RpcClient } from '../clients/rpc-client.ts';
import { rootLogin } from '../clients/users.ts';
import { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import type { Violation } from '../history/history.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import type { RestorePlan, Scenario } from '../scenario.ts';
import { quotaFlag } from '../scenario.ts';
import { checkRestoredCluster, type RestoreCheck } from './check-restored-cluster.ts';
import type { SavedSnapshot } from './check-snapshot.ts';
import { restoreNode } from './restore-node.ts';

const token = 'restored';
const callTimeoutMs = 10_000;
const pauseMs = 50;
/** This share of the restores that raise the revision compacts nothing. */
const gapRate = 0.7;
const triesMax = 100;
/** The time limit for a healthy cluster. */
const settleLimitMs = 60_000;

/** A new cluster on other nodes, restored from a snapshot of a cluster that no longer exists. */
export class RestoredCluster {
  readonly cluster: SimulatedCluster;
  private readonly plan: RestorePlan;
  private readonly snapshot: SavedSnapshot;
  private readonly seed: number;
  private readonly violations: Violation[] = [];

  constructor(previous: SimulatedCluster, scenario: Scenario, plan: RestorePlan, snapshot: SavedSnapshot) {
    this.plan = plan;
    this.snapshot = snapshot;
    this.seed = scenario.seed;
    const { members } = plan;
    const ownFlags = (index: number) => scenario.flags[index % scenario.members] ?? [];
    // The restored cluster has no quota and no write limits, so that the checks can write.
    const flags = Array.from({ length: members }, (_, index) =>
      ownFlags(index).filter((flag) => !flag.startsWith(`--${quotaFlag}=`) && !flag.startsWith('--write-limits=')),
    );
    this.cluster = new SimulatedCluster({ ...scenario, members, flags }, previous.deps, previous);
  }

  /** Restores and starts the cluster and checks its content; then repeats the check after a power loss of all nodes. */
  async run(): Promise<Violation[]> {
    const { cluster, plan } = this;
    try {
      const check = await this.restore();
      if (plan.crash !== undefined) this.planCrash(plan.crash);
      for (const node of cluster.nodes) cluster.startNode(node);
      if (await this.isSettled()) {
        await checkRestoredCluster(check, true);
        for (const node of cluster.nodes) cluster.crashNode(node, 'torn', pauseMs);
        if (await this.isSettled()) await checkRestoredCluster(check, false);
      }
    } catch (error) {
      this.reportViolation(
        error instanceof Error ? (error.stack ?? error.message).replaceAll('\n', ' | ') : String(error),
      );
    }
    for (const node of cluster.nodes) cluster.stopNode(node);
    const { violations, agreement, elections } = cluster;
    return [...this.violations, ...violations, ...agreement.violations, ...elections.violations];
  }

  /** Writes the restored directories while the nodes are down. */
  private async restore(): Promise<RestoreCheck> {
    const { cluster, snapshot, plan, seed } = this;
    const { scheduler, nodes, deps } = cluster;
    const { bumpRevision } = plan;
    const leavesGap = bumpRevision > 0 && chance(sourceOf(seed, 'restore gap'), gapRate);
    const initialCluster = nodes.map(({ name, url }) => ({ name, peerUrls: [url] }));
    const clock = steadyClock(scheduler);
    for (const node of nodes) {
      const { name, disk } = node;
      const random = sourceOf(seed, `restore ${name}`);
      const restoreDeps = { disk: disk.disk, clock, random, sha1: deps.sha1, sha256: deps.sha256 };
      await restoreNode(restoreDeps, snapshot.bytes, { name, initialCluster, token, bumpRevision, leavesGap });
      const initialClusterFlag = nodes.map(({ name: each, url }) => `${each}=${url}`).join(',');
      cluster.setFlags(node, [`--initial-cluster=${initialClusterFlag}`, `--initial-cluster-token=${token}`]);
    }
    const { content } = snapshot;
    cluster.trace.add(
      'restore',
      `${nodes.length} members from revision ${content.revision} of ${snapshot.member}${leavesGap ? ', with a gap' : ''}`,
    );
    const rpc = new RpcClient('restorer', cluster.network, content.isAuthEnabled ? rootLogin : undefined);
    return {
      cluster,
      rpc,
      content,
      bumpRevision,
      leavesGap,
      startedMs: scheduler.nowMs,
      bootstrap: makeBootstrap(deps.sha1, initialCluster, token),
      call: (node, method, request) => this.call(rpc, node, method, request),
      reportViolation: (text) => this.reportViolation(text),
    };
  }

  /** Plans a crash during the first start of a member. */
  private planCrash({ node: index, operations, mode }: NonNullable<RestorePlan['crash']>): void {
    const node = this.cluster.nodes[index % this.cluster.nodes.length] as SimulatedNode;
    this.cluster.planRecovery(node, mode, pauseMs + nextBelow(sourceOf(this.seed, 'restore crash'), 500));
    node.disk.plannedFaults.push({ operation: 'any', skip: operations, fault: 'crash' });
  }

  private async isSettled(): Promise<boolean> {
    const { cluster } = this;
    const endMs = cluster.scheduler.nowMs + settleLimitMs;
    while (!cluster.isSettled()) {
      if (cluster.scheduler.nowMs > endMs) {
        this.reportViolation(`no settled cluster after ${settleLimitMs} ms: ${cluster.describe()}`);
        return false;
      }
      await cluster.scheduler.delay(pauseMs);
    }
    for (const { disk } of cluster.nodes) disk.plannedFaults.length = 0;
    return true;
  }

  /** Repeats the request until it succeeds, up to a maximum number of attempts. */
  private async call<Request, Response>(
    rpc: RpcClient,
    node: SimulatedNode,
    method: Method<Request, Response>,
    request: Request,
  ): Promise<Response> {
    for (let tries = 0; ; tries++) {
      const outcome = await rpc.call(node, method, request, { timeoutMs: callTimeoutMs });
      if (outcome.kind === 'ok') return outcome.response;
      this.cluster.trace.add('restore', `${method.name} at ${node.name}: ${describeOutcome(outcome)}`);
      if (tries >= triesMax) throw new Error(`${method.name} at ${node.name}: ${describeOutcome(outcome)}`);
      await this.cluster.scheduler.delay(pauseMs);
    }
  }

  private reportViolation(text: string): void {
    this.violations.push({ checker: 'restore', text });
  }
}
