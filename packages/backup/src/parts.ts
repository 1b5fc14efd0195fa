/** The parts from which the command `quorate backup` is built. */

export { Histories } from './catalog/histories.ts';
export { loadUsersSpans, type UsersGap, usersChangesOf, usersGapsOf } from './catalog/saved-users.ts';
export { historyOfTimeline } from './catalog/timeline.ts';
export * from './core.ts';
export { baseNameOf, clusterIdOf } from './format/names.ts';
export { createDecoding, generateKey } from './node/coding.ts';
export { openBackup } from './node/start-backup.ts';
export { openStore } from './node/stores/open-store.ts';
export type { Question } from './restore/choices.ts';
export { chooseUsers } from './restore/choose-users.ts';
export { hasPrefix, withKeys } from './restore/read-keys.ts';
export { type Change, replay } from './restore/replay.ts';
export { highestRevisionOf, loadRestores } from './restore/restore-records.ts';
export { defaultTtlSeconds } from './restore/restored-leases.ts';
export { withSettledPlan } from './restore/settle-moment.ts';
export { type SettledUsers, settleUsers } from './restore/settle-users.ts';
export { verify } from './restore/verify.ts';
export { compactDatabase } from './restore/with-store.ts';
