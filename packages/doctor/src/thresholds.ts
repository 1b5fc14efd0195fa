/** A member that has applied so many entries less than the leader does not keep up. */
export const lagMin = 1_000;
/** From this share of the quota on, the database needs attention. */
export const quotaShareMin = 0.8;
/** From this share on, the next writes may reach the quota. */
export const criticalQuotaShare = 0.95;
/** Defragmentation is worth it if the file is at least so large, and if so much of it is unused. */
const unusedBytesMin = 100 * 1024 * 1024;
const unusedShareMin = 0.5;

export const isFragmented = (bytes: number, bytesInUse: number): boolean =>
  bytes >= unusedBytesMin && bytes - bytesInUse >= unusedShareMin * bytes;
