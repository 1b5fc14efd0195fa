import type { Period } from '@quorate/backup/core';
import { CodedError, hasCode, nextBelow } from '@quorate/base';
import { chance, pick } from '@quorate/simulated-io';
import { type BackupWorld, type Machine, retentionMs } from './backup-world.ts';
import { keysText, type ModelCluster } from './model-cluster.ts';
import { type Outcome, TargetView } from './target-view.ts';

/** A healthy backup may lag by the interval and ten seconds. */
const lagMs = 14_000;
const wrongMsMax = 60_000;
const precisionMs = 2_000;
/** The run time of a second job may lag by the time since the last segment of the first one. */
const secondJobMs = 40_000;

/** A job has reported that a revision of a cluster is saved. */
interface Promised {
  readonly machine: Machine;
  readonly cluster: ModelCluster;
  readonly timeline: string;
  readonly revision: number;
  readonly atMs: number;
  /** The job had saved the cluster until this time of its wall clock. */
  readonly wallMs: number;
}

const textOf = (outcome: Outcome): string =>
  outcome instanceof CodedError
    ? outcome.message
    : `revision ${outcome.revision} of ${outcome.timeline} with users ${outcome.usersVersion}`;

const isStateOf = (cluster: ModelCluster, outcome: Outcome): boolean =>
  !(outcome instanceof CodedError) &&
  cluster.has(outcome.revision) &&
  keysText(cluster.keysAt(outcome.revision).values()) === outcome.keys;

const asksForTimeline = (outcome: Outcome): boolean =>
  outcome instanceof CodedError && outcome.code === 'backup/choice';

/** Compares what the target restores with what the clusters had, and with what the jobs have reported. */
export class BackupCheckers {
  /** The timelines that jobs of two copies of one cluster have written at the same time. */
  private readonly shared = new Set<string>();
  private readonly world: BackupWorld;
  private readonly promises: Promised[] = [];
  private readonly wrongSinceMs = new Map<Machine, number>();
  private overlaps = 0;

  constructor(world: BackupWorld) {
    this.world = world;
  }

  async checkAll(): Promise<void> {
    const { world } = this;
    const view = new TargetView(world);
    const healthy = world.machines.flatMap((machine) => this.promiseOf(machine) ?? []);
    const periods = await view.periods();
    for (const [id, { clusters }] of world.timelines)
      if (clusters.size > 1 && world.machines.length > 1) this.shared.add(id);
    for (const machine of world.machines) {
      const promise = healthy.find((one) => one.machine === machine);
      if (promise === undefined) this.wrongSinceMs.delete(machine);
      else await this.checkHealthy(view, promise);
    }
    await this.checkOverlap(view, healthy);
    this.checkRetention(periods);
    this.checkLastStates(periods);
    if (chance(world.random, 0.5)) await this.checkTime(view);
    else if (periods.length > 0) await this.checkOffered(view, pick(world.random, periods));
  }

  private promiseOf(machine: Machine): Promised | undefined {
    const { running, endpoint, offsets } = machine;
    const { healthy, timeline = '', savedRevision: revision = 0 } = running?.job.status ?? {};
    const cluster = endpoint.cluster ?? this.promises.findLast((one) => one.machine === machine)?.cluster;
    if (!healthy || running === undefined || cluster === undefined) return undefined;
    const atMs = this.world.scheduler.nowMs;
    const isSteady = atMs - (offsets.at(-1)?.atMs ?? 0) > lagMs;
    return {
      machine,
      cluster,
      timeline,
      revision,
      atMs,
      wallMs: isSteady ? running.clock.wallMs() - lagMs : Number.NaN,
    };
  }

  /**
   * A restore of the latest moment gives the cluster of a healthy job. Only with a second job may it ask for the
   * timeline.
   */
  private async checkHealthy(view: TargetView, promise: Promised): Promise<void> {
    const { world } = this;
    const { machine, cluster, timeline, revision, atMs } = promise;
    const latest = await view.restore({});
    const mayAsk = world.machines.length > 1 || world.harmed.size > 0;
    const outcome = mayAsk && asksForTimeline(latest) ? await view.restore({ timeline }) : latest;
    const isRight =
      isStateOf(cluster, outcome) &&
      !(outcome instanceof CodedError) &&
      outcome.revision >= cluster.revisionAt(atMs - lagMs) &&
      cluster.usersSince(atMs - lagMs).includes(outcome.usersVersion);
    if (isRight) this.wrongSinceMs.delete(machine);
    else if (!this.wrongSinceMs.has(machine)) this.wrongSinceMs.set(machine, atMs);
    if (isRight && outcome.timeline === timeline && outcome.revision >= revision && cluster.has(revision))
      this.promises.push(promise);
    world.check(
      'healthy',
      atMs - (this.wrongSinceMs.get(machine) ?? atMs) < wrongMsMax,
      () =>
        `${machine.name} is healthy for ${cluster.ids.name} at ${cluster.revision} with users ${cluster.usersVersion}, but: ${textOf(outcome)}`,
    );
  }

  /** Once the jobs of two unrelated clusters have run side by side, no restore chooses for the user. */
  private async checkOverlap(view: TargetView, [first, second]: readonly Promised[]): Promise<void> {
    const { world } = this;
    const areUnrelated = (a: ModelCluster, b: ModelCluster) =>
      a.revisions[0] !== b.revisions[0] && Math.min(a.revision, b.revision) > 1;
    const isOverlap = first !== undefined && second !== undefined && areUnrelated(first.cluster, second.cluster);
    if (this.overlaps < 3)
      this.overlaps = isOverlap && first.machine.endpoint !== second.machine.endpoint ? this.overlaps + 1 : 0;
    if (this.overlaps < 3 || world.harmed.size > 0 || this.shared.size > 0) return;
    const outcome = await view.restore({});
    world.check('overlap', asksForTimeline(outcome), () => `a restore has taken ${textOf(outcome)}`);
  }

  private isIntact({ timeline }: Promised): boolean {
    return !this.world.harmed.has(timeline) && !this.shared.has(timeline);
  }

  /** Whatever the clocks do, every saved revision stays for the retention. */
  private checkRetention(periods: readonly Period[]): void {
    const { world } = this;
    const sinceMs = world.scheduler.nowMs - retentionMs + lagMs + (world.machines.length > 1 ? secondJobMs : 0);
    for (const promise of this.promises.filter((one) => one.atMs > sinceMs && this.isIntact(one))) {
      const { timeline, revision, atMs } = promise;
      const isKept = periods.some(
        (one) => one.timeline.id === timeline && one.firstRevision <= revision && revision <= one.lastRevision,
      );
      world.check(
        'retention',
        isKept,
        () => `revision ${revision} of ${timeline}, saved at ${Math.round(atMs / 1000)} s, is gone`,
      );
    }
  }

  /** The last saved state of each history stays, or a later state that comes from it. */
  private checkLastStates(periods: readonly Period[]): void {
    const { world } = this;
    const seen = [...world.timelines];
    for (const { cluster, revision } of new Map(this.promises.map((one) => [one.cluster, one])).values()) {
      const change = cluster.revisions.find((one) => one.revision === revision);
      const isHeir = (other: ModelCluster) => change === undefined || other.revisions.includes(change);
      const heirs = seen.filter(([, { clusters }]) => [...clusters].some(isHeir)).map(([id]) => id);
      // A cluster of etcd cannot show that it is another one if it has compacted the last saved revision.
      const mayBeMistaken = seen.some(
        ([, { firstRevision, clusters }]) =>
          firstRevision >= revision &&
          [...clusters].some(
            (other) =>
              !isHeir(other) && other.ids.instance === cluster.ids.instance && other.compactRevision >= revision,
          ),
      );
      if (mayBeMistaken || heirs.some((id) => world.harmed.has(id) || this.shared.has(id))) continue;
      const isKept = periods.some(
        ({ timeline, lastRevision }) => heirs.includes(timeline.id) && lastRevision >= revision,
      );
      world.check('last state', isKept, () => `revision ${revision} of ${cluster.ids.name} is gone`);
    }
  }

  /** What `list` offers restores exactly. */
  private async checkOffered(view: TargetView, { timeline, firstRevision, lastRevision }: Period): Promise<void> {
    const { world } = this;
    const inside = firstRevision + nextBelow(world.random, lastRevision - firstRevision + 1);
    const revision = pick(world.random, [firstRevision, inside, inside, lastRevision]);
    const outcome = await view.restore({ timeline: timeline.id, revision });
    // Until a job has noticed that two copies of a cluster differ, a restore fails instead of mixing them.
    if (this.shared.has(timeline.id) && hasCode(outcome, 'backup/diverged')) return;
    const isExact = world.clusters.some((cluster) => isStateOf(cluster, outcome));
    const hasRevision = !(outcome instanceof CodedError) && outcome.revision === revision;
    world.check('offered', isExact && hasRevision, () => `revision ${revision} of ${timeline.id}: ${textOf(outcome)}`);
  }

  /**
   * A time gives the revision of a moment at which the clock of a job showed it. With right clocks it is not refused.
   */
  private async checkTime(view: TargetView): Promise<void> {
    const { world } = this;
    const sinceMs = world.scheduler.nowMs - retentionMs + 2 * lagMs + secondJobMs;
    const recent = this.promises.filter((one, i, all) => {
      const before = all.slice(0, i).findLast(({ machine }) => machine === one.machine);
      const isContinuous =
        before?.timeline === one.timeline && before.cluster === one.cluster && one.atMs - before.atMs < 2 * lagMs;
      return one.atMs > sinceMs && isContinuous && this.isIntact(one) && !Number.isNaN(one.wallMs);
    });
    if (recent.length === 0) return;
    const { cluster, timeline, wallMs } = pick(world.random, recent);
    const outcome = await view.restore({ timeline, timeMs: wallMs });
    if (outcome instanceof CodedError) {
      const hasJumped = world.machines.some(({ offsets }) => offsets.length > 1);
      const isExcused = hasJumped || outcome.message.includes('could not see the cluster');
      world.check('time refused', isExcused, () => `${wallMs} of ${timeline}: ${outcome.message}`);
      return;
    }
    const epochMs = world.clock.wallMs() - world.scheduler.nowMs;
    const moments = world.machines.flatMap(({ offsets }) =>
      offsets.flatMap(({ atMs, offsetMs }, i) => {
        const trueMs = wallMs - epochMs - offsetMs;
        return atMs <= trueMs && trueMs <= (offsets[i + 1]?.atMs ?? Infinity) + precisionMs ? [trueMs] : [];
      }),
    );
    const clusters = [cluster, ...(world.timelines.get(timeline)?.clusters ?? [])].filter((one) =>
      isStateOf(one, outcome),
    );
    const fits = (one: ModelCluster, ms: number) =>
      one.revisionAt(ms - precisionMs - 1) <= outcome.revision && outcome.revision <= one.revisionAt(ms + 1);
    const isRight = clusters.some((one) => moments.some((ms) => fits(one, ms)));
    world.check('time', isRight, () => `${wallMs}, which is ${moments.map(Math.round)} ms, gives ${textOf(outcome)}`);
  }
}
