import { type Mark, type UsersSpan, usersIdOf } from '../format/users.ts';
import type { RunClock } from './clocks.ts';
import { isDenied, type UsersRead } from './cluster-reads.ts';
import type { JobContext, JobOptions } from './contract.ts';
import type { ManifestKeeper } from './manifest-keeper.ts';
import type { Session } from './session.ts';

/** The polls of one session that have found the same users and roles, one after the other. */
export interface EqualPolls {
  readonly read: UsersRead;
  /** Unlike the count of changes, the digest proves equal users across sessions. etcd has none. */
  readonly digest: string | undefined;
  span: UsersSpan;
  /** The monotonic time at which the last of these polls began. */
  startMs: number;
}

interface PollerDeps extends JobContext {
  readonly run: RunClock;
  readonly manifest: ManifestKeeper;
}

/**
 * Finds changes of users and roles, which no watch reports, and records the times without changes. Its reads of the
 * status also find alarms.
 */
export class UserPoller {
  last: EqualPolls | undefined;
  private readonly deps: PollerDeps;
  private readonly options: JobOptions;
  /** The last polls whose users a snapshot has. */
  private saved: EqualPolls | undefined;
  private session: Session | undefined;
  private raftIndex: number | undefined;
  /** A segment waits for a poll that begins after this revision. */
  private wantedRevision = 0;
  private queue: Promise<unknown> = Promise.resolve();

  constructor(deps: PollerDeps, options: JobOptions) {
    this.deps = deps;
    this.options = options;
  }

  /** Runs until the session ends. @param onPoll is called after each poll that has succeeded */
  async run(session: Session, onPoll: () => void): Promise<never> {
    const { clock, report, flushMs } = this.deps;
    const { usersMs, probeMs } = this.options.timing;
    const { scope } = session;
    [this.session, this.raftIndex, this.last] = [session, undefined, undefined];
    for (let startMs = -Infinity; ; await scope.until(() => this.isWanted, probeMs)) {
      const isAwaited = this.isWanted || (flushMs() ?? -Infinity) >= startMs;
      if (!isAwaited && clock.nowMs() < startMs + usersMs) continue;
      startMs = clock.nowMs();
      if (await report.attempt('users', scope, () => this.poll(session, true))) onPoll();
      scope.wake();
    }
  }

  /**
   * Polls after all earlier polls have ended. The result is the same object as long as the users are the same.
   * @param maySkip an unchanged raft index may stand for the read of the users
   */
  poll(session: Session, maySkip = false): Promise<EqualPolls> {
    const result = this.queue.then(() => this.pollNow(session, maySkip));
    this.queue = result.catch((error: unknown) => isDenied(error) && this.end('denied'));
    return result;
  }

  /** Waits a short time for a poll after a revision. @returns the span for the header of the revision's segment */
  async confirm(revision: number): Promise<UsersSpan | undefined> {
    this.wantedRevision = revision;
    const scope = this.session?.scope;
    scope?.wake();
    // The segment is saved also if the session has ended.
    await scope?.until(() => !this.isWanted, this.options.timing.confirmMs).catch(() => {});
    return this.saved?.span;
  }

  /** Notes that a snapshot has the users of these polls. */
  markSaved(polls: EqualPolls): void {
    if (polls === this.saved) return;
    this.record();
    this.saved = polls;
    this.record();
  }

  /** Adds the last span to the manifest. */
  record(): void {
    if (this.saved !== undefined) this.deps.manifest.add({ users: [this.saved.span] });
  }

  /** Polls that fail, or that need a call for each user, keep their slow pace. */
  private get isWanted(): boolean {
    const { last } = this;
    if (last === undefined || last.read.isPartial || this.deps.report.problems.has('users')) return false;
    return last.span.until.revision < this.wantedRevision;
  }

  private async pollNow({ scope, reads, checkHead, checkStatus }: Session, maySkip: boolean): Promise<EqualPolls> {
    const { clock, run } = this.deps;
    const [startMs, runMs] = [clock.nowMs(), run.next()];
    // After a linearizable read, the member knows every entry that was committed before the poll.
    const { revision, untilMs: timeMs, job } = await checkHead();
    const until = { revision, timeMs, job, runMs };
    const { raftIndex, instance } = await checkStatus();
    const { last } = this;
    // etcd passes the reads of users through its log, so an idle cluster is not asked.
    const isIdle = maySkip && raftIndex === this.raftIndex && revision === last?.span.until.revision;
    const read = isIdle ? last.read : await reads.users();
    const nextIndex = isIdle ? raftIndex : Math.min(raftIndex + read.calls, (await checkStatus()).raftIndex);
    const isSame = read.checksum === last?.read.checksum;
    const digest = !isSame && read.areCounted && instance !== undefined ? await reads.usersDigest(read) : undefined;
    const from = isSame ? undefined : await checkHead();
    scope.signal.throwIfAborted();
    this.raftIndex = nextIndex;
    if (from === undefined) {
      const same = last as EqualPolls;
      return Object.assign(same, { startMs, span: { ...same.span, until, end: undefined } });
    }
    this.end('changed');
    const first = { revision: from.revision, timeMs: from.byMs, job: from.job, runMs: run.next() };
    const { saved } = this;
    // The time since the saved polls gets no span: the users may have been others until the disks were reset.
    const sameAs = digest !== undefined && digest === saved?.digest ? usersIdOf(saved.span) : undefined;
    this.last = { read, digest, startMs, span: { ...spanOf(read, first, until), ...(sameAs && { sameAs }) } };
    return this.last;
  }

  private end(end: UsersSpan['end']): void {
    const { last } = this;
    if (last === undefined) return;
    last.span = { ...last.span, end: last.span.end ?? end };
    if (last === this.saved) this.record();
  }
}

function spanOf({ checksum, areCounted, isUntouched, isPartial }: UsersRead, from: Mark, until: Mark): UsersSpan {
  if (isUntouched) return { id: checksum, checksum, until };
  const id = `${from.job}-${from.runMs}`;
  return areCounted ? { id, from, until } : { id, checksum, from, until, isPartial };
}
