import assert from 'node:assert/strict';
import type { BackupStore } from '@quorate/backup/parts';
import { type CleanupStack, nextBelow, type Random } from '@quorate/base';
import type { BackupJob } from '@quorate/bench/backup-job';
import { type Client, connect } from '@quorate/client';
import { waitUntil } from '@quorate/harness';
import { type Machine, TIMEOUT_MS } from '../../autopilot/machine.ts';
import { startAll } from '../../autopilot/site.ts';
import { initialCluster } from '../../support/member-group.ts';
import type { BackupSite } from '../backup-site.ts';
import { History, readState } from './history.ts';
import type { Load } from './load.ts';
import type { Store } from './stores.ts';
import { UserHistory } from './users.ts';

interface SoakDeps {
  readonly site: BackupSite;
  readonly machine: Machine;
  readonly store: Store;
  readonly files: BackupStore;
  readonly load: Load;
  readonly random: Random;
  readonly cleanup: CleanupStack;
  /** Receives the failures of the load and of the watch, which run in the background. */
  readonly fail: (error: unknown) => void;
}

/** Adds a cluster of one member. The timeouts are short, because etcd waits for an election also when it is alone. */
export async function addSingle(site: BackupSite): Promise<Machine> {
  const machine = await site.add();
  machine.flags = [initialCluster([machine]), '--heartbeat-interval=10', '--election-timeout=100', '--bcrypt-cost=4'];
  return machine;
}

export const connectTo = ({ endpoint }: Machine): Client =>
  connect(`http://${endpoint}`, { timeoutMs: TIMEOUT_MS, onWarning: () => {} });

/** Keeps a server under load and a backup job running, and notes which revisions the backup must have. */
export class Soak {
  readonly deps: SoakDeps;
  readonly histories: History[] = [];
  readonly below = (bound: number): number => nextBelow(this.deps.random, bound);
  /** A fault excuses the revisions until the job has caught up again. */
  isExcused = true;
  changesUsers = true;
  private latestJob: BackupJob | undefined;
  private readonly jobFlags: readonly string[];

  constructor(deps: SoakDeps, jobFlags: readonly string[]) {
    this.deps = deps;
    this.jobFlags = jobFlags;
  }

  get history(): History {
    return this.histories.at(-1) ?? assert.fail('no cluster runs');
  }

  get job(): BackupJob {
    return this.latestJob ?? assert.fail('no job runs');
  }

  async startJob(snapshotInterval = '4s'): Promise<void> {
    const flags = [`--snapshot-interval=${snapshotInterval}`, '--hash-interval=1s', ...this.jobFlags];
    this.latestJob = await this.deps.site.startJob(this.deps.machine, flags, this.deps.store);
  }

  /** Starts the server on whatever its directory holds, and starts the load. */
  async beginHistory(users = new UserHistory()): Promise<void> {
    const { machine, load, cleanup, fail } = this.deps;
    await startAll([machine]);
    const client = cleanup.add(connectTo(machine));
    this.histories.push(new History(client, await readState(client), users));
    this.isExcused = true;
    Promise.all([this.history.record(), load.run()]).catch(fail);
  }

  /** Stops the load, waits until the job has saved everything, and kills the server. Returns the last revision. */
  async endHistory(): Promise<number> {
    await this.deps.load.stop();
    await this.whenSaved();
    for (const timeline of (await this.deps.files.list('')).folders)
      if (!this.isEarlierTimeline(timeline)) this.history.timelines.add(timeline);
    await this.history.client.close();
    await this.deps.machine.kill();
    return this.history.lastRevision;
  }

  private isEarlierTimeline(timeline: string): boolean {
    return this.histories.slice(0, -1).some(({ timelines }) => timelines.has(timeline));
  }

  /** Waits until the job has saved the current revision. From then on the backup must have that revision. */
  async whenSaved(): Promise<number> {
    const revision = await this.history.verify();
    const { savedRevision } = await this.job.waitFor(
      `saving revision ${revision} in a timeline of the current cluster`,
      (health) => health.healthy && health.savedRevision >= revision && !this.isEarlierTimeline(health.timeline),
    );
    const { required } = this.history;
    const first = this.isExcused ? undefined : required.pop()?.first;
    required.push({ first: first ?? savedRevision, last: savedRevision });
    this.isExcused = false;
    return savedRevision;
  }

  /**
   * Waits until the load has written between `count` and twice as many revisions after the revision `from`. It often
   * changes the users first, so that such changes meet every fault.
   */
  async advance(count = 40, from = this.history.lastRevision): Promise<void> {
    if (this.changesUsers && this.below(3) === 0) await this.history.users.change(this.deps.machine, this.deps.random);
    const revision = from + count + this.below(count);
    return waitUntil(`revision ${revision}`, 300_000, () => this.history.lastRevision >= revision);
  }

  /** Runs without a fault. The compaction stays before the job, so it excuses nothing. */
  async runNormally(): Promise<void> {
    await this.advance();
    const savedRevision = await this.whenSaved();
    await this.history.verify();
    await this.history.compact(savedRevision - 1 - this.below(40));
    await this.advance(20);
  }
}
