import { assert, unreachable } from '@quorate/base';
import {
  ConfChangeTransition,
  ConfChangeType,
  type ConfChangeV2,
  createConfChangeV2,
  type Message,
  MessageType,
  RawNode,
} from '@quorate/raft';
import type { Scheduler } from '@quorate/simulated-io';
import {
  type Action,
  type MemberChange,
  type NodeAction,
  nodesMax,
  refusalOf,
  type Settings,
} from '../model/actions.ts';
import { isPlainHeartbeat, leaderOf } from '../model/queries.ts';
import type { ElectionOptions, Explanation, Flight, Frame, Surroundings } from '../model/views.ts';
import { messageOf, nameOf, namesOf } from '../model/words.ts';
import { delayMs, Flights } from './flights.ts';
import { electionMs, type NodeProcess } from './node-process.ts';
import { Requests } from './requests.ts';
import { SimulatedNode } from './simulated-node.ts';

/** The founders start one after the other, so that they do not tick at the same moment. */
const startGapMs = 7;

/** A simulated cluster that reports a frame for each step. */
export class Cluster {
  private readonly scheduler: Scheduler;
  private readonly settings: Settings;
  private readonly onFrame: (frame: Frame) => void;
  private readonly nodes = new Map<number, SimulatedNode>();
  private readonly flights: Flights;
  private readonly requests = new Requests((node, step) => this.record(node, step));
  private options: ElectionOptions;
  private removed: readonly number[] = [];
  private lastId = 0;
  private frame: Frame | undefined;

  constructor(scheduler: Scheduler, settings: Settings, onFrame: (frame: Frame) => void) {
    this.scheduler = scheduler;
    this.settings = settings;
    this.onFrame = onFrame;
    this.options = { preVote: settings.preVote, checkQuorum: settings.checkQuorum };
    this.flights = new Flights({
      scheduler,
      onArrival: (message) => this.deliver(message),
      onLoss: (message) => this.lose(message, `The partition stops ${messageOf(message)}.`, isPlainHeartbeat(message)),
    });
    for (let i = 0; i < settings.nodes; i++) {
      const node = this.addNode();
      node.after(i * startGapMs, () => {
        if (node.process === undefined) this.start(node);
      });
    }
    this.record(0, { text: `The disks are empty, and no node is running yet.` });
  }

  private record(node: number, step: Explanation): void {
    const { frame, scheduler, options, removed } = this;
    const known = (id: number) => (id === node ? undefined : frame?.nodes.find((view) => view.id === id));
    const nodes = [...this.nodes.values()].map((other) => known(other.id) ?? other.view());
    const now: Surroundings = {
      flights: this.flights.all,
      cutOff: this.flights.cutOff,
      requests: this.requests.all,
      removed,
      options,
    };
    const names = Object.keys(now) as (keyof Surroundings)[];
    const around = frame !== undefined && names.every((name) => frame.around[name] === now[name]) ? frame.around : now;
    this.frame = { atMs: scheduler.nowMs, event: scheduler.events, node, step, nodes, around };
    this.onFrame(this.frame);
  }

  private addNode(): SimulatedNode {
    const id = ++this.lastId;
    let isLeaving = false;
    const node: SimulatedNode = new SimulatedNode(
      {
        id,
        scheduler: this.scheduler,
        send: (message) => this.flights.send(message),
        activeSince: (peer) => {
          const other = this.nodes.get(peer);
          return other?.process?.replica && Math.max(other.startedMs, node.startedMs);
        },
        onStep: (step) => this.record(id, step),
        onRemoved: (ids) => {
          if (ids.some((other) => !this.removed.includes(other)))
            this.removed = [...new Set([...this.removed, ...ids])];
          if (isLeaving || !ids.includes(id)) return;
          isLeaving = true;
          // As in etcd, the node runs a little longer, so that the others get its last messages.
          node.after(electionMs, () =>
            this.stop(node, { text: `${nameOf(id)} has applied its own removal, and stops.` }),
          );
        },
        onFatal: (step) => this.stop(node, step),
      },
      this.settings.seed,
    );
    this.nodes.set(id, node);
    return node;
  }

  private start(node: SimulatedNode): void {
    node.start({ ...this.settings, ...this.options }).catch((error: unknown) => {
      this.stop(node, { by: 'ReplicaLoop.fail', text: `${nameOf(node.id)} cannot start: ${String(error)}.` });
    });
  }

  private stop(node: SimulatedNode, step: Explanation): void {
    node.crash();
    this.requests.disconnect(node.id);
    this.record(node.id, step);
  }

  private processOf(id: number | bigint): NodeProcess | undefined {
    return this.nodes.get(Number(id))?.process;
  }

  private deliver(message: Message): void {
    const receiver = this.processOf(message.to);
    if (receiver === undefined) {
      const text = `${nameOf(message.to)} is down, so ${messageOf(message)} is lost.`;
      this.lose(message, text, isPlainHeartbeat(message));
      this.processOf(message.from)?.replica.withNode((raft) => raft.reportUnreachable(message.to));
      return;
    }
    receiver.replica.receive(message);
    const ready = receiver.raft.readies.view;
    if (ready?.content.snapshot !== undefined && ready.waiting.includes('deliver')) {
      const text = `${nameOf(message.to)} is storing a snapshot, and queues ${messageOf(message)}.`;
      this.record(Number(message.to), { by: 'ReplicaLoop.receive', text, isRoutine: isPlainHeartbeat(message) });
    }
    this.reportSnapshot(message, 'finished');
  }

  private lose(message: Message, text: string, isRoutine: boolean): void {
    this.record(Number(message.from), { text, isRoutine });
    this.reportSnapshot(message, 'failed');
  }

  private reportSnapshot({ type, from, to }: Message, status: 'finished' | 'failed'): void {
    if (type === MessageType.MsgSnap) this.processOf(from)?.replica.withNode((raft) => raft.reportSnapshot(to, status));
  }

  /** Each action results in at least one step. */
  act(action: Action): void {
    const frame = this.frame as Frame;
    const refusal = refusalOf(frame, action);
    if (refusal !== undefined) {
      this.record(0, { text: `Nothing happens, because ${refusal}.` });
      return;
    }
    switch (action.kind) {
      case 'drop':
      case 'delay':
        this.disturb(frame.around.flights.find(({ id }) => id === action.message) as Flight, action.kind);
        break;
      case 'partition':
        this.partition(action.cutOff);
        break;
      case 'options':
        this.switchOptions(action);
        break;
      case 'add-node':
        this.addLearner();
        break;
      case 'leave-joint':
        this.propose(createConfChangeV2({}));
        break;
      case 'change':
        this.propose(confChangeOf(action));
        break;
      case 'crash-after':
        this.actAtNode({ kind: 'crash', node: action.node });
        break;
      default:
        this.actAtNode(action);
    }
  }

  private disturb(flight: Flight, kind: 'drop' | 'delay'): void {
    const { id, message } = flight;
    if (kind === 'delay') {
      this.flights.delay(flight);
      this.record(Number(message.from), { text: `The network delays ${messageOf(message)} by ${delayMs} ms.` });
    } else {
      this.flights.remove(id);
      this.lose(message, `The network drops ${messageOf(message)}.`, false);
    }
  }

  private partition(cutOff: readonly number[]): void {
    const isWhole = cutOff.length === 0 || this.nodes.keys().every((id) => cutOff.includes(id));
    this.flights.cutOff = isWhole ? [] : cutOff;
    const text = isWhole ? 'All nodes reach each other.' : `A partition separates ${namesOf(cutOff)} from the others.`;
    this.record(0, { text });
  }

  private switchOptions({ preVote, checkQuorum }: ElectionOptions): void {
    this.options = { preVote, checkQuorum };
    for (const node of this.nodes.values()) node.process?.raft.setElectionOptions(this.options);
    const [first, second] = [preVote, checkQuorum].map((isOn) => (isOn ? 'on' : 'off'));
    this.record(0, { text: `All nodes now have PreVote ${first} and CheckQuorum ${second}.` });
  }

  /** The node starts only if the leader has appended the change. */
  private addLearner(): void {
    const { raft } = this.leader() as NodeProcess;
    const { lastIndex } = raft.viewer.view();
    this.propose(
      createConfChangeV2({ changes: [{ type: ConfChangeType.AddLearnerNode, nodeId: BigInt(this.lastId + 1) }] }),
    );
    if (!raft.inspect().unstableEntries.some((entry) => entry.index > lastIndex && RawNode.isConfChange(entry))) return;
    const spare = this.nodes.values().find(({ id }) => this.removed.includes(id));
    if (spare !== undefined && this.nodes.size === nodesMax) {
      this.nodes.delete(spare.id);
      this.flights.cutOff = this.flights.cutOff.filter((id) => id !== spare.id);
      this.stop(spare, { text: `The removed ${nameOf(spare.id)} makes room for a new node.` });
    }
    this.start(this.addNode());
  }

  private propose(change: ConfChangeV2): void {
    this.leader()?.replica.withNode((raft) => raft.proposeConfChange(change));
  }

  private leader(): NodeProcess | undefined {
    return this.processOf(leaderOf(this.frame as Frame)?.id ?? 0);
  }

  private actAtNode({ kind, node: id }: NodeAction): void {
    const node = this.nodes.get(id) as SimulatedNode;
    const me = nameOf(id);
    if (kind === 'restart') this.start(node);
    else if (kind === 'crash')
      this.stop(node, { by: 'MemoryDisk.stop', text: `${me} crashes, and keeps only what it has synced.` });
    else if (kind === 'stall' || kind === 'resume') {
      node.stallDisk(kind === 'stall');
      this.record(id, { text: `The disk of ${me} ${kind === 'stall' ? 'stalls' : 'works again'}.` });
    } else {
      const running = node.process;
      assert(running !== undefined, 'the node runs');
      if (kind === 'write') this.requests.write(id, running);
      else if (kind === 'read') this.requests.read(id, running);
      else if (kind === 'read-local') this.requests.readLocally(id, running);
      else if (kind === 'compact') running.compact();
      else if (kind === 'timeout') running.replica.withNode((raft) => raft.campaign());
      else if (kind === 'transfer') this.leader()?.replica.withNode((raft) => raft.transferLeader(BigInt(id)));
      else unreachable(kind);
    }
  }
}

function confChangeOf({ voters, learners, removed, staysJoint }: MemberChange): ConfChangeV2 {
  const changesOf = (type: ConfChangeType, ids: readonly number[]) => ids.map((id) => ({ type, nodeId: BigInt(id) }));
  return createConfChangeV2({
    transition: staysJoint ? ConfChangeTransition.JointExplicit : ConfChangeTransition.Auto,
    changes: [
      ...changesOf(ConfChangeType.AddNode, voters),
      ...changesOf(ConfChangeType.AddLearnerNode, learners),
      ...changesOf(ConfChangeType.RemoveNode, removed),
    ],
  });
}
