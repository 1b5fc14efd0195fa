import type { Step } from './job-report.ts';

/** The state of a backup. */
export interface BackupStatus {
  /**
   * True if a restore would return the keys as they were a few seconds ago. The restored users and roles would be at
   * most one minute old, unless they change so often that the job postpones its snapshots. `problem` then says so.
   */
  readonly healthy: boolean;
  /**
   * The name of the timeline, which is the folder that the job writes to. The name is empty until the job has reached
   * the cluster.
   */
  readonly timeline: string;
  /** The last revision that can be restored. The value is 0 while the timeline has no snapshot. */
  readonly savedRevision: number;
  /**
   * All changes that are older than this number of seconds are saved. The value does not grow while the cluster is
   * idle, as long as the cluster responds.
   */
  readonly lagSeconds: number;
  readonly problem?: string;
}

/** How far a timeline can be restored. Times are monotonic. */
export interface Progress {
  readonly timeline: string;
  /** It is 0 if a restore would fail, or would use a snapshot that the job does not trust. */
  readonly revision: number;
  /** The latest moment needs a damaged file, and no new snapshot has replaced it yet. */
  readonly isDamaged?: boolean;
  /** All changes of keys before this time are saved. */
  readonly keysMs: number;
  /** The saved users and roles were still those of the cluster at this time. */
  readonly usersMs: number;
  /** At this time, only the job's own throttle kept it from saving the users. */
  readonly throttledMs: number;
}

interface Conditions {
  readonly nowMs: number;
  readonly intervalMs: number;
  readonly problems: ReadonlyMap<Step, { readonly text: string }>;
}

const lagMsMax = 10_000;
const usersLagMsMax = 45_000;
/** A failure of these steps makes the backup unhealthy at once. */
const vitalSteps: readonly Step[] = ['member', 'endpoints', 'changes', 'snapshot', 'manifest', 'users'];

export const unsavedUsers = 'a change of users or roles is not saved yet';

export function statusOf(progress: Progress, conditions: Conditions): BackupStatus {
  const { timeline, revision, keysMs, usersMs, throttledMs } = progress;
  const { nowMs, intervalMs, problems } = conditions;
  const lagMs = Math.max(0, Math.round(nowMs - keysMs));
  const defects = [
    progress.isDamaged && 'a file of the backup is damaged, and the next snapshot is not complete',
    revision === 0 && 'the first snapshot is not complete',
    lagMs > lagMsMax + intervalMs && 'the job is behind: the cluster or the target is slow',
    nowMs - Math.max(usersMs, throttledMs) > usersLagMsMax && unsavedUsers,
  ];
  const failure = vitalSteps.map((step) => problems.get(step)?.text).find(Boolean);
  const defect = defects.find(Boolean) || undefined;
  const delay = nowMs - usersMs > usersLagMsMax ? `${unsavedUsers}, because they change too often` : undefined;
  const problem = failure ?? [...problems.values()][0]?.text ?? defect ?? delay;
  const healthy = failure === undefined && defect === undefined;
  return { healthy, timeline, savedRevision: revision, lagSeconds: lagMs / 1000, ...(problem && { problem }) };
}
