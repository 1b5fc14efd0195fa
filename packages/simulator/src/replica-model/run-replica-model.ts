import { nextBelow } from '@quorate/base';
import type { Machine, Replica, ReplicaError } from '@quorate/replica';
import { type SimulatedHost, SimulatedReplicas } from '@quorate/replica/simulation';
import { between, chance, pick, sourceOf } from '@quorate/simulation';
import type { ModelResult } from '../client-model/run-client-model.ts';
import type { SimulationDeps } from '../cluster/simulated-cluster.ts';
import type { Violation } from '../history/history.ts';

const faultsMs = 8_000;
const limitMs = faultsMs + 60_000;
/** A state, five files of metadata, and some that a stop has interrupted. */
const snapshotFilesMax = 12;

/** Checks the promises of the replica library with a machine that lists its commands, while an operator changes the cluster. */
export function runReplicaModel(seed: number, deps: SimulationDeps): Promise<ModelResult> {
  return new ReplicaModel(seed, deps).run();
}

class ReplicaModel {
  private readonly cluster: SimulatedReplicas;
  private readonly violations: Violation[] = [];
  private readonly checks: Record<string, number> = {};
  /** The commands as the first node has applied them. Each is a new number. */
  private readonly log: number[] = [];
  /** The list of the current machine of each node. */
  private readonly lists = new Map<string, number[]>();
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
    this.cluster = new SimulatedReplicas(
      { runSteps, onTrace, onFailure, machineOf: (id) => this.machineOf(id) },
      seed,
      size,
    );
  }

  async run(): Promise<ModelResult> {
    let isOver = false;
    void this.work()
      .catch((error: Error) => this.check('simulator', false, String(error.stack)))
      .then(() => {
        isOver = true;
      });
    const hasEnded = await this.cluster.scheduler.run(() => isOver || this.violations.length > 0, limitMs);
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
  }

  private async repeat(step: () => Promise<unknown>): Promise<void> {
    while (!this.isHealed) {
      await step();
      await this.cluster.scheduler.delay(between(this.cluster.random, 0, 80));
    }
  }

  private machineOf(id: string): Machine {
    const { log } = this;
    const list: number[] = [];
    this.lists.set(id, list);
    return {
      apply: (command: number, position) => {
        if (position > log.length) {
          this.check('once', !log.includes(command), `${command} is applied twice`);
          log.push(command);
        }
        this.check(
          'agreement',
          list.push(command) === position && log[position - 1] === command,
          `${id} differs at ${position}`,
        );
        return { position };
      },
      snapshot: () => [list.slice(0, 10), list.slice(10)].values(),
      restore: async (records) => {
        list.length = 0;
        for await (const part of records as AsyncIterable<number[]>) list.push(...part);
        this.check(
          'restore',
          list.every((command, i) => command === log[i]),
          `${id} has restored other commands`,
        );
      },
    };
  }

  private async propose(replica: Replica, command: number, options: object): Promise<void> {
    const { position } = (await replica.propose(command, options)) as { position: number };
    this.check('result', this.log[position - 1] === command, `${command} has the result of position ${position}`);
    this.seen = Math.max(this.seen, position);
  }

  private proposeNamed(sequence: number): Promise<void> {
    const command = ++this.lastCommand;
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
      const length = await replica.read(() => this.lists.get(replica.status().id)?.length ?? 0, { timeoutMs: 300 });
      this.check('read', length >= seen, `a read has ${length} commands after a call has seen ${seen}`);
      this.seen = Math.max(this.seen, length);
    });
  }

  private async operate(): Promise<void> {
    const { cluster } = this;
    const { random, hosts } = cluster;
    await cluster.scheduler.delay(between(random, 0, 1_000));
    const host = pick(random, hosts);
    const kind = hosts.length === 1 ? 'add' : pick(random, ['add', 'remove', 'wipe', 'transfer', 'stop'] as const);
    const options = { timeoutMs: 1_000 };
    this.operation = `${kind} ${host.id}`;
    cluster.trace.add('operator', this.operation);
    if (kind === 'add') {
      // A founder that starts for the first time must have the founders as its peers.
      await this.settle();
      const { id, url } = cluster.addHost(true);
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
