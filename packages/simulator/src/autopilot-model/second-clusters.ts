import { concatBytes, nextBelow } from '@quorate/base';
import { between, chance, pick, type SimulatedDisk, sourceOf, steadyClock } from '@quorate/simulated-io';
import { instancePath, layoutOf, readInstanceRecord, writeFileDurably, writeInstanceRecord } from '@quorate/storage';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { restoreNode } from '../restore/restore-node.ts';
import { rotHeader } from './data-faults.ts';
import { History } from './history.ts';
import { electionMs, type PilotedCluster } from './piloted-cluster.ts';
import { runRecover } from './run-recover.ts';

const layoutOfNode = ({ name }: SimulatedNode) => layoutOf(`${name}.etcd`);
/** A member that would act in another cluster does so within this time. */
const observationMs = 6 * electionMs;

/** Runs a second cluster at the addresses of the first. Its flags and tokens may be the same. */
export class SecondClusters {
  private readonly piloted: PilotedCluster;

  constructor(piloted: PilotedCluster) {
    this.piloted = piloted;
  }

  /** All members boot without their volumes and form an empty cluster. Then the volumes return one by one. */
  async missVolumes(): Promise<void> {
    const { piloted } = this;
    const { cluster, members, random } = piloted;
    const volumes = new Map(members.map((node) => [node, piloted.stop(node)]));
    // The directories of etcd have no instance id, nor have those of members that have joined etcd.
    const origin = pick(random, [undefined, undefined, undefined, 'unknown', 'joined'] as const);
    if (origin !== undefined) for (const node of members) await removeInstance(node, origin);
    const empty = new History('the empty cluster', cluster.violations);
    for (const node of members) piloted.replaceVolume(node, empty);
    for (const node of members) cluster.startNode(node);
    await this.settle();
    await cluster.scheduler.delay(between(random, 2_000, 4_000));
    const emptied = await this.inTurn((node) => {
      node.disk = volumes.get(node) as SimulatedDisk;
    });
    await this.startDamagedVolume(emptied);
  }

  /** Restores the members one after another, while the others still run with the newer data. */
  async restore(): Promise<void> {
    const { piloted } = this;
    const { cluster, members, random } = piloted;
    const [history, bytes] = await this.saveSnapshot();
    const token = pick(random, ['etcd-cluster', 'etcd-cluster', 'a new token']);
    const initialCluster = members.map(({ name, url }) => ({ name, peerUrls: [url] }));
    const { scheduler, deps } = cluster;
    const clock = steadyClock(scheduler);
    piloted.continueWith(history, members);
    const before = await this.inTurn(async (node) => {
      const { disk } = piloted.replaceVolume(node, history);
      const restoreDeps = { ...deps, disk, clock, random: sourceOf(random.nextUint32(), 'restore') };
      await restoreNode(restoreDeps, bytes, { name: node.name, initialCluster, token, bumpRevision: 0 });
      piloted.configure(node, piloted.hasToken ? 'secret' : undefined);
    });
    await this.startDamagedVolume(before);
  }

  /** Forces a new cluster on one member. The others follow the advice in their logs. */
  async force(): Promise<void> {
    const { piloted } = this;
    const { cluster, members, random } = piloted;
    const [saved, source] = await this.catchUpOne();
    const volumes = new Map(members.map((node) => [node, piloted.stop(node)]));
    // The forced member repeats entries that its database has, so their results cannot be compared with those of later
    // members.
    const history = new History('the forced cluster', [], saved);
    piloted.assign(source, history);
    piloted.continueWith(history, piloted.founders);
    const { flags } = source;
    source.flags = [...flags, '--force-new-cluster'];
    source.disk.plannedFaults.length = 0;
    cluster.startNode(source);
    await piloted.until(() => source.isServing);
    source.flags = flags;
    volumes.delete(source);
    for (const node of volumes.keys()) {
      if (chance(random, 0.5)) await this.startDamaged(node);
      else {
        cluster.leavingNodes.add(node);
        cluster.startNode(node);
        await piloted.until(() => node.failureCode === 'member/removed');
      }
      piloted.stop(node);
    }
    for (const node of volumes.keys()) {
      piloted.replaceVolume(node, history);
      node.flags = [...node.flags, `--join=${source.url}`];
      cluster.startNode(node);
    }
    await this.settle();
    for (const node of volumes.keys()) node.flags = node.flags.slice(0, -1);
  }

  /** The cluster continues from one member, or from a snapshot, with one `quorate recover` on each machine. */
  async recoverAll(from: 'member' | 'snapshot'): Promise<void> {
    const { piloted } = this;
    const { cluster, members, random } = piloted;
    const [restored, bytes] = from === 'snapshot' ? await this.saveSnapshot() : [];
    const [saved, source] = await this.catchUpOne();
    for (const node of members) piloted.stop(node);
    const history = restored ?? new History('the recovered cluster', [], saved);
    if (bytes !== undefined) await writeFileDurably(source.disk.disk, 'saved.db', bytes);
    await runRecover(piloted, source, { keep: bytes && { kind: 'snapshot', text: 'saved.db', path: 'saved.db' } });
    piloted.assign(source, history);
    piloted.continueWith(history, piloted.founders);
    cluster.startNode(source);
    for (const node of members.filter((other) => other !== source)) {
      if (chance(random, 0.3)) piloted.replaceVolume(node, history);
      else if (chance(random, 0.4)) rotHeader(node);
      await runRecover(piloted, node, { keep: { kind: 'cluster', text: source.url, url: source.url } });
      piloted.assign(node, history);
      if (chance(random, 0.3)) piloted.crashAtDisk(node, 80);
      cluster.startNode(node);
      await piloted.until(() => node.isServing);
    }
    await this.settle();
  }

  /** The operator replaces a damaged member of a working cluster before its autopilot can. */
  async recoverOne(): Promise<void> {
    const { piloted } = this;
    const node = pick(piloted.random, piloted.members);
    piloted.stop(node);
    rotHeader(node);
    void piloted.disturb();
    // The flags of the first member of a grown cluster name no other member.
    const { url } = pick(
      piloted.random,
      piloted.members.filter((other) => other !== node),
    );
    await runRecover(piloted, node, { keep: { kind: 'cluster', text: url, url } });
    if (chance(piloted.random, 0.3)) piloted.crashAtDisk(node, 80);
    piloted.cluster.startNode(node);
    await this.settle();
  }

  /**
   * All members start with directories without an id, as after etcd. One may have an id from an earlier time, and
   * starts last.
   */
  async upgrade(): Promise<void> {
    const { piloted } = this;
    const { cluster, members, random } = piloted;
    const holder = chance(random, 0.5) ? pick(random, members) : undefined;
    for (const node of members) {
      const { disk } = piloted.stop(node);
      const record = await readInstanceRecord(disk, layoutOfNode(node));
      if (node !== holder || record === undefined) await removeInstance(node);
      else await writeInstanceRecord(disk, layoutOfNode(node), { ...record, confirmedIds: [] });
    }
    for (const node of members) {
      if (chance(random, 0.3)) piloted.crashAtDisk(node, 6, 'quorate.instance.tmp');
      if (node !== holder) cluster.startNode(node);
    }
    await piloted.disturb();
    if (holder !== undefined) {
      await cluster.scheduler.delay(observationMs);
      cluster.startNode(holder);
    }
    await this.settle();
  }

  /** One member loses only the file with the id. The others still have an entry with which it can prove its history. */
  async loseInstance(): Promise<void> {
    const { piloted } = this;
    const node = pick(piloted.random, piloted.members);
    piloted.stop(node);
    await removeInstance(node);
    piloted.cluster.startNode(node);
    await piloted.disturb();
    await this.settle();
  }

  /** A machine is gone, and another process starts at its address. Its flags differ in one respect. */
  async reuseAddress(): Promise<void> {
    const { piloted } = this;
    const { cluster, founders, members, random } = piloted;
    const node = pick(random, members);
    const { flags, joinToken, name, url } = node;
    const volume = piloted.stop(node);
    const list = (nodes: readonly SimulatedNode[]) =>
      nodes.map((each) => `${each === node ? 'other' : each.name}=${each.url}`);
    const isSoleFounder = founders.length === 1 && founders[0] === node;
    const differences = [
      ['--initial-cluster-token=other'],
      ['--name=other', '--join=', `--initial-cluster=${list(founders.includes(node) ? founders : [node])}`],
      ...(isSoleFounder ? [] : [['--join=', `--initial-cluster=${name}=${url}`]]),
    ];
    piloted.replaceVolume(node, new History('the stranger', []));
    if (piloted.hasToken && chance(random, 0.3)) piloted.configure(node, 'another secret');
    else node.flags = [...flags, ...pick(random, differences)];
    const ids = () => String(members.map((each) => each.member?.cluster.members.map(({ id }) => id)).find(Boolean));
    const before = ids();
    cluster.leavingNodes.add(node);
    cluster.startNode(node);
    await cluster.scheduler.delay(observationMs);
    piloted.stop(node);
    piloted.check('stranger', members.length === 1 || ids() === before, `${node.flags} has changed the members`);
    Object.assign(node, { disk: volume, flags, joinToken });
    cluster.startNode(node);
    await this.settle();
  }

  /** Stops, changes and starts each member in turn. Returns the volumes that they had. */
  private async inTurn(
    change: (node: SimulatedNode) => Promise<void> | void,
  ): Promise<Map<SimulatedNode, SimulatedDisk>> {
    const { piloted } = this;
    const { cluster, random } = piloted;
    const waiting = [...piloted.members];
    const volumes = new Map<SimulatedNode, SimulatedDisk>();
    while (waiting.length > 0) {
      const [node] = waiting.splice(nextBelow(random, waiting.length), 1) as [SimulatedNode];
      volumes.set(node, piloted.stop(node));
      await change(node);
      if (chance(random, 0.2)) piloted.crashAtDisk(node, 40);
      cluster.startNode(node);
      if (chance(random, 0.2)) await piloted.disturb();
      await cluster.scheduler.delay(between(random, 0, observationMs));
    }
    await this.settle();
    return volumes;
  }

  /** Sometimes one member starts for a while with the volume that it had in the other cluster. */
  private async startDamagedVolume(volumes: ReadonlyMap<SimulatedNode, SimulatedDisk>): Promise<void> {
    const { piloted } = this;
    if (piloted.members.length < 3 || chance(piloted.random, 0.5)) return;
    const node = pick(piloted.random, piloted.members);
    const own = piloted.stop(node);
    node.disk = volumes.get(node) as SimulatedDisk;
    await this.startDamaged(node);
    piloted.stop(node);
    node.disk = own;
    piloted.cluster.startNode(node);
    await this.settle();
  }

  private async startDamaged(node: SimulatedNode): Promise<void> {
    const { cluster } = this.piloted;
    rotHeader(node);
    cluster.corruptedNodes.add(node);
    cluster.startNode(node);
    await cluster.scheduler.delay(observationMs);
  }

  /** Returns the acknowledged writes, and a member that has applied them. */
  private async catchUpOne(): Promise<[ReadonlyMap<string, string>, SimulatedNode]> {
    const { piloted } = this;
    const saved = new Map(piloted.history.acknowledged);
    await piloted.settle();
    const node = pick(piloted.random, piloted.members);
    node.disk.plannedFaults.length = 0;
    return [saved, node];
  }

  private async saveSnapshot(): Promise<[History, Uint8Array]> {
    const { cluster } = this.piloted;
    for (;;) {
      const [saved, node] = await this.catchUpOne();
      const read = async () => {
        const image = await node.member?.store.backend.snapshot();
        const chunks: Uint8Array[] = [];
        for await (const chunk of image?.chunks() ?? []) chunks.push(chunk.slice());
        image?.close();
        return concatBytes(chunks);
      };
      // A crash of the node leaves the read unfinished.
      const bytes = await Promise.race([read().catch(() => undefined), cluster.scheduler.delay(5_000)]);
      if (bytes === undefined || bytes.length === 0) continue;
      const digest = cluster.deps.sha256();
      digest.update(bytes);
      return [new History('the restored cluster', cluster.violations, saved), concatBytes([bytes, digest.finish()])];
    }
  }

  private async settle(): Promise<void> {
    const { cluster } = this.piloted;
    await this.piloted.settle();
    cluster.corruptedNodes.clear();
    cluster.leavingNodes.clear();
  }
}

async function removeInstance(node: SimulatedNode, origin: 'unknown' | 'joined' = 'unknown'): Promise<void> {
  const { disk } = node.disk;
  const layout = layoutOfNode(node);
  const record = origin === 'joined' ? await readInstanceRecord(disk, layout) : undefined;
  if (record !== undefined)
    return writeInstanceRecord(disk, layout, { ...record, instance: { origin }, confirmedIds: [] });
  await disk.removeAll(instancePath(layout));
  await disk.syncDirectory(layout.member);
}
