import { compareIds, encodeMember, type MemberInfo, sortedUrls } from '@quorate/api';
import { CodedError } from '@quorate/base';
import { makeClusterId, makeMemberId, type Sha1 } from './member.ts';

export interface InitialMember {
  readonly name: string;
  readonly peerUrls: readonly string[];
}

export interface Bootstrap {
  readonly clusterId: bigint;
  /** The members are sorted by ascending id. */
  readonly members: readonly MemberInfo[];
  /**
   * Lists the first entries of the log, which are the same on every member: one AddNode per member, by ascending id,
   * from index 1 on, with term 1.
   */
  readonly changes: readonly { readonly nodeId: bigint; readonly context: Uint8Array }[];
}

export type BootstrapError = CodedError<'membership/duplicate-id' | 'membership/zero-id'>;

/**
 * Creates the members of a new cluster (`initial-cluster`).
 * @throws {BootstrapError}
 */
export function makeBootstrap(sha1: Sha1, initialMembers: readonly InitialMember[], token: string): Bootstrap {
  const members = initialMembers
    .map(({ name, peerUrls }): MemberInfo => {
      const urls = sortedUrls(peerUrls);
      return { id: makeMemberId(sha1, urls, token), name, peerUrls: urls, clientUrls: [], isLearner: false };
    })
    .sort((a, b) => compareIds(a.id, b.id));
  members.forEach((member, i) => {
    if (member.id === 0n) throw new CodedError('membership/zero-id', 'cannot use 0 as member id');
    if (member.id === members[i - 1]?.id)
      throw new CodedError('membership/duplicate-id', 'member exists with identical ID');
  });
  return {
    clusterId: makeClusterId(
      sha1,
      members.map((member) => member.id),
    ),
    members,
    changes: members.map((member) => ({ nodeId: member.id, context: encodeMember(member) })),
  };
}
