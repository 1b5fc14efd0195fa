export { comparableGroups, hashesDiffer } from './checks/data.ts';
export { ClusterView, isWorking, type ViewedMember } from './cluster-view.ts';
export { type CommandWriter, slowTimeout } from './command-writer.ts';
export { type Diagnosis, diagnose } from './diagnose.ts';
export { type Finding, type Step, shownItemsMax } from './finding.ts';
export * from './observations.ts';
export { etcdText, programsSentence, programText, quorateText, reportedProgramText } from './programs.ts';
export { connectedIds, notWorkingIds, readingOf, reportsUnhealthy, type StatusFields } from './reading.ts';
export { reportLines } from './report.ts';
export { criticalQuotaShare, isFragmented, lagMin, quotaShareMin } from './thresholds.ts';
export {
  areTwoHistories,
  combinedHistory,
  type EndpointFacts,
  groupByHistory,
  isSameAddress,
  settledHistory,
} from './two-histories.ts';
