import { useComputed } from '@preact/signals';
import { leaderOf, membersIn } from '../../model/queries.ts';
import { nameOf } from '../../model/words.ts';
import { useMarked, usePlayer } from '../state/context.ts';
import { Card } from './controls.tsx';

/** Tells in a joint configuration whether a node is an old voter, a new voter or both. */
export function VoterTags({ id }: { readonly id: number }) {
  const { frame } = usePlayer();
  const { voters = [], outgoing = [] } = useComputed(() => membersIn(frame.value)).value ?? {};
  if (outgoing.length === 0) return null;
  return (
    <span class="tags">
      {outgoing.includes(id) && <span class="tag old">old</span>}{' '}
      {voters.includes(id) && <span class="tag new">new</span>}
    </span>
  );
}

/** Shows for each group of voters whether a majority has the last entry of the leader. */
export function Voters() {
  const { frame } = usePlayer();
  const leader = useComputed(() => leaderOf(frame.value)).value;
  const marked = useMarked();
  if (leader === undefined) return null;
  const { members, progress, lastIndex } = leader;
  const isJoint = members.outgoing.length > 0;
  const hasEntry = (voter: number) => progress.some(({ id, match }) => id === voter && match >= lastIndex);
  const group = (age: 'old' | 'new', ids: readonly number[]) => {
    const count = ids.filter(hasEntry).length;
    const isMajority = 2 * count > ids.length;
    return (
      <li data-marked={marked(`voters:${age}`)}>
        <span class={isJoint ? `group tag ${age}` : 'group'}>{isJoint ? `${age} voters` : 'voters'}</span>
        {ids.map((id) => (
          <span key={id} class={hasEntry(id) ? 'voter has' : 'voter'}>
            {' '}
            {nameOf(id)}
            <span class="hidden">{hasEntry(id) ? ' has it' : ' lacks it'}</span>
          </span>
        ))}{' '}
        <span class={isMajority ? 'done' : 'problem'}>{isMajority ? 'a majority' : 'no majority'}</span>
      </li>
    );
  };
  return (
    <Card title={`Voters that have acknowledged entry ${lastIndex}`} name="voters">
      <ul>
        {isJoint && group('old', members.outgoing)}
        {group('new', members.voters)}
      </ul>
    </Card>
  );
}
