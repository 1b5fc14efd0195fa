export { Lease } from './lease.ts';
export {
  type LeaseCheckpoint,
  LeaseExpiry,
  type LeaseExpiryDeps,
  type LeaseExpiryOptions,
  renewError,
} from './lease-expiry.ts';
export {
  type GrantResult,
  type LeaseBackend,
  type LeaseObserver,
  Lessor,
  type LessorDeps,
  type LessorOptions,
  leaseIdText,
  leaseKey,
  leaseTtlSecondsMax,
  leaseTtlSecondsMin,
} from './lessor.ts';
