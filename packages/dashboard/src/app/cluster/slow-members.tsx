import { useDashboard } from '../shell/context.ts';
import { Line } from '../shell/text.tsx';
import type { ClusterState } from './cluster-state.ts';
import { nameOf } from './member-actions.tsx';

/** Names each member that is much slower than the others, with the cause and the next step. */
export function SlowMembers({ cluster }: { readonly cluster: ClusterState }) {
  const { slowMembers } = useDashboard().metrics.state.value;
  return (
    <>
      {slowMembers.map(({ id, cause, text, advice }) => {
        const state = cluster.members.find(({ member }) => BigInt(member.ID) === id);
        return (
          state && (
            <div key={`${id} ${cause}`} class="message health warning" role="status">
              <p>
                <strong>
                  <Line text={nameOf(state)} /> is much slower than the other members:
                </strong>{' '}
                {text}. {advice}
              </p>
            </div>
          )
        );
      })}
    </>
  );
}
