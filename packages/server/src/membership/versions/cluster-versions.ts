import { checkClusterVersion } from '@quorate/recovery';
import type { AppliedEntries, RaftStatus, RoleStatus } from '@quorate/replica/core';
import { compareVersions } from '@quorate/state-machine';
import type { Backend } from '@quorate/storage';
import type { MemberConfig } from '../../config/config.ts';
import type { MemberPart } from '../../contracts/member-part.ts';
import { minorVersion } from '../../version.ts';
import type { Candidate } from '../instance/candidate.ts';
import { versionPollTimeoutMs } from './member-versions.ts';
import { Publisher, type PublisherDeps } from './publisher.ts';
import { StorageVersion } from './storage-version.ts';
import { VersionMonitor, type VersionMonitorDeps } from './version-monitor.ts';

export interface ClusterVersionsDeps extends VersionMonitorDeps {
  readonly reads: PublisherDeps['reads'];
  readonly prepare?: PublisherDeps['prepare'];
  readonly backend: () => Backend;
  readonly snapshotter: { readonly index: number; force(): void };
  readonly clusterId: bigint;
  /** Tells whether the member may publish its attributes. */
  readonly mayPublish: () => boolean;
  readonly firstCandidate: () => Candidate | undefined;
  readonly appliedIndex: () => number;
}

/** Publishes this member's attributes, and manages the cluster version and the storage version. */
export class ClusterVersions implements MemberPart {
  private readonly deps: ClusterVersionsDeps;
  private readonly publisher: Publisher;
  private readonly monitor: VersionMonitor;
  private readonly storage: StorageVersion;
  /** The last term in which this member was the leader and has applied an entry of that term. */
  private ledTerm = 0;
  private isPublishing = false;

  constructor(deps: ClusterVersionsDeps, config: MemberConfig & { readonly requestTimeoutMs: number }) {
    this.deps = deps;
    const pollTimeoutMs = versionPollTimeoutMs(config);
    const { name, downgradeCheckMs, requestTimeoutMs } = config;
    const clientUrls = config.advertiseClientUrls.map((url) => url.href);
    this.publisher = new Publisher({ ...deps, name, clientUrls, pollTimeoutMs, requestTimeoutMs });
    this.monitor = new VersionMonitor(deps, { pollTimeoutMs, downgradeCheckMs });
    this.storage = new StorageVersion({
      ...deps,
      snapshotIndex: () => deps.snapshotter.index,
      forceSnapshot: () => deps.snapshotter.force(),
    });
  }

  /** Resolves once the entry with the name and client URLs is applied. */
  get published(): Promise<void> {
    return this.publisher.published;
  }

  get storageVersion(): string | undefined {
    return this.storage.version;
  }

  whenPublished(): Promise<void> {
    return this.publisher.whenPublished();
  }

  proposeCandidate(candidate: Candidate): void {
    this.publisher.proposeCandidate(candidate);
  }

  start(): void {
    this.publisher.start();
    this.monitor.start();
    this.storage.start();
  }

  stop(): void {
    this.publisher.stop();
    this.monitor.stop();
    this.storage.stop();
  }

  roleChanged({ leader }: RoleStatus): void {
    this.maybePublish(leader);
  }

  entriesApplied({ appliedTerm }: AppliedEntries, { leader, isLeader, term }: RaftStatus): void {
    if (isLeader && appliedTerm === term && this.ledTerm !== term) {
      this.ledTerm = term;
      this.monitor.firstCommitInTerm();
    }
    if (!this.isPublishing) this.maybePublish(leader);
  }

  logCompleted({ leader }: RaftStatus): void {
    this.maybePublish(leader);
  }

  private maybePublish(leader: bigint): void {
    if (leader !== 0n && this.deps.mayPublish()) this.isPublishing = this.publisher.leaderKnown();
  }

  clusterVersionChanged(previous: string | undefined, version: string): void {
    const { logger, snapshotter } = this.deps;
    this.logChange(previous, version);
    if (previous !== undefined && compareVersions(version, previous) < 0) {
      // Older releases start to read the log after this snapshot.
      logger.info('Cluster version downgrade detected, forcing snapshot', {
        'prev-cluster-version': previous,
        'new-cluster-version': version,
      });
      snapshotter.force();
    }
    this.storage.update();
  }

  private logChange(previous: string | undefined, version: string): void {
    const { logger, memberId, clusterId } = this.deps;
    const own = { 'cluster-id': clusterId, 'local-member-id': memberId };
    const shown = { 'cluster-version': minorVersion(version) };
    if (previous === undefined) logger.info('set initial cluster version', { ...own, ...shown });
    else logger.info('updated cluster version', { ...own, from: minorVersion(previous), to: minorVersion(version) });
    if (previous !== version) logger.info('enabled capabilities for version', shown);
    logger.info('cluster version is updated', shown);
  }

  /** @throws CodedError member/version-too-high */
  snapshotInstalled(): void {
    checkClusterVersion(this.deps.cluster.version);
    this.storage.update();
  }
}
