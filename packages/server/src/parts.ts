// The command and the simulator use these parts of a member. This module is not published.

export type { HttpHandler } from '@quorate/gateway';
export { type Dashboard, dashboardRedirect, isDashboardPath } from '@quorate/gateway';
export type {
  PeerClient,
  PeerHash,
  PeerLease,
  PeerLeaseResult,
  PeerPromotion,
  PeerVersion,
} from '@quorate/rafthttp';
export { decodeMessage, encodeMessage, isMisdirected, type OutgoingSnapshot, type PeerSource } from '@quorate/rafthttp';
export type { NewMember } from '@quorate/recovery';
export {
  type CreateOptions,
  checkDatabaseVersion,
  type RestoreDeps,
  type RestoreOptions,
  restoreSnapshot,
} from '@quorate/recovery';
export { MetricsRegistry } from '@quorate/telemetry';
export { type PasswordHashing, Passwords } from './auth/passwords.ts';
export { SimpleTokens } from './auth/simple-tokens.ts';
export { type MemberConfig, makeConfig, parseInitialCluster } from './config/config.ts';
export type { MemberTuning } from './config/member-tuning.ts';
export { memoryBudgetOf } from './config/memory-budget.ts';
export { parseArguments } from './config/parse.ts';
export type { HostResolver } from './config/url-match.ts';
export { readSize } from './config/value-spellings.ts';
export type { MemberDeps } from './contracts/member-deps.ts';
export { Member } from './member/member.ts';
export { openPilotedMember, type PilotedMemberDeps } from './member/open-piloted-member.ts';
export { describeNewCluster } from './membership/bootstrap/first-start.ts';
export {
  type ContinuousBackup,
  type DirectoryPaths,
  MemberRecovery,
  type MemberRecoveryDeps,
  type MemberRecoveryOptions,
} from './recovery/member-recovery.ts';
export type { PeerNetwork } from './replica/peer-network.ts';
export { applyLogToCopy } from './start/apply-log-to-copy.ts';
export { checkMember } from './start/check-member.ts';
export { containerLimitBytes, withContainerLimit } from './start/container-limit.ts';
export { loadDashboard } from './start/dashboard-files.ts';
export { webSocketUpgrade } from './start/http/web-socket.ts';
export { makeJsonHandler } from './start/json-handler.ts';
export { openRecovery } from './start/open-recovery.ts';
export { type PageFiles, readPageFiles, staticFilesOf } from './start/page-files.ts';
export { makeProfilePages, type ProfilePages } from './start/profile-pages.ts';
export { srvResolver } from './start/srv-resolver.ts';
export { etcdVersion } from './version.ts';
