import { membershippb } from '@quorate/api';
import { type Clock, type Logger, PeriodicTask, type Timer } from '@quorate/base';
import type { PeerClient } from '@quorate/rafthttp';
import { type Cluster, encodeV2Version, type MemberInfo } from '@quorate/state-machine';
import { type EntryProposals, RequestField } from '../../replica/proposals.ts';
import { clusterVersion, minorVersion } from '../../version.ts';
import { allMembersRun, decideClusterVersion } from './cluster-version.ts';
import { chooseForm } from './entry-form.ts';
import { pollVersions, type VersionTable, withOwnVersion } from './member-versions.ts';

export interface VersionMonitorDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly proposals: EntryProposals;
  readonly cluster: Cluster;
  readonly peerClient: Pick<PeerClient, 'version'>;
  readonly isLeader: () => boolean;
  readonly memberId: bigint;
}

export interface VersionMonitorOptions {
  /** The timeout for reading one member's version. */
  readonly pollTimeoutMs: number;
  /** The interval between checks of a downgrade; 0 disables them. */
  readonly downgradeCheckMs: number;
}

const checkIntervalMs = 4_000;
/**
 * While members of a new cluster are still starting, the leader repeats the check at this interval. After `peerWaitMs`
 * it sets the version without those that do not respond.
 */
const retryMs = 500;
export const peerWaitMs = 3_000;

/**
 * Runs on the leader: keeps the cluster version at that of the oldest member, and ends a downgrade that is complete.
 */
export class VersionMonitor {
  private readonly deps: VersionMonitorDeps;
  private readonly options: VersionMonitorOptions;
  private timer: Timer | undefined;
  private readonly downgradeCheck: PeriodicTask;
  private isChecking = false;
  private isProposing = false;
  private isStopped = false;
  /**
   * The time when this member, as the leader of a cluster without a version, first found members that do not respond.
   */
  private undecidedSinceMs: number | undefined;

  constructor(deps: VersionMonitorDeps, options: VersionMonitorOptions) {
    this.deps = deps;
    this.options = options;
    this.downgradeCheck = new PeriodicTask(
      deps.clock,
      options.downgradeCheckMs,
      () => this.checkDowngrade(),
      'approximate',
    );
  }

  start(): void {
    this.scheduleCheck(checkIntervalMs);
    if (this.options.downgradeCheckMs > 0) this.downgradeCheck.start();
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
    this.downgradeCheck.stop();
  }

  /**
   * Checks the cluster version. Call it when the first entry of this member's term as the leader is applied; before
   * that the member must not decide.
   */
  firstCommitInTerm(): void {
    this.check();
  }

  private scheduleCheck(delayMs: number): void {
    this.timer?.cancel();
    if (this.isStopped) return;
    this.timer = this.deps.clock.setTimer(delayMs, () => this.check(), 'approximate');
  }

  private check(): void {
    this.scheduleCheck(checkIntervalMs);
    const { version, downgrade } = this.deps.cluster;
    // Only a downgrade changes a version that is this member's own.
    if (!this.canDecide() || (version === clusterVersion && !downgrade.isEnabled)) return;
    const others = this.others();
    if (others.length === 0) {
      this.decide(others, new Map());
      return;
    }
    this.isChecking = true;
    this.poll(others).then((versions) => {
      this.isChecking = false;
      if (this.canDecide()) this.decide(others, versions);
    });
  }

  private canDecide(): boolean {
    return !this.isStopped && !this.isChecking && !this.isProposing && this.deps.isLeader();
  }

  private others(): MemberInfo[] {
    return this.deps.cluster.members.filter((member) => member.id !== this.deps.memberId);
  }

  private poll(others: readonly MemberInfo[]): Promise<VersionTable> {
    return pollVersions(this.deps, others, this.options.pollTimeoutMs);
  }

  private decide(others: readonly MemberInfo[], versions: VersionTable): void {
    const { cluster, memberId, logger } = this.deps;
    const { version } = cluster;
    const isIncomplete = others.some((member) => versions.get(member.id) === undefined);
    if (version === undefined && isIncomplete && this.shouldWaitForPeers()) {
      this.scheduleCheck(retryMs);
      return;
    }
    const decision = decideClusterVersion(version, withOwnVersion(versions, memberId, version), cluster.downgrade);
    if (decision === undefined) return;
    if (typeof decision === 'string') this.propose(decision, chooseForm(version, others, versions) ?? 'v3');
    else logger.error('Failed to monitor cluster version', { error: decision.problem });
  }

  private shouldWaitForPeers(): boolean {
    const nowMs = this.deps.clock.nowMs();
    this.undecidedSinceMs ??= nowMs;
    return nowMs - this.undecidedSinceMs < peerWaitMs;
  }

  private propose(version: string, form: 'v2' | 'v3'): void {
    const { proposals, cluster, logger } = this.deps;
    if (cluster.version === undefined) {
      logger.info(`setting up initial cluster version using ${form} API`, { 'cluster-version': minorVersion(version) });
    } else {
      const fields = { from: minorVersion(cluster.version), to: minorVersion(version) };
      logger.info(`updating cluster version using ${form} API`, fields);
    }
    const outcome = {
      applied: () => {
        this.isProposing = false;
      },
      failed: (symbol: string) => {
        this.isProposing = false;
        if (!this.isStopped) logger.warn('failed to update cluster version', { error: symbol });
      },
    };
    this.isProposing = true;
    if (form === 'v2') proposals.proposeEntry((id) => encodeV2Version(id, version), outcome);
    else {
      const request = membershippb.ClusterVersionSetRequest.create({ ver: version });
      const bytes = membershippb.ClusterVersionSetRequest.encode(request);
      proposals.propose(RequestField.clusterVersionSet, bytes, outcome);
    }
  }

  /** Ends a downgrade when all members run its target. */
  private async checkDowngrade(): Promise<void> {
    const { cluster, memberId, logger, isLeader } = this.deps;
    const isRunning = () => !this.isStopped && isLeader() && cluster.downgrade.isEnabled;
    if (!isRunning()) return;
    const versions = withOwnVersion(await this.poll(this.others()), memberId, cluster.version);
    const { targetVersion } = cluster.downgrade;
    if (!isRunning() || !allMembersRun(versions, targetVersion)) return;
    logger.info('the cluster has been downgraded', { 'cluster-version': targetVersion });
    const request = membershippb.DowngradeInfoSetRequest.create({ enabled: false });
    this.deps.proposals.propose(RequestField.downgradeInfoSet, membershippb.DowngradeInfoSetRequest.encode(request), {
      applied() {},
      failed: (symbol) => logger.warn('failed to cancel downgrade', { error: symbol }),
    });
  }
}
