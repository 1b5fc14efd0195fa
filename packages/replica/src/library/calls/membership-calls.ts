import { quorumOf } from '@quorate/base';
import { readBarrier } from '../../loop/linearizable-reads.ts';
import type { Description } from '../cluster/description.ts';
import { ignoreOutcome, type NodeContext, type NodeLoop } from '../node-context.ts';
import type { Address } from '../settings.ts';
import { confChangeOf, type Member, type Membership, raftIdOf } from '../state/membership.ts';
import type { UserStateMachine } from '../state/user-state-machine.ts';
import type { Call } from './calls.ts';
import { NewNodeProbe } from './new-node-probe.ts';
import { whenReadable } from './when-readable.ts';

export interface MembershipCallsDeps {
  readonly loop: NodeLoop;
  readonly state: UserStateMachine;
  readonly describe: () => Description;
}

/** Checks the state for a call. It ends the call, or returns the next step, if there is one. */
type Goal = () => (() => void) | undefined;

/** A step is repeated after this number of ticks. */
const retryTicks = 3;

/**
 * Changes the members and the leader. Raft may drop each step silently, so it is repeated until the state shows its
 * effect.
 */
export class MembershipCalls {
  private readonly context: NodeContext;
  private readonly loop: NodeLoop;
  private readonly state: UserStateMachine;
  private readonly describe: () => Description;
  private readonly goals = new Map<Call<void>, Goal>();
  private readonly ownRemovals = new WeakSet<Call<void>>();
  private cancels: (() => void)[] = [];
  private ticks = 0;
  private isMeasuring = false;

  constructor(context: NodeContext, { loop, state, describe }: MembershipCallsDeps) {
    this.context = context;
    this.loop = loop;
    this.state = state;
    this.describe = describe;
  }

  private get membership(): Membership {
    return this.state.cluster.membership;
  }

  add(call: Call<void>, address: Address, staysLearner: boolean): void {
    const change: Member = { ...address, stage: staysLearner ? 'learner' : 'catching-up' };
    const probe = new NewNodeProbe(this.context, call, address, this.describe);
    this.pursueAfterRead(call, () => {
      const problem = this.membership.problemWith(change);
      if (problem !== undefined) return refuse(call, problem);
      if (this.membership.get(change.id) === undefined && !probe.poll()) return undefined;
      if (!this.membership.hasReached(change)) return () => this.propose(change);
      const isVoter = this.membership.get(change.id)?.stage === 'voter';
      if (staysLearner && isVoter)
        return refuse(call, `node ${change.id} is a voter, and cannot become a learner again`);
      if (staysLearner || isVoter) call.resolve();
      call.mayBeApplied = true;
      call.waitsFor = `node ${change.id} is a learner, and becomes a voter once it runs at ${change.url} and has caught up`;
      return undefined;
    });
  }

  remove(call: Call<void>, id: string): void {
    if (id === this.context.settings.id) this.ownRemovals.add(call);
    this.pursueAfterRead(call, () => {
      const member = this.membership.get(id);
      if (member === undefined) return refuse(call, `node ${id} is not a member`);
      if (member.stage === 'removed') return void call.resolve();
      const change: Member = { ...member, stage: 'removed' };
      const problem = this.membership.problemWith(change);
      if (problem !== undefined) return refuse(call, problem);
      const working = this.workingVotersExcept(id);
      if (member.stage === 'voter' && working.length < quorumOf(this.membership.voters.length - 1)) {
        call.waitsFor = `without node ${id}, the connected voters would be no majority`;
        return undefined;
      }
      call.waitsFor = undefined;
      if (this.loop.leader !== raftIdOf(id)) return () => this.propose(change);
      const successor = this.successorOf(id);
      if (successor !== undefined) return () => this.transferTo(successor);
      call.waitsFor = `node ${id} leads, and the other connected voters restore a snapshot`;
      return undefined;
    });
  }

  transferLeadership(call: Call<void>, id: string): void {
    const { loop } = this;
    let isReading = false;
    this.pursueAfterRead(call, () => {
      const member = this.membership.get(id);
      if (member?.stage !== 'voter') return refuse(call, `node ${id} is not a voter`);
      if (loop.leader === raftIdOf(id)) {
        if (!loop.isLeader || loop.isEstablishedLeader) return void call.resolve();
        call.waitsFor = `node ${id} leads, but has not applied the commands of earlier leaders yet`;
        // The read ends as soon as the node has applied them, which is earlier than the next tick.
        if (!isReading) whenReadable(loop, call, () => this.update());
        isReading = true;
        return undefined;
      }
      // A leader accepts no commands during a transfer, so a hopeless one must not begin.
      call.waitsFor = this.obstacleToLeading(id);
      return call.waitsFor === undefined ? () => this.transferTo(raftIdOf(id)) : undefined;
    });
  }

  /** Lets another voter lead, if this node leads and one can take over. */
  resign(call: Call<void>): void {
    this.pursue(call, () => {
      const { loop } = this;
      const successor = this.successorOf(this.context.settings.id);
      // After the first step the successor may need the vote of this node.
      const isElecting = call.mayBeApplied && loop.leader === 0n;
      if (successor === undefined || (!loop.isLeader && !isElecting)) return void call.resolve();
      return () => this.transferTo(successor);
    });
  }

  isConnected(id: string): boolean {
    return id === this.context.settings.id || this.loop.network.activeSince(raftIdOf(id)) !== undefined;
  }

  /** Ends the calls that have reached their goal. */
  update(): void {
    for (const [call, goal] of this.goals) {
      if (call.isOver) this.goals.delete(call);
      else goal();
    }
  }

  /** The others may stop sending to this node before it has applied its removal. */
  removed(): void {
    for (const call of this.goals.keys()) if (this.ownRemovals.has(call)) call.resolve();
  }

  tick(): void {
    this.update();
    if (++this.ticks % retryTicks !== 0) return;
    for (const cancel of this.cancels.splice(0)) cancel();
    for (const [call, goal] of this.goals) step(call, goal);
  }

  /** A learner asks for its own promotion, so that it does not depend on the node that has added it. */
  async maybePromote(): Promise<void> {
    const { deps, settings } = this.context;
    const own = this.membership.get(settings.id);
    if (own?.stage !== 'catching-up' || this.isMeasuring) return;
    this.isMeasuring = true;
    const sinceMs = deps.clock.nowMs();
    const failure = await readBarrier(this.loop);
    this.isMeasuring = false;
    // It has caught up if it reaches the leader's commit index within an election timeout (Raft thesis, section 4.2.1).
    if (failure === undefined && deps.clock.nowMs() - sinceMs < settings.electionMs)
      this.propose({ ...own, stage: 'voter' });
  }

  private pursueAfterRead(call: Call<void>, goal: Goal): void {
    whenReadable(this.loop, call, () => this.context.deps.clock.defer(() => this.pursue(call, goal)));
  }

  private pursue(call: Call<void>, goal: Goal): void {
    this.goals.set(call, goal);
    step(call, goal);
  }

  private isWorking(id: string): boolean {
    return id === this.context.settings.id || this.loop.workingSince(raftIdOf(id)) !== undefined;
  }

  private workingVotersExcept(id: string): Member[] {
    return this.membership.voters.filter((voter) => voter.id !== id && this.isWorking(voter.id));
  }

  /** A follower prefers itself, because it does not know which other followers restore a snapshot. */
  private successorOf(leaderId: string): bigint | undefined {
    const own = raftIdOf(this.context.settings.id);
    const voters = this.workingVotersExcept(leaderId).map(({ id }) => raftIdOf(id));
    return voters.includes(own) && !this.loop.isRestoring ? own : this.loop.successorsAmong(voters)[0];
  }

  private obstacleToLeading(id: string): string | undefined {
    if (!this.isConnected(id)) return `node ${id} is not connected`;
    return this.loop.canLead(raftIdOf(id)) ? undefined : `node ${id} restores a snapshot or its log`;
  }

  private propose(change: Member): void {
    if (this.loop.leader !== 0n) this.cancels.push(this.loop.proposeConfChange(confChangeOf(change), ignoreOutcome));
  }

  private transferTo(raftId: bigint): void {
    this.loop.transferLeadership(raftId);
  }
}

function step(call: Call<void>, goal: Goal): void {
  const next = call.isOver ? undefined : goal();
  if (next === undefined) return;
  call.mayBeApplied = true;
  next();
}

function refuse(call: Call<void>, message: string): undefined {
  call.fail({ code: 'replica/membership', message });
  return undefined;
}
