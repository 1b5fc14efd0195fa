export {
  checkPeerUrls,
  compareIds,
  compareVersions,
  encodeMember,
  encodePromotion,
  type MemberInfo,
  memberIdText,
  memberJson,
  membersJson,
  parseVersion,
  sortedUrls,
} from '@quorate/api';
export { type Bootstrap, type BootstrapError, type InitialMember, makeBootstrap } from './bootstrap.ts';
export {
  type ChangeOutcome,
  Cluster,
  type ClusterDeps,
  type ClusterOptions,
  ConfChangeKind,
  type DowngradeInfo,
  type MembershipBackend,
  type MembershipChange,
  type MembershipRefusal,
  type MembershipState,
  membershipRefusals,
} from './cluster.ts';
export { type ConfStateJsonError, decodeConfStateJson, encodeConfStateJson } from './conf-state.ts';
export {
  hasServed,
  isStarted,
  makeClusterId,
  makeMemberId,
  memberIdFromText,
  memberMessage,
  type Sha1,
} from './member.ts';
export { decodeMember, decodeMembers, type MemberJsonError } from './member-json.ts';
export * from './reconfiguration.ts';
export { encodeV2Attributes, encodeV2Version } from './v2-request.ts';
export { decodeV2Store, encodeV2Store, splitV2Store, type V2StoreError } from './v2-store.ts';
