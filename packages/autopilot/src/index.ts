export { Autopilot } from './autopilot.ts';
export type { AutopilotOptions, PilotedMember } from './contract.ts';
export type { JoinToken } from './protocol.ts';
export { HistorySize } from './space/history-size.ts';
export { type Identity, MemberStart, restartCode } from './start/member-start.ts';
