import type { JobDeps, JobOptions } from './contract.ts';
import { attempt, type Session } from './session.ts';

/** Finds changes of users and roles, which no watch reports. */
export class UserPoller {
  /** The checksum of the users and roles at the last poll. */
  checksum: string | undefined;
  private readonly deps: JobDeps;
  private readonly intervalMs: number;
  private raftIndex: number | undefined;
  private dueMs = -Infinity;

  constructor(deps: JobDeps, options: JobOptions) {
    this.deps = deps;
    this.intervalMs = options.timing.usersMs;
  }

  async pollIfDue(session: Session): Promise<void> {
    const { clock, status } = this.deps;
    const { reads } = session;
    if (clock.nowMs() < this.dueMs) return;
    this.dueMs = clock.nowMs() + this.intervalMs;
    await attempt(session, status, 'users', async () => {
      // etcd passes the reads of users through its log, so an idle cluster is not asked.
      const before = await reads.raftIndex();
      if (before === this.raftIndex) return;
      const { checksum, calls } = await reads.users();
      this.raftIndex = Math.min(before + calls, await reads.raftIndex());
      this.checksum = checksum;
    });
  }
}
