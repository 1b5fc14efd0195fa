import { backoffMs, hasCode } from '@quorate/base';
import { ClosedError } from '@quorate/client';
import { periodsOf } from '../catalog/periods.ts';
import { type Timeline, timelineOf } from '../catalog/timeline.ts';
import type { Manifest } from '../format/manifest.ts';
import { ChangeFollower } from './change-follower.ts';
import type { ClusterIdentity } from './choose-timeline.ts';
import { RunClock } from './clocks.ts';
import { ClusterCheck, isEmptyHistory } from './cluster-check.ts';
import { ClusterReads, type MemberStatus } from './cluster-reads.ts';
import { compareReceived } from './compare-changes.ts';
import type { JobContext, JobOptions } from './contract.ts';
import type { Progress } from './health.ts';
import { ManifestKeeper, manifestWaitMs } from './manifest-keeper.ts';
import { ProxyGuard } from './proxy-guard.ts';
import { RevisionWatch } from './revision-watch.ts';
import type { SnapshotProgress } from './save-snapshot.ts';
import type { Scope } from './scope.ts';
import { type Session, sessionOf } from './session.ts';
import { noHashReason, SnapshotKeeper } from './snapshot-keeper.ts';
import { TargetKeeper } from './target-keeper.ts';
import { isTimelineEnd, type TimelineEnd, timelineEnd } from './timeline-end.ts';
import { TimelineWriter, type WriterStart } from './timeline-writer.ts';
import { UserPoller } from './user-poller.ts';

const retryMsMax = 2_000;
/** Every so many probes also read the raft index. */
const indexRounds = 20;

export interface TimelineStart extends WriterStart {
  readonly cluster: ClusterIdentity;
  /** What the target has of the timeline. It is missing for a new one. */
  readonly listed: Timeline | undefined;
  readonly predecessors: Manifest['predecessors'];
  readonly needsSnapshot?: boolean;
  /** The monotonic time up to which the job has saved all changes, as far as it knows. */
  readonly savedUntilMs: number;
}

/** Reports an error of the cluster, and leaves a corrupt member. */
export function reportClusterError({ client, report }: JobContext, error: unknown): void {
  if (hasCode(error, 'backup/corrupt')) {
    report.failed('member', error);
    client.avoidEndpoint?.((error as Error).message);
  } else {
    // The client reports the status of a member that stops in the same way.
    report.failed('cluster', error instanceof ClosedError ? 'the member has stopped, or the client is closed' : error);
  }
}

/** The parts that write one timeline. */
export class OpenTimeline {
  readonly id: string;
  private readonly deps: JobContext;
  private readonly options: JobOptions;
  private readonly start: TimelineStart;
  /** The first scope ends the work with the target, and the second one, its child, that with the cluster. */
  private readonly scope: Scope;
  private readonly following: Scope;
  private readonly run: RunClock;
  private readonly writer: TimelineWriter;
  private readonly manifest: ManifestKeeper;
  private readonly snapshots: SnapshotKeeper;
  private readonly users: UserPoller;
  private readonly proxy: ProxyGuard;
  private target: TargetKeeper | undefined;
  private session: Session | undefined;
  private alarms: readonly string[] = [];
  private keysMs: number;

  constructor(deps: JobContext, options: JobOptions, start: TimelineStart, parent: Scope) {
    const { id, listed = timelineOf(start.id, []), cluster, predecessors } = start;
    this.id = id;
    this.deps = deps;
    this.options = options;
    this.start = start;
    this.keysMs = start.savedUntilMs;
    this.scope = parent.child();
    this.following = this.scope.child();
    const run = new RunClock(deps.clock, listed.runMs);
    const manifest = new ManifestKeeper({ ...deps, run }, id, this.scope);
    const users = new UserPoller({ ...deps, run, manifest }, options);
    const writer = new TimelineWriter({ ...deps, run, users }, options, start, this.scope);
    [this.run, this.writer, this.manifest, this.users] = [run, writer, manifest, users];
    this.snapshots = new SnapshotKeeper({ ...deps, run, writer, manifest, users }, options);
    this.proxy = new ProxyGuard(deps.clock, options.timing.probeMs + options.timing.proxySilenceMs);
    manifest.takeListing(listed, undefined);
    manifest.add({ instance: cluster.instance, isEncrypted: deps.encoding.keys !== '', predecessors });
    const files = [...listed.stored.snapshots, ...listed.stored.segments];
    const periods = periodsOf(timelineOf(id, files, manifest.current, new Set(manifest.current.damaged)));
    this.snapshots.takePeriod(periods.findLast(({ lastRevision }) => lastRevision === start.position.revision));
    if (start.needsSnapshot) this.snapshots.distrustLast(noHashReason);
    manifest.run().catch(() => {});
  }

  get progress(): Progress {
    const { writer, snapshots } = this;
    if (snapshots.isRestorable) this.keysMs = Math.max(this.keysMs, writer.savedUntilMs);
    const revision = snapshots.isRestorable ? writer.savedRevision : 0;
    const { usersMs, throttledMs, isDamaged } = snapshots;
    return { timeline: this.id, revision, isDamaged, keysMs: this.keysMs, usersMs, throttledMs };
  }

  get snapshotProgress(): SnapshotProgress | undefined {
    return this.snapshots.progress;
  }

  /** The last revision that the job has received. */
  get revision(): number {
    return this.writer.builder.position.revision;
  }

  /** Tells whether a restore has all changes of keys and users before a monotonic time. */
  isSavedAfter(ms: number): boolean {
    const { writer, snapshots, manifest } = this;
    const isUsed = writer.savedRevision >= (snapshots.last?.high ?? Infinity);
    return (
      snapshots.isRestorable && isUsed && manifest.isSaved && Math.min(writer.savedUntilMs, snapshots.usersMs) > ms
    );
  }

  /** Looks for missing files now, for at most this time. */
  async checkFiles(timeoutMs: number): Promise<void> {
    let isOver = false;
    const end = () => {
      isOver = true;
      this.following.wake();
    };
    Promise.resolve(this.target?.list()).then(end, end);
    await this.following.until(() => isOver, timeoutMs).catch(() => {});
  }

  /** Opens one session after the other. @returns why the timeline has ended @throws the reason of {@link close} */
  async follow(): Promise<TimelineEnd> {
    const { deps, following, run, writer, manifest, snapshots } = this;
    const isNew = this.start.listed === undefined;
    const onDiverged = () => following.end(timelineEnd('diverged'));
    const parts = { clusterId: this.start.cluster.clusterId, run, writer, manifest, snapshots, onDiverged };
    const target = new TargetKeeper({ ...deps, ...parts, session: () => this.session }, this.options, following);
    this.target = target;
    target.run().catch(() => {});
    try {
      // Without its manifest, a timeline would overlap with those that it follows.
      await manifest.whenSaved(isNew ? Infinity : manifestWaitMs);
      for (let isFirst = true, failures = 0; ; isFirst = false) {
        const startMs = deps.clock.nowMs();
        const error = await this.runSession(isNew && isFirst);
        following.signal.throwIfAborted();
        if (isTimelineEnd(error)) return error;
        reportClusterError(deps, error);
        failures = deps.clock.nowMs() - startMs > retryMsMax ? 1 : failures + 1;
        await following.for(backoffMs(this.options.timing.retryMs, failures, retryMsMax));
      }
    } catch (error) {
      if (isTimelineEnd(error)) return error;
      throw error;
    }
  }

  /** Leaves the cluster, and saves what is left. @throws the reason of the parent scope, if that ends first */
  async close(): Promise<void> {
    const reason = new Error('the timeline is closed');
    this.following.end(reason);
    this.users.record();
    await this.writer.end();
    await this.manifest.whenSaved();
    this.scope.end(reason);
  }

  /** Runs a watch, and the probes and snapshots that belong to it. @returns the error that has ended them */
  private async runSession(isNew: boolean): Promise<unknown> {
    const { deps, writer, manifest } = this;
    const scope = this.following.child();
    const reads = new ClusterReads(deps, scope.signal);
    const known = () => {
      const { position } = writer.builder;
      const revision = Math.max(position.revision, writer.clusterRevision);
      return { clusterId: this.start.cluster.clusterId, instance: manifest.current.instance, position, revision };
    };
    const check = new ClusterCheck({ reads, scope, known, onStatus: (status) => this.noteStatus(status) });
    const session = sessionOf(scope, reads, check);
    const end = (error: unknown) => scope.end(error);
    const start = ({ losesDeletes, instance }: MemberStatus) => {
      deps.report.succeeded('member');
      const watch = new RevisionWatch({ ...deps, reads, check, scope, losesDeletes });
      const follower = new ChangeFollower(deps.clock, watch, writer, isNew || isEmptyHistory(known(), instance));
      const follow = () => compareReceived(watch, reads, writer).then(() => follower.run(() => scope.wake()));
      const keep = async () => {
        await scope.until(() => follower.isProven);
        this.session = session;
        await this.snapshots.run(session);
      };
      const tasks = [follow(), this.probe(session, follower, check.isProxy), keep()];
      return Promise.all(tasks.map((task) => task.catch(end)));
    };
    await check.checkAll().then(start, end);
    this.session = undefined;
    this.proxy.release();
    return scope.signal.reason;
  }

  private noteStatus({ instance, corrupt }: MemberStatus): void {
    const { manifest, run } = this;
    const raised = corrupt.filter((member) => !this.alarms.includes(member));
    this.alarms = corrupt;
    if (raised.length > 0) manifest.add({ corrupt: raised.map((member) => ({ member, runMs: run.next() })) });
    // A cluster gets its instance id when its last member has become one of Quorate.
    if (this.session !== undefined && instance !== undefined && manifest.current.instance === undefined)
      manifest.add({ instance });
  }

  /** Gives the changes their times, and finds a watch that delivers nothing. */
  private async probe(session: Session, follower: ChangeFollower, isProxy: boolean): Promise<never> {
    const { writer } = this;
    const { clock, report } = this.deps;
    const { scope } = session;
    const { probeMs, stallMs } = this.options.timing;
    await scope.until(() => follower.isProven, stallMs);
    if (isProxy) this.proxy.guard(scope);
    for (let currentMs = clock.nowMs(), round = 0; ; await scope.for(probeMs)) {
      const read = round++ % indexRounds === 0 ? this.noteIndex(session) : session.checkHead();
      const head = await read.catch((error: unknown) => {
        scope.signal.throwIfAborted();
        report.failed('cluster', error);
        this.proxy.probeFailed(error);
      });
      const isBehind = head !== undefined && head.revision > this.revision;
      if (!isBehind) currentMs = clock.nowMs();
      if (clock.nowMs() - Math.max(currentMs, follower.activeMs) > 4 * stallMs) throw new Error('the watch is silent');
      if (head === undefined) continue;
      this.proxy.probed(head, !isBehind && this.snapshotProgress === undefined);
      scope.signal.throwIfAborted();
      // Older releases of etcd send nothing for a compacted delete.
      if (!follower.isProven && !isBehind) throw timelineEnd('unproven');
      if (!follower.isProven) continue;
      writer.addHead(head);
      report.succeeded('cluster');
    }
  }

  /** Reads the head, and notes how far the raft index is ahead of the revision. */
  private async noteIndex({ checkStatus, checkHead }: Session) {
    const { builder } = this.writer;
    const { appliedIndex } = await checkStatus();
    const head = await checkHead();
    const indexLead = Math.max(appliedIndex - head.revision, builder.position.indexLead ?? -Infinity);
    builder.position = { ...builder.position, indexLead };
    return head;
  }
}
