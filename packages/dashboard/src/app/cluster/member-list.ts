import type { ClusterView } from '@quorate/doctor';
import type { Gateway } from '../../gateway/gateway.ts';
import type { Member } from '../../gateway/messages.ts';
import type { Subject } from '../write/question.ts';

/** A change of the members is confirmed for one list of members. */
export const memberList = (gateway: Gateway): Subject<readonly Member[]> => ({
  async read(signal) {
    // etcd 3.4 has no linearizable list. After a linearizable read, the member has applied all earlier changes.
    await gateway.call('kv/range', { key: btoa('health'), count_only: true }, { signal });
    return (await gateway.call('cluster/member/list', {}, { signal })).members ?? [];
  },
  identify: (members) => members.map(({ ID, isLearner = false, peerURLs }) => `${ID} ${isLearner} ${peerURLs}`).sort(),
  changeText: 'The members of the cluster have changed meanwhile. Look at the question again.',
});

/** Counts the voters among the members, and those voters that are not known to be down. */
export function workingVoters(
  members: readonly Member[],
  view: ClusterView,
): { readonly voters: number; readonly working: number } {
  const voters = members.filter(({ isLearner }) => !isLearner);
  const works = (id: bigint) => view.memberOf(id)?.presence === 'unknown' || view.working.some((one) => one.id === id);
  return { voters: voters.length, working: voters.filter(({ ID }) => works(BigInt(ID))).length };
}
