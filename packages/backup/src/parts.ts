/** The parts from which the command `quorate backup` is built. */
export type { BackupStore } from './backup-store.ts';
export { type Period, periodsOf, spanOf, type Timeline } from './catalog.ts';
export { createDecoding, generateKey } from './node/coding.ts';
export { openBackup } from './node/start-backup.ts';
export { openStore } from './node/stores/open-store.ts';
export type { Moment, Plan, RestoreDeps } from './restore/contract.ts';
export { loadTimelines, withPlan } from './restore/plan.ts';
export { hasPrefix, withKeys } from './restore/read-keys.ts';
export { type Change, replay } from './restore/replay.ts';
export { defaultTtlSeconds } from './restore/restored-leases.ts';
export { gapsOf, verify } from './restore/verify.ts';
export { compactDatabase } from './restore/with-store.ts';
export { type WrittenDatabase, writeDatabase } from './restore/write-database.ts';
