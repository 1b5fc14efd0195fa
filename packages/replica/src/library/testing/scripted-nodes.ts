import assert from 'node:assert/strict';
import { type DiskFile, SeededRandom, silentLogger, type Timer } from '@quorate/base';
import { Network, Scheduler, SimulatedClock, SimulatedDisk, Trace } from '@quorate/simulated-io';
import { runSteps } from '@quorate/simulated-io/node';
import { StoredList } from '../../node/testing/stored-list.ts';
import { SimulatedSockets } from '../../simulation/simulated-sockets.ts';
import type { Replica, ReplicaOptions } from '../api.ts';
import { recoverDirectory } from '../recover-directory.ts';
import type { ReplicaError } from '../replica-error.ts';
import { ReplicaNode } from '../replica-node.ts';
import { settingsOf } from '../settings.ts';
import { peersOf, problemLogger, urlOf } from './make-context.ts';

export const electionMs = 200;

/** One process of a node. */
interface NodeProcess {
  readonly sockets: SimulatedSockets;
  readonly timers: Set<Timer>;
  readonly files: Set<DiskFile>;
  isMachineReleased: boolean;
  hasCrashed: boolean;
}

interface ScriptedNode extends Replica {
  /** Reads the list linearizably. */
  list(): Promise<unknown[]>;
  readonly machine: StoredList;
  /** The calls of `onFatal`. */
  readonly failures: readonly ReplicaError[];
  readonly process: NodeProcess;
}

type Options = Partial<ReplicaOptions> & { readonly machine?: StoredList };

/** Nodes on simulated time, disks and network. Only the test starts and ends them. */
class ScriptedNodes {
  readonly scheduler = new Scheduler(runSteps);
  /** The warnings and errors of all nodes. */
  readonly problems: string[] = [];
  private readonly random = new SeededRandom(1);
  private readonly network: Network;
  private readonly size: number;
  private readonly listening = new Map<string, SimulatedSockets>();
  private readonly disks = new Map<number, SimulatedDisk>();
  private readonly processes = new Map<number, NodeProcess>();
  private readonly nodes = new Map<NodeProcess, ScriptedNode>();

  constructor(size: number) {
    const { scheduler, random } = this;
    const trace = new Trace({ update() {}, finish: () => '' }, () => scheduler.nowMs, undefined);
    const quality = { latencyMs: 0.5, jitterMs: 0.01, loss: 0, duplication: 0, reorders: false };
    this.network = new Network({ scheduler, trace, random }, quality);
    this.size = size;
  }

  diskOf(id: number): SimulatedDisk {
    const known = this.disks.get(id);
    if (known !== undefined) return known;
    const { random, scheduler } = this;
    const simulated = new SimulatedDisk(
      {
        random,
        nowMs: () => scheduler.nowMs,
        isUp: () => this.processes.has(id),
        after: (delayMs, callback) => void this.processes.get(id)?.sockets.after(delayMs, callback),
        onCrash() {},
        onFault() {},
      },
      { syncMs: 1, otherMs: 0.05, isSteady: true },
    );
    const open = simulated.disk.open.bind(simulated.disk);
    simulated.disk.open = async (...args) => {
      const [files, file] = [this.processes.get(id)?.files, await open(...args)];
      const close = file.close.bind(file);
      files?.add(file);
      file.close = () => {
        files?.delete(file);
        return close();
      };
      return file;
    };
    this.disks.set(id, simulated);
    return simulated;
  }

  processOf(id: number): NodeProcess {
    return this.processes.get(id) as NodeProcess;
  }

  /** Replaces the disk of a node that does not run by an empty disk. */
  wipe(id: number): void {
    this.disks.delete(id);
  }

  async start(id: number, options: Options = {}): Promise<ScriptedNode> {
    const { deps, settings, process, failures } = this.launch(id, options);
    const machine = settings.machine as StoredList;
    const replica = await ReplicaNode.open(deps, settings, options).catch((error: unknown) => {
      assert.deepEqual([process.files.size, process.sockets.isOpen, failures], [0, false, []], 'after a failed start');
      throw error;
    });
    const list = () => replica.read(() => [...machine.items]);
    const node = Object.assign(replica, { machine, failures, process, list });
    this.nodes.set(process, node);
    return node;
  }

  /** Starts the nodes 1, 2 and 3, and lets node 1 lead. */
  async startThree(optionsOf: (id: number) => Options = () => ({})) {
    const start = (id: number) => this.start(id, optionsOf(id));
    const nodes = await Promise.all([start(1), start(2), start(3)]);
    await nodes[0].transferLeadership(1);
    await this.delay(electionMs);
    return nodes;
  }

  async recover(id: number, from: string, options: Options) {
    const { deps, settings, process } = this.launch(id, options);
    try {
      return await recoverDirectory(deps, settings, from);
    } finally {
      assert.equal(process.files.size, 0, 'a recovery closes its files');
      await process.sockets.close();
      this.processes.delete(id);
    }
  }

  /** Ends a process by a power loss. */
  crash(id: number): void {
    const process = this.processOf(id);
    this.processes.delete(id);
    this.nodes.delete(process);
    process.hasCrashed = true;
    void process.sockets.close();
    this.diskOf(id).disk.stop();
    this.diskOf(id).disk.crash(this.random, 'synced');
  }

  /** Drops all traffic from and to these nodes. Without ids, the network works again. */
  isolate(...ids: number[]): void {
    const urls = ids.map(urlOf);
    this.network.isSeparated = (from, to) => urls.includes(from) || urls.includes(to);
  }

  delay(delayMs: number): Promise<void> {
    return this.scheduler.delay(delayMs);
  }

  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await this.delay(5);
  }

  /** Stops the nodes that still run, and checks that no stopped node has left anything behind. */
  async finish(): Promise<void> {
    const running = [...this.nodes].filter(([process]) => [...this.processes.values()].includes(process));
    await Promise.all(running.map(([, node]) => node.stop({ timeoutMs: 1 })));
    await this.delay(2 * electionMs);
    for (const [{ timers, files, sockets, isMachineReleased }, node] of this.nodes) {
      assert.deepEqual(
        { timers: timers.size, files: files.size, isOpen: sockets.isOpen, isMachineReleased },
        { timers: 0, files: 0, isOpen: false, isMachineReleased: true },
        `after the stop of node ${node.status().id}`,
      );
    }
  }

  private launch(id: number, options: Options) {
    const { scheduler, random } = this;
    const timers = new Set<Timer>();
    const at = (atMs: number, callback: () => void): Timer => {
      const timer = scheduler.at(atMs, () => {
        timers.delete(timer);
        if (!process.hasCrashed) callback();
      });
      timers.add(timer);
      return { cancel: () => timers.delete(timer) && timer.cancel() };
    };
    const url = urlOf(id);
    const sockets = new SimulatedSockets(this.network, this.listening, url, (ms, run) => at(scheduler.nowMs + ms, run));
    const process: NodeProcess = { sockets, timers, files: new Set(), isMachineReleased: false, hasCrashed: false };
    this.processes.set(id, process);
    const failures: ReplicaError[] = [];
    const deps = {
      clock: new SimulatedClock({ scheduler, at }, { rate: 1, wallOffsetMs: 0 }),
      disk: this.diskOf(id).disk,
      random,
      sockets,
      logger: problemLogger(this.problems),
      detailLogger: silentLogger,
      sizes: { segmentBytes: 16_384, catchUpBytes: 512 },
      onFatal: (error: ReplicaError) => void failures.push(error),
      releaseMachine: () => {
        process.isMachineReleased = true;
      },
    };
    const peers = peersOf(...Array.from({ length: Math.max(this.size, id) }, (_, i) => i + 1));
    const settings = settingsOf({ id, peers, dataDir: '/data', electionMs, machine: new StoredList(), ...options });
    return { deps, settings, process, failures };
  }
}

/** Returns a test that runs the script in simulated time. The nodes 1 to `size` are the default of `peers`. */
export const withNodes = (size: number, script: (nodes: ScriptedNodes) => Promise<void>) => async () => {
  const nodes = new ScriptedNodes(size);
  let isOver = false;
  const work = script(nodes).then(() => nodes.finish());
  void Promise.allSettled([work]).then(() => {
    isOver = true;
  });
  assert.ok(await nodes.scheduler.run(() => isOver, 150 * electionMs), `the script hangs: ${nodes.problems}`);
  await work;
};
