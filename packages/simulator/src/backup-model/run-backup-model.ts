import { nextBelow } from '@quorate/base';
import { between, chance, exponential, pick } from '@quorate/simulated-io';
import type { ModelResult } from '../client-model/run-client-model.ts';
import type { SimulationDeps } from '../cluster/simulated-cluster.ts';
import { hasResolved } from '../has-resolved.ts';
import { BackupCheckers } from './backup-checkers.ts';
import { BackupWorld, type Machine, retentionMs, snapshotIntervalMs } from './backup-world.ts';
import type { ModelCluster } from './model-cluster.ts';
import { TargetView } from './target-view.ts';

const operationCount = 7;
const checkMs = 20_000;
const limitMs = 100 * retentionMs;
const [hourMs, dayMs] = [3_600_000, 86_400_000];
const clockErrorsMs = [0, 0, 0, 5_000, -30_000, -hourMs, hourMs, dayMs, -dayMs, 365 * dayMs, -365 * dayMs];

/**
 * Runs the backup job, its retention and restores on simulated time, against models of clusters. Clocks jump, jobs stop
 * for longer than the retention, clusters are wiped, restored and share the target, and files vanish.
 */
export function runBackupModel(seed: number, deps: SimulationDeps): Promise<ModelResult> {
  return new BackupModel(seed, deps).run();
}

class BackupModel {
  private readonly world: BackupWorld;
  private readonly checkers: BackupCheckers;
  /** The clusters that each endpoint has had. */
  private readonly volumes = new Map<Machine['endpoint'], ModelCluster[]>();
  private isIdle = false;
  private usersVersion = 0;

  constructor(seed: number, deps: SimulationDeps) {
    this.world = new BackupWorld(seed, deps);
    this.checkers = new BackupCheckers(this.world);
  }

  async run(): Promise<ModelResult> {
    const { world } = this;
    const { scheduler, violations, checks } = world;
    const fail = (error: Error) => world.check('simulator', false, () => String(error.stack));
    void this.write().catch(fail);
    const isOver = hasResolved(this.work().catch(fail));
    const hasEnded = await scheduler.run(() => isOver() || violations.length > 0, limitMs);
    world.check('liveness', hasEnded, () => 'the operations do not end');
    return { violations, checks };
  }

  private async write(): Promise<void> {
    const { random, scheduler, clusters } = this.world;
    for (;;) {
      await scheduler.delay(exponential(random, 3_000));
      const { cluster } = pick(random, [...this.volumes.keys()]);
      if (cluster === undefined || this.isIdle || clusters.length === 0) continue;
      const keys = Array.from({ length: 1 + nextBelow(random, 2) }, () => `k${nextBelow(random, 30)}`);
      cluster.write(keys, chance(random, 0.2), scheduler.nowMs);
    }
  }

  /** Lets time pass, and checks the target on the way. */
  private async pass(durationMs: number): Promise<void> {
    const { scheduler, machines } = this.world;
    const endMs = scheduler.nowMs + durationMs;
    const isRunning = machines.some(({ running }) => running !== undefined);
    for (
      let nextMs = checkMs * Math.floor(scheduler.nowMs / checkMs + 1);
      isRunning && nextMs < endMs;
      nextMs += checkMs
    ) {
      await scheduler.delay(nextMs - scheduler.nowMs);
      await this.checkers.checkAll();
    }
    await scheduler.delay(endMs - scheduler.nowMs);
  }

  private async work(): Promise<void> {
    const { world } = this;
    const { random } = world;
    const first = world.addMachine();
    this.replace(first, world.add());
    await this.pass(between(random, 0, 60_000));
    world.startJob(first);
    for (let i = 0; i < operationCount; i++) {
      await this.pass(chance(random, 0.25) ? between(random, 0, 3_000) : between(random, 20_000, 140_000));
      this.isIdle = chance(random, 0.25);
      await this.operate(pick(random, world.machines));
    }
    if (first.running === undefined) world.startJob(first);
    await this.pass(chance(random, 0.5) ? retentionMs + 2 * snapshotIntervalMs : 80_000);
    const { healthy, problem, timeline } = first.running?.job.status ?? {};
    world.check('liveness', healthy === true, () => `the job stays unhealthy: ${problem}`);
    const snapshots = (await new TargetView(world).periods()).flatMap((one) =>
      one.timeline.id === timeline ? one.snapshots : [],
    );
    const age = (snapshots.at(-1)?.runMs ?? 0) - (snapshots[1]?.runMs ?? Infinity);
    world.check('pruned', age < retentionMs + checkMs * 2, () => `${timeline} keeps ${snapshots.length} snapshots`);
  }

  private async operate(machine: Machine): Promise<void> {
    const { world } = this;
    const { random } = world;
    const operations = {
      'cluster fault': () => this.changeCluster(machine),
      'job stops': () => this.stopJob(machine),
      'job stops again': () => this.stopJob(machine),
      'clock jumps': () => world.setClock(machine, pick(random, clockErrorsMs)),
      'clock is wrong for seconds': () => this.blip(machine),
      'users change': () => this.changeUsers(machine),
      'target is away': () => this.takeTargetAway(),
      ...(chance(random, 0.5) ? { 'files vanish': () => this.loseFiles() } : {}),
      ...(world.machines.length === 1 ? { 'second job': () => this.addJob(machine) } : {}),
    };
    const [name, run] = pick(random, Object.entries(operations));
    world.trace('operator', `${name}: ${machine.name}`);
    world.check(name.replace(' again', ''), true, () => '');
    await run();
  }

  private replace({ endpoint }: Machine, cluster: ModelCluster): void {
    this.world.trace('operator', `${cluster.ids.name} serves at revision ${cluster.revision}`);
    this.volumes.set(endpoint, [...(this.volumes.get(endpoint) ?? []), cluster]);
    endpoint.set(cluster);
  }

  private async changeCluster(machine: Machine): Promise<void> {
    const { world } = this;
    const { random, scheduler } = world;
    const old = machine.endpoint.cluster as ModelCluster;
    const restore = (bump: number) =>
      world.add(
        old.restore(world.nextIds(), pick(random, old.revisions.slice(-30))?.revision ?? 1, bump, scheduler.nowMs),
      );
    const next = {
      restart: () => old,
      compaction: () => Object.assign(old, { compactRevision: old.revision }),
      wipe: () => world.add(),
      restore: () => (old.revision === 1 ? old : restore(pick(random, [0, 1_000_000_000]))),
      'old volume': () => pick(random, this.volumes.get(machine.endpoint) ?? [old]),
    };
    const [name, choose] = pick(random, Object.entries(next));
    world.trace('operator', name);
    world.check(name, true, () => '');
    machine.endpoint.set(undefined);
    await this.pass(pick(random, [0, 5_000, 30_000]));
    const cluster = choose();
    // The members elect a leader when they start.
    if (this.volumes.get(machine.endpoint)?.includes(cluster)) cluster.raftTerm++;
    this.replace(machine, cluster);
  }

  private async stopJob(machine: Machine): Promise<void> {
    const { world } = this;
    const { random } = world;
    const { running } = machine;
    if (running !== undefined && chance(random, 0.5)) {
      this.changeUsers(machine);
      const cluster = machine.endpoint.cluster as ModelCluster;
      const { revision, usersVersion } = cluster;
      const problem = await running.job.stop(5_000);
      const outcome = await new TargetView(world).restore({ timeline: running.job.status.timeline });
      const isSaved = 'keys' in outcome && outcome.revision >= revision && outcome.usersVersion === usersVersion;
      const isExcused = problem !== undefined || world.harmed.size > 0 || world.machines.length > 1;
      world.check('stop', isSaved || isExcused, () => `revision ${revision} with users ${usersVersion} is not saved`);
    }
    running?.kill();
    const pauseMs = pick(random, [0, 10_000, 60_000, 1.5 * retentionMs, 3 * retentionMs]);
    await this.pass(pauseMs / 2);
    if (chance(random, 0.5)) await this.changeCluster(machine);
    if (chance(random, 0.3)) world.setClock(machine, pick(random, clockErrorsMs));
    if (chance(random, 0.3)) this.changeUsers(machine);
    await this.pass(pauseMs / 2);
    // The job of a second machine may stay away for good.
    if (machine === world.machines[0] || chance(random, 0.6)) world.startJob(machine);
  }

  private async blip(machine: Machine): Promise<void> {
    const { world } = this;
    const { wallOffsetMs } = machine.skew;
    world.setClock(machine, pick(world.random, [dayMs, -dayMs, 365 * dayMs]));
    this.changeUsers(machine);
    await this.pass(between(world.random, 3_000, 8_000));
    world.setClock(machine, wallOffsetMs);
    await this.pass(5_000);
    this.changeUsers(machine);
  }

  private changeUsers({ endpoint: { cluster } }: Machine): void {
    if (cluster === undefined) return;
    cluster.users.push({ version: ++this.usersVersion, atMs: this.world.scheduler.nowMs });
    cluster.raftIndex++;
  }

  private async takeTargetAway(): Promise<void> {
    this.world.isTargetAway = true;
    await this.pass(between(this.world.random, 1_000, 30_000));
    this.world.isTargetAway = false;
  }

  private loseFiles(): void {
    const { files, harmed, random } = this.world;
    const kind = pick(random, ['/snapshots/', '/changes/', '/manifests/', '/']);
    const names = [...files.keys()].filter((name) => name.includes(kind));
    if (names.length === 0) return;
    for (const name of pick(random, [[pick(random, names)], names.slice(-1), names.slice(-5), names])) {
      this.world.trace('operator', `${name} vanishes`);
      files.delete(name);
      harmed.add(name.slice(0, name.indexOf('/')));
    }
  }

  /** Starts a job for the same cluster, for another one with the same ids, or for a copy. */
  private async addJob(first: Machine): Promise<void> {
    const { world } = this;
    const { endpoint } = first;
    const kind = pick(world.random, ['same cluster', 'other cluster', 'other cluster', 'copy']);
    world.check(kind, true, () => '');
    const machine = world.addMachine(kind === 'same cluster' ? endpoint : undefined);
    const copy = kind === 'copy' ? endpoint.cluster?.clone(world.nextIds().name) : undefined;
    if (kind !== 'same cluster') this.replace(machine, world.add(copy));
    if (kind === 'other cluster') await this.pass(between(world.random, 0, 60_000));
    world.startJob(machine);
    if (chance(world.random, 0.6)) return;
    // The first job must not take the timeline of the second one for its own, although that one no longer grows.
    await this.pass(100_000);
    machine.running?.kill();
    await this.stopJob(first);
  }
}
