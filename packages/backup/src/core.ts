/** The job and the restore without Node.js, which the simulator runs. */
export type { BackupStore } from './backup-store.ts';
export { gapsOf, lostFilesOf } from './catalog/gaps.ts';
export { type Period, periodsOf, spanOf } from './catalog/periods.ts';
export { stretchesOf } from './catalog/stretches.ts';
export { Succession } from './catalog/succession.ts';
export type { Timeline } from './catalog/timeline.ts';
export { BackupJob } from './job/backup-job.ts';
export { type JobClient, jobTiming } from './job/contract.ts';
export type { Moment, Plan, RestoreDeps } from './restore/contract.ts';
export { loadTimelines, withPlan } from './restore/plan.ts';
export { type WrittenDatabase, writeDatabase } from './restore/write-database.ts';
