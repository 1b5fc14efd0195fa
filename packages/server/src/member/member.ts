import { CleanupStack, type Clock, findDamage, hasCode, type Logger, Refusals, SliceScheduler } from '@quorate/base';
import type { HealthSource, VersionSource } from '@quorate/gateway';
import { type ConfState, statusToJson } from '@quorate/raft';
import { recoverAdvice, withAdvice } from '@quorate/recovery';
import type { Cluster, MvccStore, Quota } from '@quorate/state-machine';
import type { Backend } from '@quorate/storage';
import { type CallObserver, type GrpcServer, GrpcStatus, type GrpcType, type MeterFactory } from '@quorate/transport';
import type { Access } from '../auth/access.ts';
import { type RequestSpans, rangeAttributes } from '../calls/request-spans.ts';
import type { MemberConfig } from '../config/config.ts';
import { type MemoryBudget, memoryBudgetOf } from '../config/memory-budget.ts';
import { requestTimeoutMs } from '../config/request-timeout.ts';
import type { MemberDeps, PartDeps } from '../contracts/member-deps.ts';
import type { MemberPart, Notify } from '../contracts/member-part.ts';
import { ServingState } from '../contracts/serving-state.ts';
import { DamageReports } from '../healing/damage-reports.ts';
import type { SlowRequests } from '../maintenance/slow-requests.ts';
import type { FirstStart } from '../membership/bootstrap/first-start-contract.ts';
import type { MemberStorage } from '../membership/bootstrap/member-storage.ts';
import { openInstance } from '../membership/bootstrap/open-instance.ts';
import { openMemberStorage } from '../membership/bootstrap/open-storage.ts';
import { ClusterInstance } from '../membership/instance/cluster-instance.ts';
import type { Comparison } from '../membership/instance/compare-members.ts';
import { rangeObserver } from '../metrics/call-metrics.ts';
import { finishJoin } from '../recovery/finish-join.ts';
import type { Proposals } from '../replica/proposals.ts';
import { alarmName } from '../services/maintenance.ts';
import type { MemberContext, OpenStreams } from '../services/member-context.ts';
import { DiskSpace } from '../space/disk-space.ts';
import { etcdVersion, minorVersion } from '../version.ts';
import type { CompatibilityCheck } from '../writes/compatibility-check.ts';
import type { Write, WritePipeline } from '../writes/write-pipeline.ts';
import { bootstrap } from './bootstrap.ts';
import { buildParts, inLifecycleOrder, type MemberParts } from './build/build-parts.ts';
import { healthRead, tryRead } from './health-read.ts';
import { registerMemberMetrics } from './member-metrics.ts';
import { registerServices } from './member-services.ts';
import { MemberState } from './member-state.ts';
import type { PeerRequestHandler } from './peer-request-handler.ts';

/**
 * A member of a cluster: its storage, its state machine and its Raft node, without sockets. {@link MemberDeps} contains
 * everything that the member needs from its environment.
 */
export class Member implements MemberContext, HealthSource, VersionSource {
  readonly clock: Clock;
  readonly slices: SliceScheduler;
  readonly logger: Logger;
  readonly refusals: Refusals;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly streams: OpenStreams;
  readonly serving: ServingState;
  readonly access: Access & { readonly propose: ReturnType<typeof proposeThrough> };
  readonly writes: WritePipeline;
  readonly compatibility: CompatibilityCheck;
  readonly memory: MemoryBudget;
  readonly spans: RequestSpans | undefined;
  readonly cluster: Cluster;
  readonly config: MemberConfig;
  readonly slow: SlowRequests;
  /** Handles the requests of the other members. */
  readonly peerRequestHandler: PeerRequestHandler;
  private readonly storage: MemberStorage;
  private readonly state: MemberState;
  private readonly instance: ClusterInstance;
  private readonly parts: MemberParts;
  private readonly lifecycle: readonly MemberPart[];
  private readonly space: DiskSpace;
  private readonly observeRange: CallObserver;
  private server: GrpcServer | undefined;

  private constructor(
    deps: PartDeps,
    config: MemberConfig,
    storage: MemberStorage,
    state: MemberState,
    instance: ClusterInstance,
  ) {
    this.config = config;
    this.memory = memoryBudgetOf(config);
    this.clock = deps.clock;
    this.slices = deps.slices;
    this.logger = deps.logger;
    this.refusals = deps.refusals ?? new Refusals(deps);
    this.spans = deps.spans;
    this.serving = new ServingState(deps.logger);
    this.observeRange = rangeObserver(deps.metrics);
    this.memberId = storage.memberId;
    this.clusterId = storage.clusterId;
    this.cluster = state.cluster;
    this.storage = storage;
    this.state = state;
    this.instance = instance;
    this.space = deps.space;
    const notify: Notify = (event) => {
      for (const part of this.lifecycle) event(part, this.parts.machine, this.parts.replica);
    };
    this.parts = buildParts({
      ...{ ...deps, storage, state, instance, notify },
      config: { ...config, requestTimeoutMs: requestTimeoutMs(config) },
      budget: this.memory,
      serving: this.serving,
      notifyApplied: () => {
        for (const handler of appliedHandlers) handler(machine, replica);
      },
      flushResponses: () => this.server?.flush(),
      announceFlush: () => this.server?.announceFlush(),
    });
    this.lifecycle = inLifecycleOrder(this.parts);
    const appliedHandlers = this.lifecycle.flatMap((part) => part.entriesApplied?.bind(part) ?? []);
    const { machine, replica, writes } = this.parts;
    this.streams = this.parts.streams;
    this.writes = writes;
    this.compatibility = this.parts.compatibility;
    this.access = Object.assign(this.parts.access, { propose: proposeThrough(writes) });
    this.slow = this.parts.slow;
    this.peerRequestHandler = this.parts.peerRequestHandler;
    registerMemberMetrics(
      deps.metrics,
      this,
      () => state.backend,
      replica,
      () => state.alarms.list(0),
    );
  }

  /**
   * Opens the member's files, heals them if they are damaged, and restores its state from them. The member takes part
   * in raft only after {@link start} is called.
   * @param first the identity of the member if its directory is empty. By default the identity comes from the
   * configuration
   * @throws CodedError, UsageError
   */
  static open(deps: MemberDeps, config: MemberConfig, first?: FirstStart): Promise<Member> {
    return bootstrap(deps, config, () => Member.openOnce(deps, config, first));
  }

  /**
   * Opens the files as they are.
   * @internal
   */
  static async openOnce(deps: MemberDeps, config: MemberConfig, first?: FirstStart): Promise<Member> {
    let member: Member | undefined;
    const space = new DiskSpace(deps, config);
    // The doctor reads the metrics twice, and so sees a disk that has just become full.
    deps.metrics.onScrape(() => space.refresh());
    const reports = new DamageReports(deps.clock, (error, isStateWhole) => {
      member?.halt(isStateWhole);
      // A stop has ended the wait for space, and the log has all acknowledged writes.
      if (space.hasGivenUp) return;
      // An open that meets damage rejects.
      if (member !== undefined || findDamage(error) === undefined) deps.onFatal(error);
    });
    const partDeps: PartDeps = {
      ...deps,
      disk: space.disk,
      space,
      // Small responses and events are sent before long operations continue.
      slices: new SliceScheduler(reports.guardedClock(), { beforeWork: () => member?.server?.flush() }),
      onFatal: (error) => reports.onFatal(error),
      onDamage: (error) => member?.parts.damage.found(error),
      restartAfterDamage: (error) => reports.onFatal(error, true),
    };
    const storage = await openMemberStorage(partDeps, config, first);
    try {
      const state = await MemberState.open(partDeps, config, storage);
      const instance = new ClusterInstance(
        { ...partDeps, isMember: (id) => storage.cluster.member(id) !== undefined },
        await openInstance(partDeps, storage, state.store.currentRevision),
      );
      member = new Member(partDeps, config, storage, state, instance);
      return member;
    } catch (error) {
      if (findDamage(error) !== undefined) storage.backend.abandon();
      await space.stop();
      await closeFiles(storage, storage.backend);
      throw withAdvice(error);
    }
  }

  /**
   * Stops the member after a failure: nothing more may be sent. Unless the state is whole, an entry may be half
   * applied, and nothing more may become durable.
   */
  private halt(isStateWhole: boolean): void {
    if (!isStateWhole) this.state.backend.abandon();
    this.parts.replica.stop();
    void this.space.stop();
  }

  /**
   * Compares this member's data with the data of the other members, if the configuration enables this check. Call this
   * method before {@link start}.
   * @throws CodedError
   */
  async checkInitially(): Promise<void> {
    try {
      await this.parts.maintenance.checkInitially();
    } catch (error) {
      // This check cannot tell which member is wrong. The autopilot lets a majority decide before the member serves.
      const isDeferred = hasCode(error, 'member/inconsistent') && this.parts.autopilot?.demandMajority() === true;
      if (!isDeferred) throw error;
    }
  }

  /**
   * Starts to take part in raft. Resolves once the member has published its name and client URLs. That requires a
   * leader.
   */
  async start(): Promise<void> {
    this.logger.info('starting etcd server', {
      'local-member-id': this.memberId,
      'local-server-version': etcdVersion,
      'cluster-id': this.clusterId,
      'cluster-version': minorVersion(this.cluster.version ?? 'to_be_decided'),
    });
    for (const part of this.lifecycle) part.start?.();
    await this.parts.versions.whenPublished();
    await this.instance.whenSaved();
    if (this.storage.join !== undefined) await finishJoin(this.parts.context, this.parts.changes, this.storage.join);
    if (this.parts.autopilot !== undefined) await this.parts.autopilot.whenUsable();
    this.serving.begin();
    void this.warnIfAlone();
  }

  /** Members that were each restored or forced alone are as many clusters, and each of them looks healthy. */
  private async warnIfAlone(): Promise<void> {
    const others = [...this.config.initialCluster].filter(([name]) => name !== this.config.name);
    if (this.cluster.members.length > 1 || others.length === 0) return;
    const { respondingUrls, evidence } = await this.compareMembers(others.flatMap(([, urls]) => urls));
    // A stop fails the requests, and another member may have joined meanwhile.
    if (this.serving.kind === 'stopping' || this.cluster.members.length > 1) return;
    this.logger.warn('this member is alone in its cluster, although --initial-cluster names others', {
      'missing-members': others.map(([name]) => name),
      evidence,
      advice: respondingUrls.length > 0 ? recoverAdvice.choose : recoverAdvice.addOthers,
    });
  }

  /**
   * Asks the members at these peer URLs, and by default the other listed members, whose data is newer.
   * @internal
   */
  compareMembers(urls?: readonly string[]): Promise<Comparison> {
    return this.parts.compare(urls);
  }

  /** Asks the members at these peer URLs whether this member has committed entries that those members do not have. */
  hasForked(urls: readonly string[]): Promise<boolean> {
    return this.parts.instanceMonitor.hasForked(urls);
  }

  /** Tells whether this member has a connection to the member with this id, or is that member. */
  isConnectedTo(id: bigint): boolean {
    return id === this.memberId || this.parts.replica.network.activeSince(id) !== undefined;
  }

  /** Tells whether the member with this id responds, stores entries and may vote, as far as this member knows. */
  isWorking(id: bigint): boolean {
    return this.parts.replica.isWorking(id);
  }

  /** Returns the factory for the meters that count the load of a gRPC method, or null if the member does not count. */
  meterFactory(path: string, type: GrpcType): MeterFactory | null {
    return this.config.countsLoad ? this.parts.load.counter.meterFactory(path, type) : null;
  }

  /** Registers all services on a gRPC server. */
  serveOn(server: GrpcServer): void {
    this.server = server;
    registerServices(server, this, this.parts);
  }

  /** Fails the readiness checks, and keeps the leadership away. The member still serves. */
  announceStop(): void {
    this.serving.end();
    this.parts.replica.candidacy.setObstacle('stopping', true);
  }

  /** Transfers the leadership before a stop, if this member is the leader and there are other voters. */
  giveUpLeadership(): Promise<void> {
    return this.parts.leadership.transferOnShutdown();
  }

  /** Stops raft and closes the files. Waiting calls fail. Everything that was acknowledged is durable. */
  async stop(): Promise<void> {
    this.serving.end();
    const spaceStopped = this.space.stop();
    // A part that cannot stop must not keep the other parts running, or the directory locked.
    const failures: unknown[] = [];
    const collect = (error: unknown) => {
      if (!this.space.hasGivenUp) failures.push(error);
    };
    for (const part of this.lifecycle) {
      try {
        const stopped = part.stop?.();
        // Without this condition, other work could run between two parts that stop at once.
        if (stopped !== undefined) await stopped;
      } catch (error) {
        collect(error);
      }
    }
    await spaceStopped;
    await closeFiles(this.storage, this.state.backend).catch(collect);
    if (failures.length > 0) throw failures[0];
  }

  /** The quota for new requests. */
  get quota(): Quota {
    return this.parts.quota;
  }

  /** Replaces the peer URLs of this member in the cluster. @internal */
  async publishPeerUrls(urls: readonly string[]): Promise<void> {
    const result = await this.parts.changes.update(this.memberId, urls, () => {});
    const advice = 'Choose a peer port other than 0.';
    if (result.kind === 'failed') this.logger.warn('failed to publish the peer port', { error: result.symbol, advice });
  }

  /** Proposes writes. */
  get proposals(): Proposals {
    return this.parts.replica;
  }

  /** The current store. A snapshot from the leader replaces it. */
  get store(): MvccStore {
    return this.state.store;
  }

  // Implementation of MemberContext.

  leader(): bigint {
    return this.parts.replica.leader;
  }

  isLeaderLost(): boolean {
    return this.parts.replica.isLeaderLost;
  }

  isLeader(): boolean {
    return this.parts.replica.isLeader;
  }

  isLearner(): boolean {
    return this.configuration().learners.includes(this.memberId);
  }

  /** Raft's current configuration. */
  configuration(): ConfState {
    return this.parts.replica.configuration;
  }

  pendingWrites(): number {
    return this.parts.replica.pendingProposals;
  }

  appliedTerm(): number {
    return this.parts.machine.appliedTerm;
  }

  /**
   * Returns two terms of the in-memory log: `first` is the term of the entry just before that log, and `last` is the
   * term of the last entry.
   */
  logTerms(): { readonly first: number; readonly last: number } {
    const log = this.storage.raftStorage;
    return { first: log.term(log.firstIndex() - 1), last: log.term(log.lastIndex()) };
  }

  lastIndex(): number {
    return this.parts.replica.lastIndex;
  }

  appliedIndex(): number {
    return this.parts.machine.appliedIndex;
  }

  revision(): number {
    return this.store.currentRevision;
  }

  authRevision(): number {
    return this.state.auth.revision;
  }

  isAuthEnabled(): boolean {
    return this.state.auth.isEnabled;
  }

  // Implementation of HealthSource and VersionSource.

  alarms(): readonly string[] {
    return this.state.alarms.list(0).map((alarm) => alarmName(alarm.alarm));
  }

  hasLeader(): boolean {
    return this.parts.replica.leader !== 0n;
  }

  async checkRead(serializable: boolean): Promise<void> {
    const span = this.spans?.begin(undefined, 'range', healthRead, rangeAttributes);
    const startMs = this.clock.nowMs();
    let status: number = GrpcStatus.unavailable;
    try {
      const problem = serializable ? undefined : this.serving.problem;
      if (problem !== undefined) throw new Error(problem);
      await tryRead(() => this.store, this.parts.replica, serializable);
      status = GrpcStatus.ok;
    } finally {
      span?.end();
      // As in etcd, the metrics count this read like those of clients.
      this.observeRange(this.clock.nowMs() - startMs, status);
    }
  }

  clusterVersion(): string | undefined {
    return this.cluster.version;
  }

  storageVersion(): string | undefined {
    return this.parts.versions.storageVersion;
  }

  /** Returns raft's status as JSON. */
  raftStatus(): string {
    return statusToJson(this.parts.node.status());
  }
}

/** Programs can call `member.access.propose`. The services call the pipeline. */
const proposeThrough =
  (writes: WritePipeline) =>
  (
    call: Write['call'],
    field: number,
    request: Uint8Array,
    outcome: Write['outcome'],
    permission?: Write['permission'],
  ) =>
    writes.admit({ call, field, request, outcome, permission });

function closeFiles({ wal, directory, logStatusFile, skipped }: MemberStorage, backend: Backend): Promise<void> {
  const files = new CleanupStack();
  for (const file of [directory, logStatusFile, backend, wal]) files.add(file);
  if (skipped !== undefined) files.add(skipped.reader);
  return files.close();
}
