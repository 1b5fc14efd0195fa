import { cursor, decodeStored, etcdserverpb, readTag, skipField } from '@quorate/api';
import type { MembershipStateMachine } from './types.ts';
import { applyV2Request, readV2Request } from './v2-request.ts';

/**
 * These fields of InternalRaftRequest concern the membership: cluster version, member attributes, downgrade, and
 * downgrade test.
 */
const firstField = 1300;
const lastField = 1302;

/**
 * Applies only the membership changes of a log entry, in either form. It is for logs whose keys are already applied,
 * but whose membership is not.
 */
export function applyMembershipEntry(data: Uint8Array, membership: MembershipStateMachine): void {
  const old = readV2Request(data);
  if (old !== undefined) applyV2Request(old, membership);
  else if (isAboutMembership(data)) {
    applyMembershipRequest(decodeStored(etcdserverpb.InternalRaftRequest, data), membership);
  }
}

/** Returns false if {@link applyMembershipEntry} ignores the entry. */
export function mayChangeMembership(data: Uint8Array): boolean {
  return readV2Request(data) !== undefined || isAboutMembership(data);
}

/**
 * Applies a request to the membership.
 * @returns false when the request does not concern the membership
 */
export function applyMembershipRequest(
  request: etcdserverpb.InternalRaftRequest,
  membership: MembershipStateMachine,
): boolean {
  if (request.clusterVersionSet !== undefined) membership.setClusterVersion(request.clusterVersionSet.ver);
  else if (request.clusterMemberAttrSet !== undefined) {
    const { memberId, memberAttributes } = request.clusterMemberAttrSet;
    membership.setAttributes(memberId, memberAttributes?.name ?? '', memberAttributes?.clientUrls ?? []);
  } else if (request.downgradeInfoSet !== undefined) {
    membership.setDowngrade(request.downgradeInfoSet.enabled, request.downgradeInfoSet.ver);
  } else if (request.downgradeVersionTest === undefined) return false;
  return true;
}

function isAboutMembership(data: Uint8Array): boolean {
  for (let position = 0; position < data.length;) {
    const tag = readTag(data, position, data.length);
    const field = tag >>> 3;
    if (field >= firstField && field <= lastField) return true;
    position = skipField(data, cursor.position, data.length, tag);
  }
  return false;
}
