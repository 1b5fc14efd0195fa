import { freeShare, type HistorySize } from '@quorate/autopilot';
import { humanBytes, type Logger, type Metrics } from '@quorate/base';
import { type MvccStore, Quota, quotaBytesOf } from '@quorate/state-machine';
import type { MemberConfig } from '../config/config.ts';

/** A larger quota logs a warning, as in etcd. */
const suggestedBytesMax = 8 * 1024 * 1024 * 1024;

/** The `quota-name` field. Quorate has one quota; in etcd several parts have their own object. */
const quotaName = { 'quota-name': 'v3-applier' };

/**
 * Creates the quotas for new requests and for committed entries. Compacted history does not count. With `history`, no
 * history counts, but requests fail at twice the quota. A member that catches up may exceed that, and must raise no
 * alarm.
 */
export function makeQuotas(
  deps: { readonly logger: Logger; readonly metrics: Metrics },
  { quotaBytes, autopilot }: MemberConfig,
  store: () => MvccStore,
  history: HistorySize | undefined,
  voterQuotaBytes: () => number = () => 0,
): { readonly quota: Quota; readonly applyQuota: Quota } {
  const backend = () => store().backend;
  // The autopilot ends the alarm when this share is free. A larger request that raised the alarm earlier would make it
  // flap.
  const costShareMax = autopilot || history ? freeShare : 1;
  if (history === undefined) {
    // The autopilot gives free pages back, so they do not count.
    const size = autopilot ? () => backend().sizeInUse() : () => backend().size();
    const quota = makeQuota(deps, size, quotaBytes, costShareMax, () => neededBytes(store()));
    return { quota, applyQuota: quota };
  }
  const ownBytes = quotaBytesOf(quotaBytes);
  // The history may fill the quota of the voters, because a smaller quota does not compact it.
  const scale = () => (ownBytes < voterQuotaBytes() ? ownBytes / voterQuotaBytes() : 1);
  const limited = (inUseBytes: number) => Math.max(history.liveBytes(inUseBytes), (scale() * inUseBytes) / 2);
  return {
    quota: makeQuota(deps, () => limited(backend().sizeInUse()), quotaBytes, costShareMax),
    applyQuota: new Quota(() => history.liveBytes(backend().sizeInUse()), quotaBytes, costShareMax),
  };
}

/**
 * Estimates the size that remains when the compacted history is deleted. It errs low, because a record can take twice
 * its bytes in pages.
 */
function neededBytes({ backend, compactor, compactRevision }: MvccStore): number {
  if (compactRevision <= 0) return backend.size();
  return backend.sizeInUse() - (backend.freedBytes?.() ?? 0) - 2 * compactor.pendingBytes;
}

/** Creates the quota of a member and logs its size. */
export function makeQuota(
  { logger, metrics }: { readonly logger: Logger; readonly metrics: Metrics },
  size: () => number,
  configuredBytes: number,
  costShareMax = 1,
  neededSize = size,
): Quota {
  const quota = new Quota(size, configuredBytes, costShareMax, neededSize);
  const isOff = configuredBytes < 0;
  metrics
    .gauge('etcd_server_quota_backend_bytes', 'Current backend storage quota size in bytes.')
    .set(isOff ? configuredBytes : quota.bytes);
  if (isOff) {
    logger.info('disabled backend quota', { ...quotaName, 'quota-size-bytes': configuredBytes });
    return quota;
  }
  const fields = { ...quotaName, 'quota-size-bytes': quota.bytes, 'quota-size': humanBytes(quota.bytes) };
  if (quota.bytes > suggestedBytesMax) {
    logger.warn('quota exceeds the maximum value', {
      ...fields,
      'quota-maximum-size-bytes': suggestedBytesMax,
      'quota-maximum-size': humanBytes(suggestedBytesMax),
    });
  }
  logger.info(configuredBytes === 0 ? 'enabled backend quota with default value' : 'enabled backend quota', fields);
  return quota;
}
