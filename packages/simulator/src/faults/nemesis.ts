import { type Message, MessageType } from '@quorate/raft';
import { rootLogin, type Users } from '../clients/users.ts';
import type { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { SnapshotSaver } from '../restore/snapshot-saver.ts';
import type { Fault, Scenario, Trigger } from '../scenario.ts';
import { Admin, type OperationRecorder } from './admin.ts';
import { AlarmClient } from './alarm-client.ts';
import { corruptDatabase, corruptFile, mayCorrupt } from './corrupt-files.ts';
import { misdirectWrite } from './misdirect-write.ts';
import { replaceSuspectNode } from './replace-suspect-node.ts';

/** Injects the faults of a scenario. */
export class Nemesis {
  readonly counts = new Map<string, number>();
  readonly snapshotSaver: SnapshotSaver;
  private readonly cluster: SimulatedCluster;
  private readonly seed: number;
  private readonly faults: Scenario['faults'];
  private readonly clients: readonly { name: string }[];
  private remaining: number;
  private isHealed = false;
  private readonly admin: Admin;
  private readonly alarmClient: AlarmClient;
  private readonly users: Users;
  /** Faults whose time has come and that wait for their trigger. */
  private readonly waitingFaults: Fault[] = [];
  /** The number of running administrator operations. */
  private adminOperations = 0;

  constructor(
    cluster: SimulatedCluster,
    users: Users,
    scenario: Scenario,
    clients: readonly string[],
    recorder: OperationRecorder,
  ) {
    this.users = users;
    this.cluster = cluster;
    this.seed = scenario.seed;
    this.faults = scenario.faults;
    this.clients = clients.map((name) => ({ name }));
    this.remaining = scenario.faults.length;
    const login = scenario.hasUsers ? rootLogin : undefined;
    this.admin = new Admin(cluster, login, recorder);
    this.alarmClient = new AlarmClient(cluster, login);
    this.snapshotSaver = new SnapshotSaver(cluster, login);
    cluster.onCorruptedNodeDown = (node) =>
      this.track(this.admin.replace({ node, asLearner: false, restartsRemoved: false }));
    cluster.onSent = (message) => this.receive(message);
  }

  start(): void {
    const { scheduler } = this.cluster;
    for (const fault of this.faults) {
      scheduler.after(fault.atMs, () => {
        this.remaining--;
        if (fault.trigger === undefined) this.begin(fault);
        else this.waitingFaults.push(fault);
      });
    }
  }

  private receive(message: Message): void {
    if (this.waitingFaults.length === 0) return;
    const received = this.triggerOf(message);
    const index = this.waitingFaults.findIndex(({ trigger }) => trigger === received);
    if (received === undefined || index < 0) return;
    const [fault] = this.waitingFaults.splice(index, 1) as [Fault];
    // The fault begins after the sender has finished its current step.
    this.cluster.scheduler.after(fault.triggerDelayMs ?? 0, () => this.begin(fault));
  }

  private triggerOf({ type, reject, from, to }: Message): Trigger | undefined {
    if (type === MessageType.MsgVoteResp && !reject && from !== to) return 'vote';
    const isUp = this.cluster.nodes.some(({ member }) => member?.memberId === to);
    return type === MessageType.MsgSnap && isUp ? 'snapshot' : undefined;
  }

  private begin(fault: Fault): void {
    if (this.isHealed) return;
    this.counts.set(fault.kind, (this.counts.get(fault.kind) ?? 0) + 1);
    this.cluster.trace.add('simulator', `fault ${JSON.stringify(fault)}`);
    this.inject(fault);
  }

  /** Returns whether all faults have begun and all administrator operations are complete. */
  get isOver(): boolean {
    return this.remaining === 0 && this.adminOperations === 0;
  }

  /** Ends all faults and injects no more. Stopped nodes restart by themselves. */
  heal(): void {
    this.isHealed = true;
    this.cluster.network.heal();
    for (const { disk } of this.cluster.nodes) {
      disk.plannedFaults.length = 0;
      disk.stalledUntilMs = 0;
      disk.slowdown = 1;
      disk.slowPathSuffix = '';
      disk.isFull = false;
    }
  }

  private node(index: number): SimulatedNode {
    return this.cluster.nodes[index] as SimulatedNode;
  }

  private inject(fault: Fault): void {
    const { cluster } = this;
    const { scheduler, nodes, network } = cluster;
    const untilMs = 'forMs' in fault ? scheduler.nowMs + fault.forMs : scheduler.nowMs;
    switch (fault.kind) {
      case 'cut':
        network.cut(this.node(fault.from).name, this.node(fault.to).name, fault.how, untilMs, fault.extraDelayMs);
        return;
      case 'partition': {
        const inside = fault.nodes.map((index) => this.node(index));
        const outside = nodes.filter((node) => !inside.includes(node));
        network.cutBetween(inside, outside, fault.how, untilMs);
        return;
      }
      case 'isolate-leader': {
        const leader = cluster.leader()?.name;
        if (leader === undefined) return;
        const others = nodes.map(({ name }) => name).filter((name) => name !== leader);
        for (const other of others) network.cut(other, leader, fault.how, untilMs);
        scheduler.after(fault.sendCutDelayMs ?? 0, () => {
          if (this.isHealed) return;
          for (const other of others) network.cut(leader, other, fault.how, untilMs);
        });
        return;
      }
      case 'refuse-leader': {
        const leader = cluster.leader();
        const callers = nodes.filter((node) => node !== leader).slice(0, fault.followers);
        if (leader !== undefined) cluster.refuse(leader, callers, fault.forMs, fault.passesOutgoing);
        return;
      }
      case 'stall-leader-disk': {
        const leader = cluster.leader();
        if (leader !== undefined) leader.disk.stalledUntilMs = Math.max(leader.disk.stalledUntilMs, untilMs);
        return;
      }
      case 'clients-cut':
        network.cutBetween([this.node(fault.node)], this.clients, fault.how, untilMs);
        return;
      case 'crash':
        cluster.crashNode(this.node(fault.node), fault.mode, fault.downMs);
        return;
      case 'crash-all':
        for (const node of nodes) cluster.crashNode(node, fault.mode, fault.downMs);
        return;
      case 'crash-at': {
        const node = this.node(fault.node);
        cluster.planRecovery(node, fault.mode, fault.downMs);
        const { operations: skip, pathSuffix } = fault;
        node.disk.plannedFaults.push({ operation: 'any', skip, pathSuffix, fault: 'crash' });
        return;
      }
      case 'crash-at-send': {
        const node = this.node(fault.node);
        network.runAfterSends(node.name, fault.messages, () => cluster.crashNode(node, fault.mode, fault.downMs));
        return;
      }
      case 'disk-error':
        this.node(fault.node).disk.plannedFaults.push({ operation: fault.operation, skip: 0, fault: 'fail' });
        return;
      case 'pause':
        this.node(fault.node).pause(untilMs);
        return;
      case 'pause-leader':
        cluster.leader()?.pause(untilMs);
        return;
      case 'clock-jump':
        this.node(fault.node).skew.wallOffsetMs += fault.ms;
        return;
      default:
        this.runAdminOperation(fault);
    }
  }

  private track(work: Promise<void>): void {
    this.adminOperations++;
    void work.finally(() => this.adminOperations--);
  }

  private runAdminOperation(fault: Fault): void {
    const { admin, cluster } = this;
    switch (fault.kind) {
      case 'move-leader':
        this.track(admin.moveLeader(this.node(fault.to)));
        return;
      case 'defragment':
        this.track(admin.defragment(this.node(fault.node)));
        return;
      case 'compact':
        this.track(admin.compact(this.node(fault.node), fault.revisionsBack));
        return;
      case 'permission':
        this.track(this.users.changePermission(fault.isAllowed));
        return;
      case 'invalidate-tokens':
        this.track(this.users.changeTokenUser(fault.isNewUser));
        return;
      case 'save-snapshot':
        this.track(this.snapshotSaver.save(this.node(fault.node), fault.pauseMs));
        return;
      case 'compare-hashes':
        this.track(admin.compareHashes());
        return;
      case 'replace':
        this.track(admin.replace({ ...fault, node: this.node(fault.node) }));
        return;
      case 'wipe':
        this.track(admin.wipe(this.node(fault.node), fault));
        return;
      case 'corrupt-file':
        if (!admin.isReplacing) this.track(corruptFile(cluster, this.node(fault.node), fault.bits, this.seed));
        return;
      case 'misdirect-write': {
        const node = this.node(fault.node);
        const mayBegin = () => !admin.isReplacing && mayCorrupt(cluster);
        misdirectWrite(cluster, node, fault, mayBegin, () => this.replaceSuspectNode(node, fault.forMs));
        return;
      }
      case 'corrupt-database': {
        if (admin.isReplacing || !mayCorrupt(cluster)) return;
        const node = this.node(fault.node);
        this.track(corruptDatabase(cluster, node, fault.bits, this.seed));
        this.replaceSuspectNode(node, fault.forMs);
        return;
      }
      default:
        this.injectDiskFault(fault);
    }
  }

  private replaceSuspectNode(node: SimulatedNode, forMs: number): void {
    this.track(replaceSuspectNode(this.cluster, this.admin, this.alarmClient, node, forMs));
  }

  private injectDiskFault(fault: Fault): void {
    if (!('node' in fault && 'forMs' in fault)) return;
    const { scheduler } = this.cluster;
    const untilMs = scheduler.nowMs + fault.forMs;
    const { disk } = this.node(fault.node);
    switch (fault.kind) {
      case 'disk-full':
        disk.isFull = true;
        scheduler.at(untilMs, () => {
          disk.isFull = false;
        });
        return;
      case 'disk-stall':
        disk.stalledUntilMs = Math.max(disk.stalledUntilMs, untilMs);
        return;
      case 'disk-slow':
        disk.slowdown = fault.times;
        disk.slowPathSuffix = fault.pathSuffix ?? '';
        scheduler.at(untilMs, () => {
          disk.slowdown = 1;
          disk.slowPathSuffix = '';
        });
        return;
      default:
    }
  }
}
