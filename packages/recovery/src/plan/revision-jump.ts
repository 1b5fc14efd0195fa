/** Clients may have seen revisions that no copy has. etcd's manual suggests this distance. */
export const revisionGap = 1_000_000_000;

const clockEpochMs = 1_767_225_600_000;
/** No cluster writes at this rate for long. The revisions stay below 10^14, which Lua prints exactly, until 2057. */
const revisionsPerMs = 100;

/**
 * Returns a revision that grows faster than that of any cluster. A restore that knows nothing of earlier restores gets
 * above their revisions with it.
 * @param highestKnown the result is above this revision, whatever the clock shows
 */
export function clockRevision(wallMs: number, highestKnown: number): number {
  const revision = Math.floor(wallMs - clockEpochMs) * revisionsPerMs;
  return revision > Math.max(highestKnown, revisionGap) ? revision : highestKnown + revisionGap;
}

export const jumpText = (revision: number): string =>
  `The revision jumps to ${revision}, so that clients read all keys again.`;
