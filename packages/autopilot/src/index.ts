export { disarmNoSpace } from './alarms/disarm-no-space.ts';
export { Autopilot } from './autopilot.ts';
export type { Advice, AutopilotOptions, PilotedMember } from './contract.ts';
export type { JoinToken } from './protocol.ts';
export { freeShare } from './space/decide-compaction.ts';
export { HistorySize } from './space/history-size.ts';
export { MemberStart } from './start/member-start.ts';
export { type Identity, restartCode } from './start/place-search.ts';
export type { ClusterFlags } from './start/recognize-cluster.ts';
