export { AlarmStore } from './alarm-store.ts';
export { Applier, type ApplierDeps } from './applier.ts';
export { autopilotIdentity } from './autopilot-identity.ts';
export { applyMembershipEntry } from './membership-entry.ts';
export { defaultQuotaBytes, leaseCost, putCost, Quota, txnCost } from './quota.ts';
export { readShortLength } from './short-length.ts';
export * from './types.ts';
export { readV2Request } from './v2-request.ts';
