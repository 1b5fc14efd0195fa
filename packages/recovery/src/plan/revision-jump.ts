/** Clients may have seen revisions that no copy has. etcd's manual suggests this distance. */
export const revisionGap = 1_000_000_000;

const clockEpochMs = 1_767_225_600_000;
/** No cluster writes at this rate for long. The revisions stay below 10^14, which Lua prints exactly, until 2057. */
const revisionsPerMs = 100;

/**
 * Returns a revision that grows faster than that of any cluster. A restore that knows nothing of earlier restores gets
 * above their revisions with it.
 */
export const clockRevision = (wallMs: number): number => Math.floor(wallMs - clockEpochMs) * revisionsPerMs;

export const jumpText = (revision: number): string =>
  `The revision jumps to ${revision}, so that clients read all keys again.`;
