import { errors, etcdserverpb, services } from '@quorate/api';
import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { EntryType, MessageType } from '@quorate/raft';
import { between, chance, pick } from '@quorate/simulated-io';
import type { ModelResult } from '../client-model/run-client-model.ts';
import { RpcClient } from '../clients/rpc-client.ts';
import type { SimulationDeps } from '../cluster/simulated-cluster.ts';
import { hasResolved } from '../has-resolved.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { AddressFaults } from './address-faults.ts';
import { DataFaults, marker } from './data-faults.ts';
import { DifferingSettings } from './differing-settings.ts';
import { MachineFaults } from './machine-faults.ts';
import { electionMs, PilotedCluster, quotaBytes } from './piloted-cluster.ts';
import { SecondClusters } from './second-clusters.ts';

const limitMs = 640_000;
const operationCount = 3;
const votersMax = 5;

/**
 * Wipes, damages and adds members of a cluster that gets no command, moves, copies and replaces them, and runs other
 * clusters at its addresses. It checks that the clusters stay apart, and that the right one keeps every write and
 * becomes whole again.
 */
export function runAutopilotModel(seed: number, deps: SimulationDeps): Promise<ModelResult> {
  return new AutopilotModel(seed, deps).run();
}

class AutopilotModel {
  private readonly piloted: PilotedCluster;
  private readonly faults: DataFaults;
  private readonly rpc: RpcClient;
  private readonly others: SecondClusters;
  private readonly settings: DifferingSettings;
  private readonly machines: MachineFaults;
  private operation = 'form';

  constructor(seed: number, deps: SimulationDeps) {
    const onTrace = (line: string) => {
      deps.onTrace?.(line);
      if (line.includes(': autopilot ')) this.observeAction(line);
    };
    this.piloted = new PilotedCluster(seed, { ...deps, onTrace });
    this.piloted.cluster.onSent = ({ type, entries }) => {
      // A moved member proposes its own update.
      if (/^(recover|move|oldMachine|swap)/.test(this.operation)) return;
      // Without an operator only leaders decide, so a forwarded change is that of a former one.
      if (type === MessageType.MsgProp && entries.some((entry) => entry.type !== EntryType.Normal))
        this.piloted.check('former leader', false, 'a former leader has forwarded a change of the members');
    };
    this.faults = new DataFaults(this.piloted);
    this.others = new SecondClusters(this.piloted);
    this.settings = new DifferingSettings(this.piloted);
    this.rpc = new RpcClient('writer', this.piloted.cluster.network);
    this.machines = new MachineFaults(this.piloted, this.rpc);
  }

  async run(): Promise<ModelResult> {
    const { piloted } = this;
    const { cluster } = piloted;
    const { violations } = cluster;
    const isOver = hasResolved(
      this.work().catch((error: Error) => piloted.check('simulator', false, String(error.stack))),
    );
    const hasEnded = await cluster.scheduler.run(() => isOver() || violations.length > 0, limitMs);
    piloted.check('liveness', hasEnded, `not whole after the operation ${this.operation}: ${cluster.describe()}`);
    return { violations, checks: piloted.checks };
  }

  /** An action has its log line just before it is carried out. */
  private observeAction(line: string): void {
    const { piloted } = this;
    const { cluster, random } = piloted;
    const [, name, action] = /(\w+) \w+: autopilot (\w+)/.exec(line) ?? [];
    const node = cluster.nodes.find((each) => each.name === name);
    if (node === undefined) return;
    this.settings.observe(node, line);
    const history = piloted.historyOf(node.disk);
    if (action === 'forms')
      piloted.check('one cluster', history.acknowledged.size === 0, `after the first write: ${line}`);
    if (action === 'moves') {
      const sources = cluster.nodes.filter(({ member }) => member?.isLeader() === true);
      const isOwn = sources.length === 0 || sources.some(({ disk }) => piloted.historyOf(disk) === history);
      piloted.check('set aside', isOwn, `the data of ${history.name} makes way for that of another history: ${line}`);
    }
    if (line.includes('autopilot has shrunk')) piloted.check('shrink', true, '');
    const { member } = node;
    if (member === undefined || !['removes', 'adds', 'promotes'].includes(action ?? '')) return;
    if (line.includes('removes a dead voter')) this.machines.observeRemoval(line);
    else if (action === 'removes') {
      const others = member.cluster.members.filter(({ id, isLearner }) => isLearner && !line.includes(id.toString(16)));
      piloted.check('one at a time', others.length < piloted.learnersMax, `no learner can follow: ${line}`);
    }
    if (piloted.isCalm || !chance(random, 0.15)) return;
    piloted.check('former leader', true, '');
    void member.giveUpLeadership();
  }

  private async work(): Promise<void> {
    const { piloted, faults } = this;
    const { cluster, random } = piloted;
    for (const node of piloted.founders) {
      if (chance(random, 0.2)) piloted.crashAtDisk(node, 60);
      cluster.scheduler.after(between(random, 0, 2_000), () => cluster.startNode(node));
    }
    await piloted.disturb();
    await piloted.settle();
    while (!(await this.put('marker', marker))) await cluster.scheduler.delay(100);
    await piloted.settle();
    const writing = this.write();
    if (piloted.members.length >= 3) await faults.takeImage(pick(random, piloted.members));
    await piloted.settle();
    for (let i = 0; i < operationCount; i++) await this.operate();
    if (chance(random, 0.3)) await this.differ();
    if (chance(random, 0.4)) await this.recover();
    if (chance(random, 0.6)) await this.changeAddresses();
    if (piloted.hasToken && chance(random, 0.5)) await this.replaceMachines();
    piloted.isCalm = true;
    await writing;
    for (const { disk } of piloted.members) disk.plannedFaults.length = 0;
    await piloted.settle();
    for (const node of piloted.members) this.checkKeys(node);
  }

  private async operate(): Promise<void> {
    const { piloted, faults } = this;
    const { members, random, hasToken } = piloted;
    const operations = {
      wipe: () => faults.wipe(),
      'roll back': () => faults.rollBack(),
      'rot a value': () => (piloted.hasShortLogs && members.length === 3 ? faults.dispute() : faults.damage('value')),
      damage: () => faults.damage(pick(random, ['database header', 'whole log', 'no log'] as const)),
      'no majority': () => faults.damageWithoutMajority(),
      ...(chance(random, 0.3) ? { 'failing disk': () => faults.damageAgainAndAgain() } : {}),
      ...(hasToken ? { rot: () => faults.rot(), grow: () => this.grow(), intrude: () => this.intrude() } : {}),
    };
    const isSecond = chance(random, 0.35);
    const entries = Object.entries(isSecond ? this.secondOperations() : operations);
    // Only three members can have a dispute, and a smaller cluster allows few faults.
    const likely =
      members.length < 3 ? 'grow' : members.length === 3 && chance(random, 0.3) ? 'rot a value' : undefined;
    const [name, run] = (chance(random, 0.7) && entries.find(([each]) => each === likely)) || pick(random, entries);
    this.operation = name;
    piloted.cluster.trace.add('operator', name);
    await run();
    piloted.check(name, true, '');
  }

  private async differ(): Promise<void> {
    const { piloted, settings } = this;
    const { members, cluster, random, hasToken } = piloted;
    const joins = hasToken && members.length < votersMax && (members.length === 1 || chance(random, 0.5));
    this.operation = joins ? 'smaller joiner' : 'smaller voter';
    cluster.trace.add('operator', this.operation);
    await (joins ? settings.join(cluster.nodes[members.length] as SimulatedNode) : settings.restartVoter());
    piloted.check(this.operation, true, '');
  }

  /** It comes last, because a restored cluster no longer has the ids of the flags. */
  private async recover(): Promise<void> {
    const { piloted, others } = this;
    const kind = pick(piloted.random, [
      'member',
      'snapshot',
      ...(piloted.members.length < 3 ? [] : ['one' as const]),
    ] as const);
    this.operation = `recover ${kind}`;
    piloted.cluster.trace.add('operator', this.operation);
    await (kind === 'one' ? others.recoverOne() : others.recoverAll(kind));
    piloted.check(this.operation, true, '');
  }

  /** It follows all other operations, which find the members at the addresses in their flags. */
  private async changeAddresses(): Promise<void> {
    const { piloted } = this;
    const addresses = new AddressFaults(piloted);
    for (let i = 0; i < 2; i++) {
      const { length } = piloted.members;
      const kinds = ['copy', 'oldMachine', 'move', 'swap'] as const;
      const kind = pick(piloted.random, kinds.slice(length === 1 ? 2 : 0, length < 3 ? 3 : 4));
      this.operation = kind;
      piloted.cluster.trace.add('operator', kind);
      await addresses[kind]();
      piloted.check(kind, true, '');
    }
  }

  /** It comes last, because the new machines have names and addresses that the other operations do not know. */
  private async replaceMachines(): Promise<void> {
    const { piloted, machines } = this;
    this.operation = 'prepare the replacements';
    await machines.prepare();
    for (let i = 0; i < 2; i++) {
      const [name, run] = pick(piloted.random, Object.entries(machines.operations()));
      this.operation = name;
      piloted.cluster.trace.add('operator', name);
      await run();
      piloted.check(name, true, '');
    }
  }

  private secondOperations(): Record<string, () => Promise<void>> {
    const { others, faults } = this;
    const renewing = (operation: () => Promise<void>) => () => {
      faults.renewInstance();
      return operation();
    };
    return {
      'missing volumes': renewing(() => others.missVolumes()),
      'rolling restore': renewing(() => others.restore()),
      upgrade: renewing(() => others.upgrade()),
      'reused address': () => others.reuseAddress(),
      ...(this.piloted.hasShortLogs ? {} : { 'lost id': renewing(() => others.loseInstance()) }),
      ...(this.piloted.hasToken ? { force: renewing(() => others.force()) } : {}),
    };
  }

  private async grow(): Promise<void> {
    const { piloted } = this;
    const { members, cluster, random } = piloted;
    const added = cluster.nodes.slice(members.length, Math.min(votersMax, members.length + pick(random, [1, 2, 2])));
    const voters = [...members];
    members.push(...added);
    for (const node of added) {
      if (chance(random, 0.3)) piloted.crashAtDisk(node, 80);
      cluster.startNode(node);
    }
    if (voters.length >= 3 && chance(random, 0.4)) await this.faults.wipe(voters);
    else await piloted.disturb();
    await piloted.settle();
  }

  /**
   * Starts a process with another join token or cluster token, or one with the flags of a running member. The members
   * stay as they are.
   */
  private async intrude(): Promise<void> {
    const { piloted } = this;
    const { members, cluster, random } = piloted;
    const node = cluster.nodes.at(-1) as SimulatedNode;
    const { name, url } = pick(random, members);
    const ids = () => String(members.map(({ member }) => member?.memberId));
    const before = ids();
    if (chance(random, 0.3)) piloted.configure(node, 'another secret');
    else if (chance(random, 0.5)) piloted.configure(node, 'secret', ['--initial-cluster-token=staging']);
    else {
      const twin = [`--name=${name}`, `--initial-advertise-peer-urls=${url}`, '--initial-cluster-state=existing'];
      piloted.configure(node, 'secret', twin);
    }
    cluster.startNode(node);
    await cluster.scheduler.delay(4 * electionMs);
    piloted.check('intruder', node.member === undefined, `${node.flags} has become a member`);
    cluster.stopNode(node);
    node.wipe();
    await piloted.settle();
    piloted.check('intruder', ids() === before, 'the members have changed');
  }

  /** Writes new keys, and overwrites one so often that its history exceeds the quota. */
  private async write(): Promise<void> {
    const { piloted } = this;
    const filler = 'x'.repeat(pick(piloted.random, [10, quotaBytes / 24]));
    for (let count = 0; !piloted.isCalm; count++) {
      await this.put(`key ${count}`, `value ${count}`);
      await this.put('overwritten', filler);
      await piloted.cluster.scheduler.delay(between(piloted.random, 0, 400));
    }
  }

  private async put(key: string, value: string): Promise<boolean> {
    const { piloted } = this;
    const node = pick(piloted.random, piloted.members);
    if (!node.isServing) return false;
    const request = etcdserverpb.PutRequest.create({ key: latin1ToBytes(key), value: latin1ToBytes(value) });
    const { acknowledged } = piloted.historyOf(node.disk);
    const outcome = await this.rpc.call(node, services.KV.methods.Put, request, { timeoutMs: 500 });
    if (outcome.kind === 'ok') acknowledged.set(key, value);
    const isFull = outcome.kind !== 'ok' && outcome.text === errors.ErrGRPCNoSpace.message;
    piloted.check('space', !isFull, `${node.name} has no space`);
    return outcome.kind === 'ok';
  }

  private checkKeys({ name, member }: SimulatedNode): void {
    for (const [key, value] of this.piloted.history.acknowledged) {
      const record = latin1FromBytes(member?.store.get(latin1ToBytes(key)) ?? new Uint8Array(0));
      this.piloted.check('writes', record.endsWith(value), `${name} has lost the write of ${key}`);
    }
  }
}
