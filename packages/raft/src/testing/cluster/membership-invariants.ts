import { assert } from '../../assert.ts';
import { describeConfState } from '../../describe.ts';
import type { ConfState } from '../../state.ts';
import { equalConfState, toConfState } from '../../tracker/configuration.ts';
import type { CheckedNode } from './checked-node.ts';
import { isQuorum, quorumsOverlap } from './quorums.ts';

/** Checks that the quorums of successive configurations overlap, and that all nodes have the same configurations. */
export class MembershipInvariants {
  /** The configuration after each change, by the index of the change. */
  private readonly configurations: (ConfState | undefined)[] = [];
  /**
   * It is true after a change whose new voters could not have elected a leader before it. Then the cluster may be
   * unable to elect one. The reason is that a configuration is in force when it is applied, and not when it is
   * appended: a leader that has removed itself may be stopped while it has the longest log, and the others do not know
   * yet that they no longer need its vote.
   */
  mayBeStuck = false;

  /**
   * Checks the change that a node's state machine has applied at this index. The disk still has the previous
   * configuration.
   */
  applied(node: CheckedNode, index: number, after: ConfState): void {
    const previous = node.disk.confState;
    const known = this.configurations[index];
    assert(
      known === undefined || equalConfState(known, after),
      `configurations differ: ${node.id} has ${describeConfState(after)} from ${index} on`,
    );
    if (known === undefined) {
      assert(
        quorumsOverlap(previous, after),
        `quorums miss each other: ${describeConfState(previous)} and ${describeConfState(after)}`,
      );
      this.configurations[index] = after;
      if (!isQuorum(previous, (id) => after.voters.includes(id))) this.mayBeStuck = true;
    }
    const { raft } = node;
    // Otherwise the configuration of a snapshot is already in force.
    if (raft === undefined || raft.log.hasPendingSnapshot()) return;
    assert(
      equalConfState(toConfState(raft.tracker.config), after),
      `configuration not in force: ${node.id} applied ${describeConfState(after)}`,
    );
  }
}
