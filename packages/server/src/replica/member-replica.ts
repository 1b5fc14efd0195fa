import type { ErrorSymbol } from '@quorate/api';
import type * as core from '@quorate/replica/core';
import type { ApplyResult, Identity } from '@quorate/state-machine';

/** The replica with etcd's results, errors and users. */
export type MemberReplica = core.Replica<ApplyResult, ErrorSymbol, Identity>;
export type MemberProposer = core.Proposer<ApplyResult, ErrorSymbol, Identity>;
export type LinearizableReads = core.LinearizableReads<ErrorSymbol>;
export type PendingRead = core.PendingRead<ErrorSymbol>;

export const failures: core.Failures<ErrorSymbol> = {
  stopped: 'ErrGRPCStopped',
  overloaded: 'ErrGRPCRequestTooManyRequests',
  tooLarge: 'ErrGRPCRequestTooLarge',
  dropped: 'ProposalDropped',
  notProposed: 'ContextDeadlineExceeded',
  timeout: 'ErrGRPCTimeout',
  timeoutAfterLeaderLoss: 'ErrGRPCTimeoutDueToLeaderFail',
  timeoutWhileDisconnected: 'ErrGRPCTimeoutDueToConnectionLost',
};
