import { useComputed } from '@preact/signals';
import { Facts } from '@quorate/dashboard/parts';
import type { NodeAction } from '../../model/actions.ts';
import { leaderOf, nodeOf } from '../../model/queries.ts';
import type { DiskView, HardStateView, NodeView } from '../../model/views.ts';
import { entriesOf, membersOf, nameOf } from '../../model/words.ts';
import { useMarked, usePlayer } from '../state/context.ts';
import { ActionButton, Card } from './controls.tsx';

/** Returns the selected node, or the first one in a frame that lacks it. */
export function useSelectedNode(which: 'node' | 'readyNode' = 'node'): NodeView {
  const { frame, [which]: node } = usePlayer();
  return useComputed(() => nodeOf(frame.value, node.value) ?? (frame.value.nodes[0] as NodeView)).value;
}

export const describeHardState = ({ term, vote, committed }: HardStateView): string =>
  `term ${term}, ${vote === 0 ? 'no vote' : `vote ${nameOf(vote)}`}, commit ${committed}`;

function describeDisk(disk: DiskView): string {
  if (disk.term === 0 && disk.entries.length === 0) return 'nothing';
  const snapshot = disk.snapshotIndex > 0 ? `, snapshot to ${disk.snapshotIndex}` : '';
  return `${describeHardState(disk)}${snapshot}${disk.entries.length > 0 ? `, ${entriesOf(disk.entries)}` : ''}`;
}

function NodeActions({ node }: { readonly node: NodeView }) {
  const player = usePlayer();
  const cutOff = useComputed(() => player.frame.value.around.cutOff).value;
  const { id, raft, isDiskStalled } = node;
  const button = (kind: NodeAction['kind'], label: string) => (
    <ActionButton action={{ kind, node: id }}>{label}</ActionButton>
  );
  const isCutOff = cutOff.includes(id);
  return (
    <div class="actions">
      {button('write', 'Write')}
      {button('read', 'Read')}
      {button('read-local', 'Read locally')}
      {raft === undefined ? button('restart', 'Restart') : button('crash', 'Crash')}
      <ActionButton
        action={{ kind: 'partition', cutOff: isCutOff ? cutOff.filter((other) => other !== id) : [...cutOff, id] }}
      >
        {isCutOff ? 'Reconnect' : 'Cut off'}
      </ActionButton>
      {isDiskStalled ? button('resume', 'Resume disk') : button('stall', 'Stall disk')}
      {button('timeout', 'Time out')}
      {button('transfer', 'Make leader')}
      {button('compact', 'Compact')}
      <ActionButton action={{ kind: 'change', voters: [], learners: [], removed: [id], staysJoint: false }}>
        Remove
      </ActionButton>
    </div>
  );
}

export function NodeDetails() {
  const node = useSelectedNode();
  const { id, raft, disk, applied, value } = node;
  return (
    <Card title={`Node ${nameOf(id)}`} name="node">
      <NodeActions node={node} />
      <Facts
        facts={{
          Synced: describeDisk(disk),
          State: raft === undefined ? 'the node is down' : `x=${value}, applied ${applied}`,
          Leader: raft && (raft.leader === 0 ? 'none' : nameOf(raft.leader)),
          Timer: raft && raft.role !== 'leader' && `tick ${raft.elapsedTicks} of ${raft.timeoutTicks}`,
          Members: raft && membersOf(raft.members),
        }}
      />
    </Card>
  );
}

export function Progress() {
  const { frame, scene } = usePlayer();
  const { raft } = useSelectedNode();
  const newest = useComputed(() => leaderOf(frame.value)).value;
  const marked = useMarked();
  // A caption speaks of the newest leader, even if its scene selects an old leader.
  const leader = raft?.role === 'leader' && scene.value === undefined ? raft : newest;
  return (
    <Card title={leader === undefined ? 'Progress' : `Progress at ${nameOf(leader.id)}`} name="progress">
      {leader === undefined ? (
        <p class="quiet">Only a leader tracks the other logs, and there is none.</p>
      ) : (
        <table>
          <thead>
            <tr>
              {['node', 'match', 'next', 'state', 'in flight'].map((name) => (
                <th key={name} scope="col">
                  {name}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {leader.progress.map(({ id, match, next, flow, inflight, isPaused }) => (
              <tr key={id} data-marked={marked(`progress:${id}`)}>
                <th scope="row">{nameOf(id)}</th>
                <td>{match}</td>
                <td>{next}</td>
                <td>{id === leader.id ? 'itself' : `${flow}${isPaused && flow !== 'snapshot' ? ' (paused)' : ''}`}</td>
                <td>{inflight}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {leader !== undefined && (
        <p class="note">
          <b>match</b> is the last entry that the node has acknowledged. <b>next</b> is the next entry to send.
        </p>
      )}
    </Card>
  );
}
