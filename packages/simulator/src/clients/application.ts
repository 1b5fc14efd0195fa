import { latin1FromBytes, nextBelow, utf8ToBytes } from '@quorate/base';
import { bytes, Client, EtcdError, type Lock, type Mirror, op } from '@quorate/client';
import { chance, exponential, SimulatedClock } from '@quorate/simulated-io';
import type { GuardedWrite, MirrorView } from '../history/history.ts';
import { keyPrefix, keyPrefixEnd } from '../key-space.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import type { ClientDeps } from './client-deps.ts';
import { ClientProcess } from './client-process.ts';
import { SimulatedChannel } from './simulated-channel.ts';

export interface ApplicationDeps extends Omit<ClientDeps<GuardedWrite>, 'rpc'> {
  readonly name: string;
  readonly login: { readonly name: string; readonly password: string } | undefined;
  readonly recordView: (view: MirrorView) => void;
  /** The locks that applications have now, as far as they know. */
  readonly holders: Set<Lock>;
  readonly report: (text: string) => void;
}

const ttlSeconds = 2;
const pauseMs = 200;
const retryMs = 300;
const waitMs = 5_000;
/** The probability that the process is suspended while it has a lock, and the mean time. */
const suspensionRate = 0.15;
const suspensionMs = 2_000;
const endMs = 30_000;

/** A program that uses the project's client library: it keeps a copy of all keys, and writes what a lock protects. */
export class Application {
  private readonly deps: ApplicationDeps;
  private readonly number: number;
  private readonly clientProcess: ClientProcess;
  private readonly client: Client;
  private writes = 0;

  constructor(deps: ApplicationDeps, number: number) {
    this.deps = deps;
    this.number = number;
    const { network, nodes, random, name, login } = deps;
    const clientProcess = new ClientProcess(network.scheduler);
    this.clientProcess = clientProcess;
    this.client = new Client(
      {
        clock: new SimulatedClock(clientProcess, { rate: 1, wallOffsetMs: 0 }),
        random,
        openChannel: (endpoint, observer) =>
          new SimulatedChannel(
            { network, clientProcess },
            name,
            nodes.find((node) => node.name === endpoint) as SimulatedNode,
            observer,
          ),
      },
      nodes.map((node) => node.name),
      { timeoutMs: waitMs, credentials: login && { user: login.name, password: login.password } },
    );
  }

  async run(isOver: () => boolean): Promise<void> {
    const { random } = this.deps;
    let mirror: Mirror<Uint8Array> | undefined;
    while (!isOver()) {
      await this.clientProcess.delay(exponential(random, pauseMs));
      mirror ??= await this.tolerate(() => this.follow());
      await this.tolerate(() => this.useLock());
    }
    if (mirror !== undefined) await this.checkEnd(mirror);
    await this.client.close();
  }

  /** Errors of the library are expected during faults. */
  private async tolerate<Result>(task: () => Promise<Result>): Promise<Result | undefined> {
    const { network, name, random, report } = this.deps;
    try {
      return await task();
    } catch (error) {
      if (!(error instanceof EtcdError)) report(`${name}: ${String((error as Error).stack ?? error)}`);
      network.trace.add(name, String(error));
      await this.clientProcess.delay(exponential(random, retryMs));
      return undefined;
    }
  }

  private async follow(): Promise<Mirror<Uint8Array>> {
    const mirror = await this.client.withValues(bytes).mirror({ from: keyPrefix, to: keyPrefixEnd });
    const record = () => {
      const keys = new Map<string, number>();
      for (const { key, modRevision } of mirror) keys.set(latin1FromBytes(utf8ToBytes(key)), modRevision);
      this.deps.recordView({ client: 1_000 + this.number, revision: mirror.revision, keys });
    };
    record();
    mirror.subscribe(record);
    return mirror;
  }

  /** When the cluster is healthy again, the copy must reach its current revision. */
  private async checkEnd(mirror: Mirror<Uint8Array>): Promise<void> {
    const { name, report } = this.deps;
    // Members with an initial corruption check wait for each other for several seconds after they have all crashed.
    const range = this.client.range({ from: keyPrefix, to: keyPrefixEnd }, { keysOnly: true, timeoutMs: endMs });
    try {
      await range.toArray();
      await mirror.waitFor(range.revision, { timeoutMs: endMs });
    } catch (error) {
      report(`${name}: the mirror is at ${mirror.revision} and has not reached ${range.revision}: ${error}`);
    }
  }

  private async useLock(): Promise<void> {
    const { random, network, holders, name } = this.deps;
    const lock = await this.client.lock('y/lock', { ttlSeconds, waitMs });
    network.trace.add(name, `has the lock with token ${lock.token}`);
    holders.add(lock);
    try {
      for (let left = 1 + nextBelow(random, 4); left > 0; left--) {
        this.checkHolders();
        if (chance(random, suspensionRate)) this.clientProcess.suspend(exponential(random, suspensionMs));
        await this.writeGuarded(lock);
        await this.clientProcess.delay(exponential(random, 2 * pauseMs));
      }
    } finally {
      holders.delete(lock);
      if (chance(random, 0.8)) await lock.release();
    }
  }

  /**
   * The client assumes that the clocks run equally fast. A member with a fast clock ends a lease earlier, by up to its
   * lead.
   */
  private checkHolders(): void {
    const { holders, nodes, network, report } = this.deps;
    const [oldest, ...others] = [...holders].filter(({ isHeld }) => isHeld).sort((a, b) => a.token - b.token);
    if (oldest === undefined || others.length === 0) return;
    const leadMs = ttlSeconds * 1_000 * Math.max(0, ...nodes.map(({ skew }) => skew.rate - 1));
    network.scheduler.after(leadMs, () => {
      if (oldest.isHeld) report(`several applications have the lock: ${[oldest, ...others].map(({ token }) => token)}`);
    });
  }

  private async writeGuarded(lock: Lock): Promise<void> {
    const put = op.put('y/owner', `${this.number} ${this.writes++}`);
    const { succeeded, revision } = await this.client.transaction().if(lock.condition).do(put).commit();
    if (succeeded) this.deps.record({ what: 'application', client: this.number, token: lock.token, revision });
  }
}
