import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { waitUntil } from '@quorate/harness';
import type { Target } from './target.ts';

/** This time also suffices for a job that lists its target only once a minute. */
const expiryTimeoutMs = 90_000;

export function oldestSnapshot(target: Target, timeline: string): string {
  return target.snapshots(timeline)[0] ?? assert.fail(`timeline ${timeline} has no snapshot`);
}

/** Waits until the retention removes a file, and repeats a step until then. */
export function whenExpired(path: string, step?: () => Promise<void>): Promise<void> {
  return waitUntil(`the retention to remove ${path}`, expiryTimeoutMs, async () => {
    await step?.();
    return !existsSync(path);
  });
}

/**
 * Waits until the newest snapshot of a running job has expired, so that the job has run for one more retention and
 * applied it.
 */
export function oneRetention(target: Target, timeline: string): Promise<void> {
  return whenExpired(target.snapshots(timeline).at(-1) ?? assert.fail(`timeline ${timeline} has no snapshot`));
}
