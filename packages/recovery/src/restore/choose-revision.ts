/** Clients may have seen revisions that no copy has. etcd's manual suggests this distance. */
export const revisionGap = 1_000_000_000;

const clockEpochMs = 1_767_225_600_000;
/** No cluster writes at this rate for long. The revisions stay below 10^14, which Lua prints exactly, until 2057. */
const revisionsPerMs = 100;

/**
 * Chooses the revision at which a restored or recovered cluster begins. The revision comes from the clock, and grows
 * faster than that of any cluster. So it is above the revisions of earlier restores of which no record is left.
 * @param highestKnown the result is above this revision, whatever the clock shows
 */
export function chooseRevision(wallMs: number, highestKnown: number): number {
  const revision = Math.floor(wallMs - clockEpochMs) * revisionsPerMs;
  return revision > Math.max(highestKnown, revisionGap) ? revision : highestKnown + revisionGap;
}

/** Tells an operator what the clients of a restored cluster get. */
export const jumpText = (revision: number, marksCompacted: boolean): string =>
  marksCompacted
    ? `The revision jumps to ${revision}, and the history is compacted, so that clients read all keys again.`
    : `The revision jumps to ${revision}, so that clients which have seen a lost write read all keys again.`;
