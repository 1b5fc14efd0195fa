import { etcdserverpb, services } from '@quorate/api';
import { between, chance, pick } from '@quorate/simulated-io';
import type { RpcClient } from '../clients/rpc-client.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { rotHeader } from './data-faults.ts';
import { disturbanceMsMax, electionMs, type PilotedCluster } from './piloted-cluster.ts';

/** It is longer than the faults that pass by themselves. */
const deadAfterMs = 12_000;
/** The members notice a death within this time, and the leader acts within this time. */
const noticeMs = 8 * electionMs;

interface Death {
  readonly node: SimulatedNode;
  readonly id: bigint;
  readonly atMs: number;
  /** The number of voters before the death. */
  readonly voters: number;
  /** The machine has run again after its removal, so its node is free. */
  hasReturned?: boolean;
}

/** Lets machines die, replaces them by machines with other names and addresses, and lets them return. */
export class MachineFaults {
  private readonly piloted: PilotedCluster;
  private readonly rpc: RpcClient;
  private deaths: Death[] = [];
  private machineCount = 0;

  constructor(piloted: PilotedCluster, rpc: RpcClient) {
    this.piloted = piloted;
    this.rpc = rpc;
  }

  /** Restarts the members with the flag, and grows the cluster to three or five voters. */
  async prepare(): Promise<void> {
    const { piloted } = this;
    const { members, cluster, random } = piloted;
    await this.calmDown();
    for (const node of members) {
      node.flags = [...node.flags, `--remove-dead-voters-after=${deadAfterMs}ms`];
      await this.restart(node);
      await piloted.settle();
    }
    cluster.observer = { sent() {}, opened() {}, applied: (node) => this.checkVoters(node) };
    for (const size = pick(random, [3, 3, 5]); members.length < size; await piloted.settle()) this.startMachine();
  }

  /** Returns the operations that the size of the cluster allows. */
  operations(): Record<string, () => Promise<void>> {
    const isLarge = this.piloted.members.length >= 5;
    return {
      replace: () => this.replace(1),
      ...(isLarge
        ? { 'replace two': () => this.replace(2), 'repair beside a death': () => this.repairBesideDeath() }
        : { 'grow before a death': () => this.growBeforeDeath(), 'grow beside a cut': () => this.growBesideCut() }),
    };
  }

  /** Checks the line with which a leader announces the removal of a dead voter. */
  observeRemoval(line: string): void {
    const { piloted } = this;
    const death = this.deaths.find(({ id }) => line.includes(id.toString(16)));
    const deadMs = piloted.cluster.scheduler.nowMs - (death?.atMs ?? Number.POSITIVE_INFINITY);
    piloted.check('dead', deadMs >= deadAfterMs, `the voter has not been dead for long enough: ${line}`);
  }

  /** A member that has applied the removal of a dead voter has as many voters as before that death. */
  private checkVoters({ name, member, isServing }: SimulatedNode): void {
    // A starting member may apply old entries.
    if (member === undefined || !isServing) return;
    for (const { id, voters } of this.deaths) {
      if (!member.cluster.isRemoved(id)) continue;
      const { length } = member.cluster.voters;
      this.piloted.check('voters stay', length >= voters, `${name} has ${length} of ${voters} voters after a removal`);
    }
  }

  private async replace(count: number): Promise<void> {
    const { piloted } = this;
    const { random, cluster, members } = piloted;
    await this.calmDown();
    const voters = members.length;
    for (let i = 0; i < count; i++) this.kill(voters);
    await cluster.scheduler.delay(pick(random, [0, between(random, 0, 2 * deadAfterMs)]));
    let mayHaveForgotten = false;
    for (let left = count - 1; left >= 0; left--) {
      const machine = this.startMachine();
      const fault = pick(random, ['none', 'new leader', 'restarts', 'all restart', 'disturb'] as const);
      cluster.trace.add('operator', `replaces a machine with the fault ${fault}`);
      if (fault === 'disturb') await piloted.disturb();
      await piloted.until(() => machine.isServing && machine.member?.cluster.voters.some(isOn(machine)) === true);
      if (fault === 'new leader') await cluster.leader()?.member?.giveUpLeadership();
      if (fault === 'restarts') for (const node of members) await this.restart(node, noticeMs);
      if (fault === 'all restart') await Promise.all(members.map((node) => this.restart(node)));
      const listed = () => this.deaths.filter(({ id }) => !members.some(({ member }) => member?.cluster.isRemoved(id)));
      const isRemoved = await piloted.until(() => listed().length <= left, deadAfterMs + 4 * noticeMs);
      // These faults may leave no member that knows whether the new voter has joined after the death.
      mayHaveForgotten ||= fault === 'disturb' || fault === 'all restart';
      if (!mayHaveForgotten) piloted.check('replaced', isRemoved, 'a dead voter stays although its replacement votes');
      while (listed().length > left) await this.removeAsOperator(listed()[0] as Death);
      // One replacement must not pay for two removals.
      if (left > 0) await cluster.scheduler.delay(noticeMs);
      const removed = this.deaths.find((death) => !listed().includes(death) && death.hasReturned !== true);
      if (removed !== undefined) await this.letReturn(removed);
      if (fault === 'all restart' || fault === 'disturb') await this.calmDown();
    }
    await piloted.settle();
    this.deaths = [];
  }

  /** The operator wants a larger cluster. */
  private async growBeforeDeath(): Promise<void> {
    const { piloted } = this;
    this.startMachine();
    await piloted.settle();
    await this.calmDown();
    const death = this.kill(piloted.members.length);
    await piloted.disturb();
    await this.reviveLater(death);
  }

  /** A voter is cut off from all members but one follower, while another voter joins. */
  private async growBesideCut(): Promise<void> {
    const { piloted } = this;
    const { cluster, members, random } = piloted;
    const witness = pick(random, members);
    const { flags } = witness;
    // The autopilot would otherwise move the leadership to the only member that reaches all voters.
    witness.flags = [...flags, '--leader-priority=0'];
    await this.restart(witness);
    witness.flags = flags;
    await this.calmDown();
    const candidates = members.filter((other) => other !== witness && other !== cluster.leader());
    const node = pick(random, candidates);
    const unreachable = cluster.nodes.filter((other) => other !== node && other !== witness);
    const forMs = deadAfterMs + 2 * noticeMs;
    cluster.network.cutBetween([node], unreachable, 'drop', cluster.scheduler.nowMs + forMs);
    this.startMachine();
    await cluster.scheduler.delay(forMs);
    await piloted.settle();
  }

  /** A repaired member gets a new id, but replaces only itself. */
  private async repairBesideDeath(): Promise<void> {
    const { piloted } = this;
    const { cluster, members, random } = piloted;
    await this.calmDown();
    const voters = members.length;
    const node = pick(random, members);
    const killOther = () => this.kill(voters, node);
    const early = chance(random, 0.5) ? killOther() : undefined;
    piloted.history.elections.forgetCandidacies(node.member?.memberId ?? 0n);
    piloted.stop(node);
    piloted.replaceVolume(node, piloted.history);
    this.configure(node, node.flags);
    cluster.startNode(node);
    await piloted.until(() => node.member !== undefined);
    const death = early ?? killOther();
    await piloted.until(() => node.isServing);
    await this.reviveLater(death);
  }

  /** Starts a dead machine again when the autopilot has had the time to remove it by mistake. */
  private async reviveLater({ node }: Death): Promise<void> {
    const { piloted } = this;
    await piloted.cluster.scheduler.delay(deadAfterMs + noticeMs);
    piloted.members.push(node);
    piloted.cluster.startNode(node);
    await piloted.settle();
    this.deaths = [];
  }

  /** Starts a removed machine with its old files, which may be damaged. */
  private async letReturn(death: Death): Promise<void> {
    const { node } = death;
    const { piloted } = this;
    const { cluster, members, random } = piloted;
    if (chance(random, 0.4)) {
      rotHeader(node);
      cluster.corruptedNodes.add(node);
    }
    cluster.leavingNodes.add(node);
    cluster.startNode(node);
    await cluster.scheduler.delay(noticeMs);
    const isListed = members.some(({ member }) => member?.cluster.members.some(isOn(node)));
    piloted.check('stays out', !node.isServing && !isListed, `the removed machine ${node.name} has joined again`);
    piloted.stop(node);
    cluster.leavingNodes.delete(node);
    cluster.markHealthy(node);
    death.hasReturned = true;
  }

  private kill(voters: number, spared?: SimulatedNode): Death {
    const { piloted } = this;
    const { cluster, members, random } = piloted;
    const candidates = members.filter((node) => node !== spared);
    const leader = candidates.find((node) => node === cluster.leader());
    const node = (chance(random, 0.4) ? leader : undefined) ?? pick(random, candidates);
    const death = { node, id: node.member?.memberId ?? 0n, atMs: cluster.scheduler.nowMs, voters };
    cluster.trace.add('nemesis', `the machine ${node.name} dies`);
    members.splice(members.indexOf(node), 1);
    this.deaths.push(death);
    piloted.stop(node);
    return death;
  }

  /** A node that is neither a member nor dead becomes a new machine. */
  private startMachine(): SimulatedNode {
    const { piloted } = this;
    const { cluster, members } = piloted;
    const isFree = (node: SimulatedNode) =>
      !members.includes(node) && !this.deaths.some((one) => one.node === node && !one.hasReturned);
    const node = cluster.nodes.find(isFree) as SimulatedNode;
    const { flags, joinToken } = members[0] as SimulatedNode;
    piloted.stop(node);
    piloted.replaceVolume(node, piloted.history);
    [node.movedUrl, node.joinToken] = [`http://localhost:${15_000 + ++this.machineCount}`, joinToken];
    this.configure(node, [...flags, `--name=machine${this.machineCount}`, `--data-dir=${node.name}.etcd`]);
    members.push(node);
    cluster.startNode(node);
    return node;
  }

  /** The addresses in the earlier flags may be gone. */
  private configure(node: SimulatedNode, flags: readonly string[]): void {
    const urls = this.piloted.members.filter((other) => other !== node).map(({ url }) => url);
    node.flags = [...flags.filter((flag) => !/^--(join=|initial-cluster=)/.test(flag)), `--join=${urls}`];
  }

  private async restart(node: SimulatedNode, pauseMs = 0): Promise<void> {
    const { piloted } = this;
    piloted.stop(node);
    piloted.cluster.startNode(node);
    await piloted.until(() => node.isServing);
    await piloted.cluster.scheduler.delay(pauseMs);
  }

  private async removeAsOperator({ id }: Death): Promise<void> {
    const { members, random, cluster } = this.piloted;
    const request = etcdserverpb.MemberRemoveRequest.create({ id });
    await this.rpc.call(cluster.leader() ?? pick(random, members), services.Cluster.methods.MemberRemove, request, {
      timeoutMs: 2_000,
    });
    await cluster.scheduler.delay(electionMs);
    this.piloted.check('removed by the operator', true, '');
  }

  /** Waits until the earlier faults have ended. Otherwise a voter would be silent before its death. */
  private async calmDown(): Promise<void> {
    const { members, cluster } = this.piloted;
    for (const { disk } of members) disk.plannedFaults.length = 0;
    await cluster.scheduler.delay(disturbanceMsMax);
    await this.piloted.until(() => members.every(({ isServing }) => isServing));
    await cluster.scheduler.delay(noticeMs);
  }
}

const isOn =
  ({ url }: SimulatedNode) =>
  ({ peerUrls }: { readonly peerUrls: readonly string[] }): boolean =>
    peerUrls.includes(url);
