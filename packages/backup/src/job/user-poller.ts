import type { JobContext, JobOptions } from './contract.ts';
import type { Session } from './session.ts';

/** The users and roles that the cluster had at a monotonic time. */
export interface UsersPoll {
  readonly checksum: string;
  readonly startMs: number;
  /** Users or roles were changed at some time, and the checksum only counts these changes. */
  readonly areCounted: boolean;
}

/** Finds changes of users and roles, which no watch reports. Its reads of the status also find alarms. */
export class UserPoller {
  last: UsersPoll | undefined;
  private readonly deps: JobContext;
  private readonly options: JobOptions;
  private raftIndex: number | undefined;

  constructor(deps: JobContext, options: JobOptions) {
    this.deps = deps;
    this.options = options;
  }

  /** Runs until the session ends. @param onPoll is called after each poll that has succeeded */
  async run(session: Session, onPoll: () => void): Promise<never> {
    const { clock, report, flushMs } = this.deps;
    const { usersMs, probeMs } = this.options.timing;
    [this.raftIndex, this.last] = [undefined, undefined];
    for (let startMs = -Infinity; ; await session.scope.for(probeMs)) {
      const isAwaited = (flushMs() ?? -Infinity) >= startMs;
      if (!isAwaited && clock.nowMs() < startMs + usersMs) continue;
      startMs = clock.nowMs();
      if (await report.attempt('users', session.scope, () => this.poll(session, startMs))) onPoll();
    }
  }

  private async poll({ reads, checkHead, checkStatus }: Session, startMs: number): Promise<void> {
    // After a linearizable read, the member knows every entry that was committed before the poll.
    await checkHead();
    const { raftIndex: before } = await checkStatus();
    // etcd passes the reads of users through its log, so an idle cluster is not asked.
    if (this.last !== undefined && before === this.raftIndex) this.last = { ...this.last, startMs };
    else {
      const { checksum, calls, areCounted } = await reads.users();
      this.raftIndex = Math.min(before + calls, (await checkStatus()).raftIndex);
      this.last = { checksum, startMs, areCounted };
    }
  }
}
