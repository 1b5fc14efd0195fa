import { type Clock, Deferred, type Gauge, type Logger, type Metrics, messageOf, PeriodicTask } from '@quorate/base';
import { type RepairPlan, withUsualFlags } from '@quorate/recovery';
import { findKeysInHoles, type MvccStore } from '@quorate/state-machine';
import type { MemberPart } from '../contracts/member-part.ts';
import type { ServingState } from '../contracts/serving-state.ts';

export interface DamageMonitorDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly serving: ServingState;
  readonly store: () => MvccStore;
  /** Returns false if the member has started again so often that its process would end. */
  readonly mayRestart: () => Promise<boolean>;
  /** Finds out how the next start would repair the files. It ends early when `stopped` resolves. */
  readonly predictRepair: (restoreBits: () => Promise<boolean>, stopped: Promise<void>) => Promise<RepairPlan['kind']>;
  /** Tells whether the cluster can do without this member now. */
  readonly hasWorkingMajority: () => boolean;
  readonly isFollowing: () => boolean;
  /** A damaged leader cannot send a snapshot, so another member should lead. */
  readonly avoidLeadership: (avoids: boolean) => void;
  readonly restart: (error: Error) => void;
}

/**
 * An examination reads all files. The room for a healing or another member may come later, so it is repeated after this
 * time.
 */
const examineAgainMs = 600_000;

const advice = `This member cannot start with these pages. If no key is named, a compaction removes them. Otherwise stop this member, and run \`quorate recover\`${withUsualFlags}: it restores the values that the log or other members have. To give up these values instead, put or delete the keys, and compact`;

/** The damage that the member has examined, and cannot repair by itself. */
interface Verdict {
  readonly pages: readonly number[];
  readonly timeMs: number;
  readonly isReplaceable: boolean;
}

/**
 * Decides what follows from a damaged page. A start needs every page, and a running member needs only those that its
 * clients read. So the member starts again only if that repairs it. Otherwise it serves what is intact.
 */
export class DamageMonitor implements MemberPart {
  private readonly deps: DamageMonitorDeps;
  private readonly pauseMs: number;
  private readonly gauge: Gauge;
  /** It runs only while the database has damage. */
  private task: PeriodicTask | undefined;
  private checking: Promise<void> | undefined;
  private verdict: Verdict | undefined;
  private isReported = false;
  private isStopped = false;
  private readonly stopped = new Deferred();

  constructor(deps: DamageMonitorDeps, pauseMs: number) {
    this.deps = deps;
    this.pauseMs = pauseMs;
    const help =
      'The number of damaged pages of the database that this member cannot repair. It cannot start with them.';
    this.gauge = deps.metrics.gauge('quorate_damaged_pages', help);
    this.gauge.set(0);
  }

  /** A read is about to throw this error, and its callers may be in any state. So the check runs in a later turn. */
  found(error: Error): void {
    if (this.task !== undefined || this.isStopped) return;
    const { clock, logger, store } = this.deps;
    // The checkpoint that is older than the page may be given up at any commit.
    store().backend.protection?.holdKeptCommits(true);
    const check = () => {
      this.checking = this.check(error).catch((failure: unknown) => {
        if (!this.isStopped) logger.warn('failed to examine the damaged database', { error: messageOf(failure) });
      });
      return this.checking;
    };
    const task = new PeriodicTask(clock, this.pauseMs, check);
    this.task = task;
    clock.defer(() => void check().then(() => task.start()));
  }

  stop(): Promise<void> | undefined {
    this.isStopped = true;
    this.task?.stop();
    this.stopped.resolve();
    return this.checking;
  }

  private get pages(): readonly number[] {
    return this.deps.store().backend.protection?.damagedPages ?? [];
  }

  private async check(error: Error): Promise<void> {
    const { clock, serving, hasWorkingMajority, isFollowing, avoidLeadership } = this.deps;
    const { verdict: old } = this;
    const isKnown = old !== undefined && this.pages.every((id) => old.pages.includes(id));
    if (!this.isStopped && (!isKnown || clock.nowMs() - old.timeMs >= examineAgainMs)) await this.examine(error);
    const { verdict, pages } = this;
    if (this.isStopped) return;
    if (verdict === undefined || pages.length === 0) return this.end();
    const mayLeave = verdict.isReplaceable && hasWorkingMajority();
    if (mayLeave && isFollowing()) return this.restart(error);
    // The planned repair may need a restart, room or a majority that the member lacks.
    if (!mayLeave && !this.isReported && (await this.scrub(true))) return this.end();
    this.gauge.set(pages.length);
    avoidLeadership(true);
    serving.keepsDamage = !mayLeave;
    if (serving.keepsDamage && !this.isReported) await this.report(error, verdict);
  }

  private async examine(error: Error): Promise<void> {
    const { clock, store, mayRestart, predictRepair } = this.deps;
    const { backend } = store();
    const { protection } = backend;
    if (protection === undefined) return;
    let isReplaceable = false;
    protection.holdKeptCommits(true);
    try {
      // The memory may have a good copy, and a read may have failed only once.
      if (await this.scrub(false)) return;
      // Without this checkpoint, a salvage would have to apply the last entries to a state with holes. The commit waits
      // for an entry that a stop leaves unfinished.
      await Promise.race([backend.commit(), this.stopped.promise]);
      if (this.isStopped || !(await mayRestart())) return;
      const repair = await predictRepair(() => this.scrub(true), this.stopped.promise);
      if (repair === 'heal' || repair === 'salvage') this.restart(error);
      isReplaceable = repair === 'replace';
    } finally {
      if (!this.isStopped) protection.holdKeptCommits(false);
      // A failed examination must not be repeated at once either.
      [this.verdict, this.isReported] = [{ pages: this.pages, timeMs: clock.nowMs(), isReplaceable }, false];
    }
  }

  /** @returns true if no page is damaged any more */
  private async scrub(restoresBits: boolean): Promise<boolean> {
    for (const id of this.pages) await this.deps.store().backend.protection?.scrub(id, true, restoresBits);
    return this.pages.length === 0;
  }

  private async report(error: Error, verdict: Verdict): Promise<void> {
    const store = this.deps.store();
    this.isReported = true;
    const holes = (await store.backend.protection?.findHoles()) ?? [];
    const keys = await findKeysInHoles(store, holes, store.currentRevision);
    // The search has read all pages. Further damage makes no repair possible.
    const { pages } = this;
    this.verdict = { ...verdict, pages };
    this.gauge.set(pages.length);
    const fields = { error: error.message, pages, keys, advice };
    this.deps.logger.error('the database has damaged pages that nothing can repair; serving the intact ones', fields);
  }

  private restart(error: Error): void {
    // A snapshot from the leader may have replaced the database meanwhile.
    if (this.isStopped || this.pages.length === 0) return;
    this.isStopped = true;
    this.task?.stop();
    this.deps.restart(error);
  }

  private end(): void {
    const { logger, serving, store, avoidLeadership } = this.deps;
    if (serving.keepsDamage) logger.info('the database has no damaged pages any more');
    store().backend.protection?.holdKeptCommits(false);
    this.task?.stop();
    [this.task, this.verdict, serving.keepsDamage] = [undefined, undefined, false];
    this.gauge.set(0);
    avoidLeadership(false);
  }
}
