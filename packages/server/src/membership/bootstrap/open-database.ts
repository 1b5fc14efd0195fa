import { type Counter, hasCode, type Metrics } from '@quorate/base';
import { Database, findCommits } from '@quorate/bbolt';
import { damageShownBy, recoverAdvice } from '@quorate/recovery';
import { type Backend, type BackendOptions, openBackend } from '@quorate/storage';
import { formatDuration } from '@quorate/text-formats';
import { batchIntervalMsDefault, type MemberConfig } from '../../config/config.ts';
import { memoryBudgetOf } from '../../config/memory-budget.ts';
import type { MemberDeps, PartDeps } from '../../contracts/member-deps.ts';

export type DatabaseDeps = Pick<MemberDeps, 'disk' | 'clock' | 'logger' | 'random' | 'onFatal' | 'onStartStep'> &
  Pick<PartDeps, 'onDamage'> & { readonly metrics: Metrics };

const urgentIntervalMs = 100;
const checkpointAgeMsDefault = 60_000;
const keptBytesMax = 64 * 1024 * 1024;
/** The sync of a larger checkpoint delays the syncs of the log. */
const batchBytesMax = 8 * 1024 * 1024;

/** Limits a batch, and the pages of older checkpoints. Neither may take a notable part of a small quota. */
const withinQuota = ({ quotaBytes }: MemberConfig, bytesMax: number): number =>
  Math.min(bytesMax, quotaBytes > 0 ? quotaBytes / 32 : Number.POSITIVE_INFINITY);

export const mendedPagesCounter = (metrics: Metrics): Counter =>
  metrics.counter(
    'quorate_mended_pages_total',
    'The number of damaged pages that this member has written again with their right content.',
  );

const reportMended = (deps: Pick<DatabaseDeps, 'logger' | 'metrics'>, path: string) => (page: number) => {
  mendedPagesCounter(deps.metrics).add(1);
  const fields = { path, page, advice: recoverAdvice.checkDisk };
  deps.logger.warn('found a damaged page on the disk, and wrote it again with its right content', fields);
};

/**
 * Restores the flipped bits of a database that is not open.
 * @param onAmbiguousBit see `DatabaseOptions`. Only an operator may accept such a bit.
 * @returns false if it has none
 */
export async function restoreFlippedBits(
  deps: Pick<DatabaseDeps, 'disk' | 'clock' | 'logger' | 'metrics'>,
  path: string,
  onAmbiguousBit?: (page: number) => void,
): Promise<boolean> {
  if (!(await deps.disk.exists(path))) return false;
  const onMended = reportMended(deps, path);
  const options = { checksums: true, mustExist: true, lockTimeoutMs: 0, onMended, onAmbiguousBit };
  const database = await Database.open(deps, path, options).catch((error: unknown) => {
    if (damageShownBy(error) === undefined) throw error;
  });
  if (database === undefined) return false;
  try {
    for (let id: number | undefined = 0; id !== undefined;) id = (await database.scrub(id, true)).nextId;
    return database.mendedCount > 0;
  } finally {
    await database.close();
  }
}

/** Makes a database save its checksums, and keep older checkpoints. */
export function protectDatabase(config: MemberConfig, backend: Backend): void {
  const ageMs = config.tuning?.checkpointAgeMs ?? checkpointAgeMsDefault;
  backend.protection?.start({ ageMs, bytesMax: withinQuota(config, keptBytesMax) });
}

/**
 * Opens the database of a snapshot in place of `old`, so that `path` names a locked file at all times. The caller
 * closes `old`.
 */
export async function replaceDatabase(
  deps: DatabaseDeps,
  config: MemberConfig,
  old: Backend | undefined,
  received: string,
  path: string,
  checks: Pick<BackendOptions, 'checkContent'> = {},
): Promise<Backend> {
  await old?.retire();
  const backend = await openDatabase(deps, config, path, { ...checks, replacement: received });
  await old?.markReplaced?.();
  return backend;
}

/** A first start makes fewer commits than this before it creates its log, in etcd too. */
const firstTxidsMax = 8;

/** Removes the database of a first start that a power cut has torn. The directory has no log. */
export async function removeTornDatabase(deps: DatabaseDeps, path: string): Promise<void> {
  if (!(await deps.disk.exists(path))) return;
  const commits = await findCommits(deps, path).catch((error: unknown) => {
    // The opening waits for the lock.
    if (!hasCode(error, 'bbolt/timeout')) throw error;
    return [];
  });
  const isNew =
    commits.length > 0 &&
    commits.every(({ meta, isRecorded }) => meta.txid < firstTxidsMax && !isRecorded && !meta.stamp?.mark.index);
  if (!isNew || commits.some(({ isCurrent, isIntact }) => isCurrent && isIntact)) return;
  deps.logger.warn('removing the torn database of an interrupted first start', { path });
  await deps.disk.remove(path);
}

/** Opens a database file with this member's settings. */
export async function openDatabase(
  deps: DatabaseDeps,
  config: MemberConfig,
  path: string,
  file: Pick<BackendOptions, 'mustExist' | 'replacement' | 'checkContent' | 'readOnly'> = {},
): Promise<Backend> {
  const sinceMs = deps.clock.nowMs();
  deps.onStartStep?.('opening the database');
  const memory = memoryBudgetOf(config);
  const backend = await openBackend(deps, path, {
    ...file,
    cacheBytesMax: (config.tuning?.caches ?? memory).pageCacheBytes,
    pendingBytesMax: memory.pendingBytes,
    batchIntervalMs: config.backendBatchIntervalMs,
    // A salvage must know whether authentication is on and who the members are, even if the log is lost.
    urgentIntervalMs: config.backendBatchIntervalMs === batchIntervalMsDefault ? urgentIntervalMs : undefined,
    batchLimit: config.backendBatchLimit,
    batchBytesMax: withinQuota(config, batchBytesMax),
    checksums: true,
    ...(deps.onDamage && { onDamage: deps.onDamage }),
    onMended: reportMended(deps, path),
    // The plan of the repair decides when to do that.
    restoresBits: false,
    shrinkSlackBytes: config.tuning?.shrinkSlackBytes,
    onFatal: deps.onFatal,
    onProgress: (share) => deps.onStartStep?.('opening the database', share),
  });
  deps.logger.info('opened backend db', { path, took: formatDuration(deps.clock.nowMs() - sinceMs) });
  return backend;
}
