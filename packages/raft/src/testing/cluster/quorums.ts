/**
 * A second, simple implementation of quorums, with which the library is compared. A configuration with outgoing voters
 * is joint and needs a majority of both halves.
 */
export interface Halves {
  readonly voters: readonly bigint[];
  readonly votersOutgoing: readonly bigint[];
}

function isMajority(voters: readonly bigint[], has: (id: bigint) => boolean): boolean {
  return voters.length === 0 || voters.filter(has).length * 2 > voters.length;
}

export function isQuorum(config: Halves, has: (id: bigint) => boolean): boolean {
  return isMajority(config.voters, has) && isMajority(config.votersOutgoing, has);
}

/**
 * Tells whether each quorum of one configuration shares a node with each quorum of the other, by trying all sets of
 * nodes.
 */
export function quorumsOverlap(a: Halves, b: Halves): boolean {
  const ids = [...new Set([...a.voters, ...a.votersOutgoing, ...b.voters, ...b.votersOutgoing])];
  for (let split = 0; split < 1 << ids.length; split++) {
    const isIn = (id: bigint) => (split & (1 << ids.indexOf(id))) !== 0;
    if (isQuorum(a, isIn) && isQuorum(b, (id) => !isIn(id))) return false;
  }
  return true;
}
