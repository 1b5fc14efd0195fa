import type { Cluster } from '@quorate/state-machine';

interface ListedMember {
  readonly cluster: Pick<Cluster, 'members'>;
  readonly memberId: bigint;
}

/** Returns the listed peer URLs of all other members. */
export const otherListedUrls = ({ cluster, memberId }: ListedMember): string[] =>
  cluster.members.flatMap(({ id, peerUrls }) => (id === memberId ? [] : peerUrls));
