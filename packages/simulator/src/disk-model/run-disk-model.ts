import { nextBelow } from '@quorate/base';
import { between, chance, pick, sourceOf, steadyClock } from '@quorate/simulated-io';
import type { ModelResult } from '../client-model/run-client-model.ts';
import type { SimulationDeps } from '../cluster/simulated-cluster.ts';
import { hasResolved } from '../has-resolved.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { restoreNode } from '../restore/restore-node.ts';
import { isUsedPageHit } from './database-hits.ts';
import { DiskClient } from './disk-client.ts';
import { checkpointAgeMs, DiskCluster, scrubIntervalMs } from './disk-cluster.ts';
import { damageFile, drawTarget, filesOf, misplaceWrite } from './disk-faults.ts';
import { StartChecks } from './start-checks.ts';
import { databaseIn } from './verdict.ts';

const limitMs = 200_000;
const returnMs = 30_000;
/** A member that has not opened its files after this time waits for the autopilot. */
const startMs = 1_200;

/** Damages the files of one member or of all, and checks that no value is wrong and that the members heal. */
export function runDiskModel(seed: number, deps: SimulationDeps): Promise<ModelResult> {
  return new DiskModel(seed, deps).run();
}

class DiskModel {
  private readonly seed: number;
  private readonly disks: DiskCluster;
  private readonly starts: StartChecks;
  private readonly client: DiskClient;
  private readonly nodes: readonly SimulatedNode[];

  constructor(seed: number, deps: SimulationDeps) {
    const onTrace = (line: string) => {
      deps.onTrace?.(line);
      const name = /^\S+ (m\d) (?:info|warn): /.exec(line)?.[1];
      const node = name && this.nodes.find((each) => each.name === name);
      if (node) this.starts.logged(node, line);
    };
    this.seed = seed;
    this.disks = new DiskCluster(seed, { ...deps, onTrace });
    this.nodes = this.disks.cluster.nodes;
    this.starts = new StartChecks(this.disks);
    this.disks.cluster.observer = this.starts;
    this.client = new DiskClient(this.disks);
    // Only a single member must have synced an entry before it acknowledges the entry.
    if (this.nodes.length === 1)
      this.client.onAcknowledged = (node, term, index) => this.starts.claims.acknowledged(node, term, index);
  }

  async run(): Promise<ModelResult> {
    const { disks } = this;
    const work = Promise.race([this.work(), this.client.run(), this.takeImages()]);
    const isOver = hasResolved(
      work.catch((error: Error) => void disks.violations.push({ checker: 'simulator', text: String(error.stack) })),
    );
    const hasEnded = await disks.cluster.scheduler.run(() => isOver() || disks.violations.length > 0, limitMs);
    disks.check('simulator', hasEnded, 'the run does not end');
    return { violations: disks.violations, checks: disks.checks };
  }

  private async takeImages(): Promise<never> {
    for (;;) {
      await this.delay(checkpointAgeMs / 4);
      for (const node of this.nodes) this.starts.takeImage(node);
    }
  }

  private async work(): Promise<void> {
    const { disks, nodes, client } = this;
    const { cluster, random } = disks;
    for (const node of nodes) cluster.startNode(node);
    await this.whenServing(nodes);
    if (chance(random, 0.15)) await this.restore();
    const faults = {
      crashes: () => this.crash(),
      'damage while stopped': () => this.damageStopped(),
      'damage while running': () => this.damageRunning(),
      'bad writes': () => this.misplaceWrites(),
      'power cut': () => this.cutPower(),
    };
    const names = Object.keys(faults) as (keyof typeof faults)[];
    for (let rounds = pick(random, [1, 1, 2]); rounds > 0; rounds--) {
      client.thinkMs = nodes.length === 1 ? 25 : 40;
      await this.delay(between(random, 100, 1_800));
      if (nodes.length > 2 && chance(random, 0.45)) await (chance(random, 0.5) ? this.lag() : this.isolateLeader());
      const name = pick(random, [...names, 'damage while stopped', 'damage while running'] as const);
      cluster.trace.add('nemesis', name);
      disks.count(`round: ${name}`);
      await faults[name]();
      client.thinkMs = 150;
      // After a power cut the simulator no longer knows what the members have written.
      if (!(await this.recover()) || name === 'power cut') break;
    }
    // Whatever was lost, no member may serve a value that no client has written.
    if (disks.afterSilentLoss !== undefined) await this.delay(1_000);
    for (const node of nodes) if (node.isServing) await client.read(node, false);
  }

  /** Returns one member, or all. */
  private victims(): readonly SimulatedNode[] {
    const { random } = this.disks;
    const isAll = this.nodes.length > 1 && chance(random, 0.5);
    if (isAll) this.disks.count('faults on all members of a cluster');
    return isAll ? this.nodes : [pick(random, this.nodes)];
  }

  /** Lets a member miss some entries, so that it may need a snapshot. */
  private async lag(): Promise<void> {
    const { cluster, random } = this.disks;
    const node = pick(
      random,
      this.nodes.filter((each) => each !== cluster.leader()),
    );
    cluster.crashNode(node, 'torn', 700);
    await this.delay(700);
    await this.whenServing([node]);
    await this.delay(between(random, 0, 300));
  }

  /** Gives the leader entries that the next leader replaces, before or after the next fault. */
  private async isolateLeader(): Promise<void> {
    const { cluster, random } = this.disks;
    const leader = cluster.leader();
    if (leader === undefined) return;
    const others = this.nodes.filter((node) => node !== leader);
    cluster.network.cutBetween([leader], others, 'drop', cluster.scheduler.nowMs + 1_200);
    void this.client.put(leader);
    await this.delay(pick(random, [100, 1_600]));
  }

  /** The disk is honest. */
  private async crash(): Promise<void> {
    const { cluster, random } = this.disks;
    const victims = this.victims();
    for (let count = 0; count < 3; count++) {
      for (const node of victims) {
        cluster.planRecovery(node, pick(random, ['torn', 'torn', 'process', 'synced'] as const), 20);
        const pathSuffix = pick(random, [undefined, '/db', '/db.checksums']);
        node.disk.plannedFaults.push({ operation: 'any', skip: nextBelow(random, 12), pathSuffix, fault: 'crash' });
      }
      if (chance(random, 0.3)) void this.client.defragment(pick(random, victims));
      await this.delay(400);
    }
  }

  private async damageStopped(): Promise<void> {
    const { disks } = this;
    const { cluster, random } = disks;
    const victims = this.victims();
    await this.delay(between(random, 0, 3));
    for (const node of victims) cluster.stopNode(node);
    for (const node of victims) {
      node.recover(pick(random, ['process', 'torn'] as const));
      for (let count = pick(random, [1, 1, 1, 2, 3]); count > 0; count--) damageFile(disks, node, drawTarget(random));
      this.starts.damaged(node);
    }
    await this.restart(victims);
  }

  private async damageRunning(): Promise<void> {
    const { disks, client } = this;
    const { random } = disks;
    const victims = this.victims();
    const target = drawTarget(random);
    const sparesCache = chance(random, 0.4);
    const processNumbers = victims.map(({ processNumber }) => processNumber);
    for (const node of victims) {
      damageFile(disks, node, target, sparesCache);
      this.starts.damaged(node);
    }
    const reader = pick(random, victims);
    const use = pick(random, [
      () => client.read(reader),
      () => client.defragment(reader),
      () => client.watch(reader),
      () => client.hash(reader),
      () => client.saver.save(reader, 0),
      () => {},
      () => {},
    ]);
    if (target === '/db') await use();
    await this.delay(disks.scrubs ? 2 * scrubIntervalMs : between(random, 0, 800));
    const running = victims.filter((node, i) => node.isCurrentProcess(processNumbers[i] as number));
    disks.check(
      'scrubber',
      !sparesCache || running.length === victims.length,
      'a member has failed, although the cache has the right pages',
    );
    for (const node of disks.scrubs ? running : []) {
      // A member keeps a page that nothing can repair, and says so.
      const isHandled = node.member?.serving.keepsDamage === true || !isUsedPageHit(databaseIn(filesOf(node)));
      disks.check('scrubber', isHandled, `${node.name} still has a damaged page, and does not report it`);
      this.starts.of(node).isScrubbed = target === '.wal';
    }
    await this.stopAndRestart(running);
  }

  private async misplaceWrites(): Promise<void> {
    const victims = this.victims();
    for (const node of victims) misplaceWrite(this.disks, node, () => this.starts.damaged(node));
    await this.delay(between(this.disks.random, 100, 1_000));
    for (const { disk } of victims) disk.plannedFaults.length = 0;
    await this.stopAndRestart(victims.filter(({ isServing }) => isServing));
  }

  /** The disks acknowledge syncs for a while, and then keep random parts of what they have got in that time. */
  private async cutPower(): Promise<void> {
    const { cluster, random } = this.disks;
    const victims = this.victims();
    const folder = pick(random, ['/member', '/member', '/member/snap', '/member/snap', '/member/wal']);
    // The database of an idle member is written seconds after its log.
    this.client.isPaused = chance(random, 0.3);
    if (this.client.isPaused) await this.delay(30);
    for (const { disk } of victims) disk.disk.ignoredSyncs = folder;
    await this.delay(pick(random, [30, 200, 500, 500, 2_000]) * between(random, 0.5, 1));
    if (this.client.isPaused)
      await Promise.race([Promise.all(victims.map(({ member }) => member?.store.backend.commit())), this.delay(50)]);
    for (const node of victims) cluster.stopNode(node);
    for (const node of victims) {
      this.starts.of(node).beforeCut = filesOf(node);
      node.disk.disk.ignoredSyncs = undefined;
      node.recover('reordered');
      this.starts.damaged(node);
    }
    this.client.isPaused = false;
    await this.restart(victims);
  }

  private async stopAndRestart(nodes: readonly SimulatedNode[]): Promise<void> {
    for (const node of nodes) this.disks.cluster.stopNode(node);
    for (const node of nodes) node.recover('torn');
    await this.restart(nodes);
  }

  /** Some starts crash, most of them in the middle of a healing. */
  private async restart(nodes: readonly SimulatedNode[]): Promise<void> {
    const { cluster, random } = this.disks;
    await this.delay(pick(random, [20, 200]));
    for (const node of nodes) {
      for (let count = pick(random, [0, 0, 1, 1, 2]); count > 0; count--) {
        const [operation, skipMax] = pick(random, [
          ['any', 200],
          ['rename', 4],
          ['sync-directory', 8],
        ] as const);
        const beforeFault = () => {
          if (node.member === undefined)
            cluster.planRecovery(node, pick(random, ['torn', 'torn', 'process'] as const), 20);
          return node.member === undefined;
        };
        node.disk.plannedFaults.push({ operation, skip: nextBelow(random, skipMax), fault: 'crash', beforeFault });
      }
      cluster.startNode(node);
    }
  }

  /** Checks that the members return as far as they must. @returns true if all serve */
  private async recover(): Promise<boolean> {
    const { disks, nodes, starts } = this;
    const hasGivenUp = (node: SimulatedNode) => starts.of(node).hasGivenUp;
    const haveStarted = () => nodes.every((node) => node.member !== undefined || hasGivenUp(node));
    await disks.until(haveStarted, startMs);
    for (const node of nodes) node.disk.plannedFaults.length = 0;
    // A planned crash may have ended a start just now.
    if (nodes.some((node) => !node.isAlive && !hasGivenUp(node))) await disks.until(haveStarted, startMs);
    for (const node of nodes)
      if (node.member === undefined && starts.of(node).memberId !== undefined) starts.refused(node, 'it waits');
    const usable = nodes.filter((node) => !hasGivenUp(node) && !starts.of(node).hasLostInstance);
    if (usable.length <= nodes.length / 2 || disks.afterSilentLoss !== undefined) {
      disks.count('end: without a majority or after a silent loss');
      return false;
    }
    // Without the autopilot, a member whose log the leader finds too short stays down.
    const isReplaced = (node: SimulatedNode) => disks.hasAutopilot && !starts.of(node).hasLostInstance;
    const expected = nodes.filter((node) => isReplaced(node) || (usable.includes(node) && !starts.of(node).mayBeStale));
    if (!disks.hasAutopilot) for (const node of nodes.filter(hasGivenUp)) disks.cluster.stopNode(node);
    await this.whenServing(expected);
    await this.repeat('takes no write', () => this.client.put(pick(disks.random, expected)));
    for (const node of expected) await this.repeat(`has no read at ${node.name}`, () => this.client.read(node, true));
    disks.count('cluster has returned');
    return expected.length === nodes.length && !nodes.some((node) => starts.of(node).mayBeStale);
  }

  private async whenServing(nodes: readonly SimulatedNode[]): Promise<void> {
    const { disks } = this;
    const areServing = await disks.until(() => nodes.every(({ isServing }) => isServing), returnMs);
    disks.check('liveness', areServing, disks.cluster.describe());
  }

  private async repeat(problem: string, call: () => Promise<boolean>): Promise<void> {
    const { cluster } = this.disks;
    const endMs = cluster.scheduler.nowMs + returnMs;
    while (!(await call()) && this.disks.afterSilentLoss === undefined) {
      this.disks.check('liveness', cluster.scheduler.nowMs < endMs, `the cluster ${problem}: ${cluster.describe()}`);
      await this.delay(100);
    }
  }

  /** Replaces all members with restored ones. Their logs lack the earlier keys. */
  private async restore(): Promise<void> {
    const { disks, nodes, client } = this;
    const { cluster } = disks;
    await this.delay(400);
    client.isPaused = true;
    await this.delay(600);
    await client.saver.save(nodes[0] as SimulatedNode, 0);
    const snapshot = client.saver.snapshots.at(-1);
    if (snapshot?.content.revision === disks.keys.revision) {
      for (const node of nodes) cluster.stopNode(node);
      await this.delay(50);
      const initialCluster = nodes.map(({ name, url }) => ({ name, peerUrls: [url] }));
      for (const node of nodes) {
        node.wipe();
        this.starts.forget(node);
        const deps = {
          ...cluster.deps,
          disk: node.disk.disk,
          clock: steadyClock(cluster.scheduler),
          random: sourceOf(this.seed, node.name),
        };
        await restoreNode(deps, snapshot.bytes, {
          name: node.name,
          initialCluster,
          token: 'etcd-cluster',
          bumpRevision: 0,
        });
      }
      disks.isRestored = true;
      disks.keys.beginLog(nodes.length);
      disks.beginHistory();
      disks.count('restored clusters');
      for (const node of nodes) cluster.startNode(node);
      await this.whenServing(nodes);
    }
    client.isPaused = false;
  }

  private delay(delayMs: number): Promise<void> {
    return this.disks.cluster.scheduler.delay(delayMs);
  }
}
