export { type Changed, canResume, carryOut, findFormerFiles, type RecoverySteps } from './command/carry-out.ts';
export { compareWithBackup, hasNewerUsers } from './command/compare-backup.ts';
export { describeFindings } from './command/describe-findings.ts';
export {
  type BackupMoment,
  type Choice,
  type Copy,
  damageOf,
  type Findings,
  historyOfCopy,
  memberAt,
  type OtherMember,
  ownerOf,
  repairFindingsOf,
  type SavedState,
} from './command/findings.ts';
export { planRecovery } from './command/plan-recovery.ts';
export { type FilesSummary, summarizeFiles } from './command/summarize-files.ts';
export type { Plan, Verdict } from './command/verdict.ts';
export { recoverAdvice, withAdvice, withUsualFlags } from './directory/advice.ts';
export { checkSpace, describeSpace, measureFiles, sizeOf } from './directory/check-space.ts';
export { checkClusterVersion } from './directory/cluster-version-check.ts';
export { type ComparedFiles, compareFiles, compareSamples, recordsOfStore } from './directory/compare-contents.ts';
export {
  checkDatabase,
  checkMark,
  checkNewerChecksums,
  noDatabaseError,
  staleLogError,
} from './directory/damage-errors.ts';
export { type DatabaseOverview, describeDatabase } from './directory/database-overview.ts';
export {
  isOptionalFile,
  listHealings,
  listSalvages,
  logReservePath,
  namesIn,
  reservePath,
  salvageReportPath,
  stagingIn,
} from './directory/file-names.ts';
export {
  bootstrapTerm,
  type DirectoryState,
  hasLog,
  type InspectionDeps,
  inspectDirectory,
} from './directory/inspect-directory.ts';
export { replaceFiles } from './directory/journaled-move.ts';
export { KeySet } from './directory/key-set.ts';
export { describeLog, type EntrySample, type LogOverview, sampleOf } from './directory/log-overview.ts';
export { checkOwnLog } from './directory/log-pair.ts';
export { checkDatabaseVersion, checkLogVersion, checkRevision } from './directory/newer-data.ts';
export { findPlacedSnapshot, placedSnapshotError } from './directory/placed-snapshot.ts';
export {
  type Contents,
  damageShownBy,
  type NewestKeys,
  readContents,
  readSavedSnapshot,
} from './directory/read-contents.ts';
export { type Join, type Progress, RecoveryFile, type RestoreWork, type Seat } from './directory/recovery-file.ts';
export { RepairHistory, type Repairs, repairPauseMs } from './directory/repair-history.ts';
export { replacedError } from './directory/replaced-error.ts';
export { changeConfState, replayMembership, simpleChangeOf, storedConfState } from './directory/replay-membership.ts';
export { readRequiredIndex } from './directory/required-index.ts';
export { isNoSpace } from './directory/retention.ts';
export { removeStagings } from './directory/salvage-files.ts';
export { checkSetAside, findCopy, listCopies, removeFiles } from './directory/set-aside.ts';
export { storageVersion, storageVersionKey } from './directory/storage-version.ts';
export { TolerantDisk } from './directory/tolerant-disk.ts';
export { withLock } from './directory/with-lock.ts';
export { healDirectory } from './healing/heal-directory.ts';
export { incompleteLogGauge, reportIncompleteLog } from './healing/incomplete-log.ts';
export { loadKeys } from './healing/load-keys.ts';
export type { LogReplayDeps } from './healing/log-replay.ts';
export type { Permissions, RepairFindings, RepairPlan } from './plan/plan-repair.ts';
export { readEarlierRevision } from './plan/try-salvage.ts';
export { driveRepair } from './repair/drive-repair.ts';
export type { RepairConfig } from './repair-config.ts';
export { chooseRevision, jumpText, revisionGap } from './restore/choose-revision.ts';
export {
  type NewMember,
  type NewMemberDeps,
  readLastRevision,
  startLog,
  writeMembership,
} from './restore/new-member.ts';
export { type AppliedLog, applyOwnLog, findOwnLog, type OwnLog } from './restore/own-log.ts';
export { raiseRevision } from './restore/raise-revision.ts';
export {
  type CreateOptions,
  type RestoreDeps,
  type RestoreOptions,
  restoreSnapshot,
} from './restore/restore-snapshot.ts';
export { hasEarlierUsers } from './salvage/earlier-users.ts';
export type { SalvageInput } from './salvage/read-sources.ts';
export { type SalvageResult, salvage } from './salvage/salvage.ts';
export { StartRepair } from './start/start-repair.ts';
