/** Clients may have seen revisions that no copy has. etcd's manual suggests this distance. */
export const revisionGap = 1_000_000_000;

export const jumpText = (revision: number): string =>
  `The revision jumps to ${revision}, so that clients read all keys again.`;
