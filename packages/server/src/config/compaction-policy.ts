import { durationProblem, parseDurationMs, parseLongDurationMs } from '@quorate/text-formats';

/** The policy by which the leader compacts automatically. */
export type CompactionPolicy =
  /** The leader compacts revisions that are older than `retentionMs`. */
  | { readonly mode: 'periodic'; readonly retentionMs: number }
  /** The leader keeps the last `retention` revisions. */
  | { readonly mode: 'revision'; readonly retention: number };

const hourMs = 3_600_000;

/**
 * Reads `--auto-compaction-retention`. A number without a unit is a number of hours, or of revisions to keep. In mode
 * `revision` a duration is a number of revisions, one for each nanosecond, as in etcd. In mode `periodic` a duration
 * may also have days and weeks, like the retention of a backup.
 * @returns undefined when automatic compaction is off
 */
export function parseCompactionPolicy(
  mode: 'periodic' | 'revision',
  retention: string,
): CompactionPolicy | { readonly problem: string } | undefined {
  const isCount = /^\+?\d*$/.test(retention);
  const durationMs = isCount
    ? Number(retention) * hourMs
    : (parseDurationMs(retention) ?? (mode === 'periodic' ? parseLongDurationMs(retention) : undefined));
  if (typeof durationMs !== 'number') return { problem: durationProblem(retention) };
  if (durationMs < 0) return { problem: `the retention ${retention} is negative` };
  if (durationMs === 0) return undefined;
  if (mode === 'periodic') return { mode, retentionMs: durationMs };
  return { mode, retention: isCount ? Number(retention) : durationMs * 1e6 };
}
