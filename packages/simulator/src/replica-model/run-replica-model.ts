import { nextBelow, type Random } from '@quorate/base';
import type { Replica, ReplicaError } from '@quorate/replica';
import { type SimulatedHost, SimulatedReplicas } from '@quorate/replica/simulation';
import { between, chance, pick, sourceOf } from '@quorate/simulated-io';
import type { ModelResult } from '../client-model/run-client-model.ts';
import type { SimulationDeps } from '../cluster/simulated-cluster.ts';
import { hasResolved } from '../has-resolved.ts';
import type { Violation } from '../history/history.ts';
import { ListMachines } from './list-machines.ts';

const faultsMs = 8_000;
const recoveryFaultsMs = 2_000;
const limitMs = faultsMs + 90_000;
/** A state, five files of metadata, and some that a stop has interrupted. */
const snapshotFilesMax = 12;

/**
 * Checks the promises of the replica library with a machine that lists its commands, while an operator changes the
 * cluster.
 */
export function runReplicaModel(seed: number, deps: SimulationDeps): Promise<ModelResult> {
  return new ReplicaModel(seed, deps).run();
}

class ReplicaModel {
  private readonly cluster: SimulatedReplicas;
  private readonly violations: Violation[] = [];
  private readonly checks: Record<string, number> = {};
  private readonly machines: ListMachines;
  private readonly log: number[];
  /** It draws the priorities. It is undefined if the nodes do not choose their leader. */
  private readonly priorities: Random | undefined;
  private backup: { readonly content: Uint8Array; readonly position: number } | undefined;
  /** The last commands of the client that has a name. */
  private readonly named: { readonly command: number; readonly sequence: number }[] = [];
  private readonly refused: number[] = [];
  /** The commands without a client id, in the order in which each process got them. */
  private readonly proposed = new Map<Replica, number[]>();
  private lastCommand = 0;
  /** The highest position that a finished call has seen. */
  private seen = 0;
  private leaving: SimulatedHost | undefined;
  private operation = 'none';
  private isHealed = false;

  constructor(seed: number, { runSteps, onTrace }: SimulationDeps) {
    const onFailure = (host: SimulatedHost, error: unknown) => {
      const { code, stack, cause } = error as ReplicaError;
      this.check(
        'fatal',
        code === 'replica/removed' && host === this.leaving,
        `${host.id}: ${(cause as Error)?.stack ?? stack}`,
      );
    };
    const size = pick(sourceOf(seed, 'size'), [1, 2, 3, 3, 3, 4]);
    this.machines = new ListMachines(sourceOf(seed, 'machines'), size === 1, (...args) => this.check(...args));
    this.log = this.machines.log;
    this.cluster = new SimulatedReplicas(
      { runSteps, onTrace, onFailure, machineOf: (id, clock) => this.machines.start(id, clock) },
      seed,
      size,
    );
    const priorities = sourceOf(seed, 'priorities');
    this.priorities = chance(priorities, 0.5) ? priorities : undefined;
    for (const host of this.cluster.hosts) this.withChoice(host);
  }

  private withChoice(host: SimulatedHost): SimulatedHost {
    if (this.priorities !== undefined)
      host.choice = { chooseLeader: true, leaderPriority: nextBelow(this.priorities, 3) };
    return host;
  }

  async run(): Promise<ModelResult> {
    const isOver = hasResolved(
      this.work().catch((error: Error) => this.check('simulator', false, String(error.stack))),
    );
    const hasEnded = await this.cluster.scheduler.run(() => isOver() || this.violations.length > 0, limitMs);
    const statuses = JSON.stringify(this.cluster.hosts.map(({ replica }) => replica?.status()));
    this.check('liveness', hasEnded, `no end after the operation ${this.operation}: ${statuses}`);
    return { violations: this.violations, checks: this.checks };
  }

  private async work(): Promise<void> {
    const { cluster, log } = this;
    cluster.startFaults();
    cluster.scheduler.after(faultsMs, () => {
      this.isHealed = true;
      cluster.heal();
    });
    let sequence = 0;
    const named = () => this.proposeNamed(++sequence);
    const burst = () => this.proposeBurst();
    await Promise.all([named, burst, burst, () => this.read(), () => this.operate()].map((step) => this.repeat(step)));
    await this.settle();
    for (const command of this.refused)
      this.check('refused', !log.includes(command), `${command} was refused and applied`);
    for (const commands of this.proposed.values()) {
      const applied = log.filter((command) => commands.includes(command));
      this.check(
        'order',
        applied.every((command, i) => command > (applied[i - 1] ?? 0)),
        `one node's commands: ${applied}`,
      );
    }
    for (const { id, disk } of cluster.hosts) {
      const files = (await disk?.disk.list('/data/replica/snap')) ?? [];
      this.check('files', files.length <= snapshotFilesMax, `${id} has ${files}`);
    }
    if (this.machines.hasOneVersion(cluster.hosts)) {
      const version = this.machines.versionOf(cluster.hosts[0]?.id ?? '');
      while (cluster.hosts.some(({ replica }) => replica?.status().version !== version))
        await cluster.scheduler.delay(100);
    }
    if (chance(cluster.random, 0.5)) await this.recover();
  }

  /** Replaces the cluster by one that continues its backup, or the directory of one of its nodes. */
  private async recover(): Promise<void> {
    const { cluster, machines, backup, log } = this;
    const { random } = cluster;
    const survivor = pick(random, cluster.hosts);
    const isFromBackup = backup !== undefined && chance(random, 0.7);
    this.operation = isFromBackup ? 'restore of a backup' : 'recovery of a node';
    const position = isFromBackup ? backup.position : (survivor.replica?.status().position ?? 0);
    // A machine without a stored position applies commands before its node has synced them. `stop` syncs them.
    if (!isFromBackup && !machines.hasPositions) await survivor.replica?.stop();
    for (const host of cluster.hosts) cluster.removeHost(host);
    if (isFromBackup) machines.forgetAfter(position);
    this.seen = position;
    const repeated = this.named.findLast(({ command }) => log.slice(0, position).includes(command));
    const isLast = isFromBackup || repeated === this.named.at(-1);
    const before = log.slice(0, position);
    if (isFromBackup) {
      for (let count = pick(random, [1, 3]); count > 0; count--) {
        this.withChoice(cluster.addHost(false)).recovery = { from: '/state.backup', content: backup.content };
      }
    } else {
      machines.isRecovering = true;
      cluster.hosts.push(
        Object.assign(survivor, { dataDir: '/recovered', recovery: { from: survivor.dataDir }, join: false }),
      );
    }
    cluster.startFaults();
    cluster.scheduler.after(recoveryFaultsMs, () => cluster.heal());
    await this.read();
    if (repeated !== undefined && isLast) await this.proposeNamed(repeated.sequence, repeated.command);
    await this.settle();
    this.check(
      this.operation,
      before.every((command, i) => log[i] === command),
      'the recovered cluster has other commands',
    );
  }

  private async repeat(step: () => Promise<unknown>): Promise<void> {
    while (!this.isHealed) {
      await step();
      await this.cluster.scheduler.delay(between(this.cluster.random, 0, 80));
    }
  }

  private async propose(replica: Replica, command: number, options: object): Promise<void> {
    const result = await replica.propose(command, options).catch((error: ReplicaError) => {
      // A machine that stores its state does not apply the command again at a start, so its result is gone.
      if (error.code !== 'replica/invalid-result' || !this.machines.hasPositions) throw error;
      this.check('result', this.log.includes(command), `${command} has lost its result, but is not applied`);
    });
    if (result === undefined) return;
    const { position } = result as { position: number };
    this.check('result', this.log[position - 1] === command, `${command} has the result of position ${position}`);
    this.seen = Math.max(this.seen, position);
  }

  private proposeNamed(sequence: number, command = ++this.lastCommand): Promise<void> {
    this.named.push({ command, sequence });
    return this.retry((replica) => this.propose(replica, command, { clientId: 'named', sequence, timeoutMs: 300 }));
  }

  private async proposeBurst(): Promise<void> {
    const { cluster } = this;
    const { random } = cluster;
    const host = pick(random, cluster.hosts);
    for (let count = 1 + nextBelow(random, 3); count > 0; count--) {
      const command = ++this.lastCommand;
      const call = cluster.call(host, (replica) => {
        this.proposed.set(replica, [...(this.proposed.get(replica) ?? []), command]);
        return this.propose(replica, command, { timeoutMs: pick(random, [3, 300, 5_000]) });
      });
      call.catch((error: ReplicaError) => {
        this.checkError(error);
        if (error.mayBeApplied === false) this.refused.push(command);
      });
      if (chance(random, 0.6)) await cluster.scheduler.delay(between(random, 0, 40));
    }
  }

  private read(): Promise<void> {
    return this.retry(async (replica) => {
      const { seen } = this;
      const length = await replica.read(() => this.machines.positionOf(replica.status().id), { timeoutMs: 300 });
      this.check('read', length >= seen, `a read has ${length} commands after a call has seen ${seen}`);
      this.seen = Math.max(this.seen, length);
    });
  }

  private async operate(): Promise<void> {
    const { cluster } = this;
    const { random, hosts } = cluster;
    await cluster.scheduler.delay(between(random, 0, 1_000));
    const host = pick(random, hosts);
    const kinds = ['add', 'remove', 'wipe', 'transfer', 'stop', 'upgrade', 'backup'] as const;
    const kind =
      hosts.length === 1 && chance(random, 0.7) ? 'add' : pick(random, hosts.length === 1 ? kinds.slice(-2) : kinds);
    const options = { timeoutMs: 1_000 };
    this.operation = `${kind} ${host.id}`;
    cluster.trace.add('operator', this.operation);
    if (kind === 'add') {
      // A founder that starts for the first time must have the founders as its peers.
      await this.settle();
      const { id, url } = this.withChoice(cluster.addHost(true));
      await this.retry((replica) => replica.addMember(id, url, options));
    } else if (kind === 'remove') {
      await this.settle();
      this.leaving = host;
      await this.retry((replica) => replica.removeMember(host.id, options));
      await this.retry(async (replica) => {
        if (replica === host.replica) throw new Error('the node is down');
        await this.propose(replica, ++this.lastCommand, options);
      });
      cluster.removeHost(host);
    } else if (kind === 'transfer') await this.retry((replica) => replica.transferLeadership(host.id, options));
    else if (kind === 'upgrade') await this.upgrade();
    else if (kind === 'backup') await this.saveBackup(host);
    else if (kind === 'stop') {
      await this.retry((replica) => replica.stop(), host);
      cluster.crash(host);
    } else {
      // A loss can be detected once all nodes know each other (docs/decisions/0023).
      await this.settle();
      await this.settle();
      cluster.crash(host);
      Object.assign(host, { disk: undefined, join: true });
      await this.settle();
    }
    this.check(kind, true, '');
  }

  /** Restarts the nodes one by one with the next version. The faults may end before the last one. */
  private async upgrade(): Promise<void> {
    const { cluster, machines } = this;
    await this.settle();
    machines.release();
    for (const host of cluster.hosts) {
      if (this.isHealed) return;
      machines.upgrade(host.id);
      cluster.crash(host);
      await cluster.scheduler.delay(between(cluster.random, 0, 600));
    }
  }

  private async saveBackup(host: SimulatedHost): Promise<void> {
    const { seen } = this;
    await this.retry(async (replica) => {
      const { position } = await replica.backup('/state.backup', { timeoutMs: 1_000 });
      this.check('read', position >= seen, `a backup has ${position} commands after a call has seen ${seen}`);
      const content = await host.disk?.disk.readFile('/state.backup').catch(() => undefined);
      if (content !== undefined) this.backup = { content, position };
    }, host);
  }

  /** Resolves when each node has completed a command. */
  private async settle(): Promise<void> {
    const propose = (replica: Replica) => this.propose(replica, ++this.lastCommand, { timeoutMs: 1_000 });
    await Promise.all(this.cluster.hosts.map((host) => this.retry(propose, host)));
  }

  /** Repeats a call until it succeeds, by default on random nodes. */
  private async retry(call: (replica: Replica) => Promise<void>, host?: SimulatedHost): Promise<void> {
    const { cluster } = this;
    for (;;) {
      try {
        return await cluster.call(host ?? pick(cluster.random, cluster.hosts), call);
      } catch (error) {
        this.checkError(error as ReplicaError);
        await cluster.scheduler.delay(20);
      }
    }
  }

  /** A crash in the middle of a disk operation shows as an error of the storage. */
  private checkError({ code, message }: ReplicaError): void {
    this.check(
      'error',
      /timeout|stopped|removed|storage|the node is down/.test(code ?? message),
      `${code}: ${message}`,
    );
  }

  private check(checker: string, holds: boolean, text: string): void {
    this.checks[checker] = (this.checks[checker] ?? 0) + 1;
    if (!holds) this.violations.push({ checker, text });
  }
}
