import { type ErrorSymbol, etcdserverpb } from '@quorate/api';
import type * as core from '@quorate/replica/core';
import type { ApplyResult, Identity } from '@quorate/state-machine';

export type ProposalOutcome = core.ProposalOutcome<ApplyResult, ErrorSymbol>;

/** Proposes requests to the cluster. */
export interface Proposals {
  /**
   * Proposes a request. `field` is its field number in InternalRaftRequest. `request` is copied before this returns.
   * `identity` is the user who sent it; a request of a client needs it only while authentication is enabled. A request
   * with a `connection` may have to wait for its turn. `extraBytes` stand for the time that it takes to apply.
   */
  propose(
    field: number,
    request: Uint8Array,
    outcome: ProposalOutcome,
    identity?: Identity,
    connection?: core.Connection,
    extraBytes?: number,
  ): void;
}

/** Proposes requests that the leader makes by itself. */
export interface LeaderProposals {
  /**
   * Works as `propose`, but fails unless this member is still the leader in the same term when raft receives the
   * proposal.
   */
  proposeAsLeader(field: number, request: Uint8Array, outcome: ProposalOutcome, identity?: Identity): void;
}

/** Also proposes entries that are not an InternalRaftRequest. */
export interface EntryProposals extends Proposals {
  /**
   * `encode` returns the data of the entry. The data must contain the given request id, which identifies the result.
   */
  proposeEntry(encode: (requestId: bigint) => Uint8Array, outcome: ProposalOutcome): void;
}

/** The field numbers of InternalRaftRequest. */
export const RequestField = {
  put: 4,
  deleteRange: 5,
  txn: 6,
  compaction: 7,
  leaseGrant: 8,
  leaseRevoke: 9,
  alarm: 10,
  leaseCheckpoint: 11,
  clusterVersionSet: 1300,
  clusterMemberAttrSet: 1301,
  downgradeInfoSet: 1302,
  authEnable: 1000,
  authDisable: 1011,
  authenticate: 1012,
  authStatus: 1013,
  authUserAdd: 1100,
  authUserDelete: 1101,
  authUserGet: 1102,
  authUserChangePassword: 1103,
  authUserGrantRole: 1104,
  authUserRevokeRole: 1105,
  authUserList: 1106,
  authRoleList: 1107,
  authRoleAdd: 1200,
  authRoleDelete: 1201,
  authRoleGet: 1202,
  authRoleGrantPermission: 1203,
  authRoleRevokePermission: 1204,
} as const;

/**
 * Proposes a request that does not come from a client. Resolves once the request is applied, or has failed, with its
 * error if there is one.
 */
export function proposeRequest(
  proposals: Proposals,
  field: number,
  request: Uint8Array,
  identity?: Identity,
): Promise<ErrorSymbol | undefined> {
  return new Promise((resolve) => {
    const applied = (result: ApplyResult) => resolve(result.kind === 'error' ? result.symbol : undefined);
    proposals.propose(field, request, { applied, failed: resolve }, identity);
  });
}

export function proposeCompaction(
  proposals: Proposals,
  revision: number,
  identity?: Identity,
): Promise<ErrorSymbol | undefined> {
  const { CompactionRequest } = etcdserverpb;
  return proposeRequest(
    proposals,
    RequestField.compaction,
    CompactionRequest.encode(CompactionRequest.create({ revision })),
    identity,
  );
}
