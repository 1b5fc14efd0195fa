import { latin1FromBytes, latin1ToBytes, type MemoryDisk, nextBelow } from '@quorate/base';
import { between, chance, pick } from '@quorate/simulated-io';
import { databaseOf, removeStamps } from '../faults/corrupt-files.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { type Image, memberDirectory, readImage, writeImage } from './disk-image.ts';
import type { PilotedCluster } from './piloted-cluster.ts';

/** The value of a key that is written once, before all faults. */
export const marker = 'a value that rots on one disk';

/** A member finds the damage that it can find within this time. */
const detectionMs = 5_000;

/** Loses and damages the data of members, never of so many that no majority has it. */
export class DataFaults {
  private readonly piloted: PilotedCluster;
  private readonly images = new Map<SimulatedNode, Image>();
  /** A member makes two repairs of its files without a pause. */
  private readonly damageCounts = new Map<SimulatedNode, number>();
  private mayHaveOlderCopies = false;

  constructor(piloted: PilotedCluster) {
    this.piloted = piloted;
  }

  /** Copies the files of a member, as a snapshot of its volume does. */
  async takeImage(node: SimulatedNode): Promise<void> {
    this.images.set(node, await readImage(this.stop(node), memberDirectory(node)));
    this.piloted.cluster.startNode(node);
  }

  /** The cluster gets another instance id. An image is then of no use, and repairs leave the copies from before. */
  renewInstance(): void {
    this.images.clear();
    this.mayHaveOlderCopies = true;
  }

  /** Empties the disks of a minority. A cluster cannot tell all its founders without data from new ones. */
  async wipe(voters: readonly SimulatedNode[] = this.piloted.members): Promise<void> {
    const { founders, random, cluster, hasToken } = this.piloted;
    const count = voters.length === 5 && hasToken && chance(random, 0.5) ? 2 : 1;
    const chosen = new Set(Array.from({ length: count }, () => pick(random, voters)));
    if (founders.every((node) => chosen.has(node))) return;
    for (const node of chosen) {
      this.piloted.history.elections.forgetCandidacies(node.member?.memberId ?? 0n);
      cluster.leavingNodes.add(node);
      this.replaceDisk(node);
      if (chance(random, 0.3)) this.piloted.crashAtDisk(node, 80);
      cluster.scheduler.after(between(random, 0, 2_000), () => cluster.startNode(node));
    }
    await this.recover();
  }

  /**
   * Sets a disk back to its image. The others have all its entries, because nothing can detect that loss once the
   * leader changes.
   */
  async rollBack(): Promise<void> {
    const { piloted } = this;
    const { cluster, members } = piloted;
    const [node, image] = [...this.images][0] ?? [];
    if (node === undefined || image === undefined || !this.mayDamage(node)) return;
    const indexes = () => members.flatMap((other) => (other === node ? [] : (other.member?.appliedIndex() ?? 0)));
    this.replaceDisk(node);
    this.damageCounts.set(node, 1);
    await cluster.scheduler.delay(300);
    const reached = Math.max(...indexes());
    await piloted.until(() => indexes().every((index) => index > reached));
    await writeImage(node.disk.disk, memberDirectory(node), image);
    cluster.corruptedNodes.add(node);
    cluster.startNode(node);
    await this.recover();
  }

  /** Damages files in a way that the member must find, and cannot heal. It keeps one copy of them. */
  async damage(kind: 'value' | 'database header' | 'whole log' | 'no log'): Promise<void> {
    const { piloted } = this;
    const node = pick(piloted.random, piloted.members);
    if (!this.mayDamage(node)) return;
    const disk = this.stop(node);
    const wal = `${memberDirectory(node)}/wal`;
    const before = await this.asideNames(node);
    if (kind === 'no log') await disk.removeAll(wal);
    else if (kind === 'whole log') {
      for (const [path, { stored }] of disk.inspect(wal, '.wal')) disk.damage(path, 32, stored.fill(0x55));
    } else if (kind === 'value') await rotMarker(node);
    else rotHeader(node);
    await disk.syncDirectory(memberDirectory(node));
    if (chance(piloted.random, 0.5)) piloted.crashAtDisk(node, 80, 'quorate.repairs.tmp');
    piloted.cluster.corruptedNodes.add(node);
    piloted.cluster.startNode(node);
    // Damage that a snapshot spreads before any comparison cannot be told from the right data.
    if (kind !== 'value' || !piloted.hasShortLogs) void piloted.disturb();
    await this.whenMoved(node, before);
    await this.recover();
    const all = await this.asideNames(node);
    const names = this.mayHaveOlderCopies ? all.filter((name) => !before.includes(name)) : all;
    const isKept = names.length === 1 && (await disk.exists(`${memberDirectory(node)}/${names[0]}/db`));
    piloted.check('copy', isKept, `${node.name} has these copies of its database after the repair: ${names}`);
  }

  /** Damages a member while so many others are down that no majority runs. Its files must stay until they return. */
  async damageWithoutMajority(): Promise<void> {
    const { piloted } = this;
    const { cluster, members, random } = piloted;
    const node = pick(random, members);
    if (!this.mayDamage(node)) return;
    const down = members.filter((other) => other !== node).slice(Math.floor(members.length / 2));
    for (const other of down) this.stop(other);
    const before = await this.damageHeader(node);
    piloted.check('files stay', !(await this.whenMoved(node, before, 2_000)), `${node.name} has moved its files`);
    for (const other of down) cluster.startNode(other);
    await this.whenMoved(node, before);
    await this.recover();
  }

  /** Damages a member after each repair, until it waits for a new disk. */
  async damageAgainAndAgain(): Promise<void> {
    const { piloted } = this;
    const { cluster } = piloted;
    const node = pick(piloted.random, piloted.members);
    if (!this.mayDamage(node)) return;
    this.piloted.history.elections.forgetCandidacies(node.member?.memberId ?? 0n);
    for (let count = 1; await this.whenMoved(node, await this.damageHeader(node), detectionMs); count++) {
      piloted.check('repair limit', count <= 2, `${node.name} was repaired ${count} times in a row`);
      await piloted.settle();
    }
    this.replaceDisk(node);
    cluster.startNode(node);
    await this.recover();
  }

  /**
   * Damages a value on one of three members while another lags. Only the member with the right value may send that one
   * a snapshot.
   */
  async dispute(): Promise<void> {
    const { piloted } = this;
    const { cluster, members, random } = piloted;
    const [lagging, node, other] = [...members, ...members].slice(nextBelow(random, 3)) as [
      SimulatedNode,
      SimulatedNode,
      SimulatedNode,
    ];
    if (!this.mayDamage(node) || node === piloted.founders[0]) return;
    for (const { disk } of members) disk.plannedFaults.length = 0;
    const index = lagging.member?.appliedIndex() ?? 0;
    cluster.stopNode(lagging);
    lagging.recover('process');
    await piloted.until(() => (other.member?.appliedIndex() ?? 0) > index + 20);
    this.stop(node);
    await rotMarker(node);
    cluster.corruptedNodes.add(node);
    cluster.startNode(node);
    await piloted.until(() => node.isServing);
    cluster.startNode(lagging);
    const isCaughtUp = await piloted.until(() => lagging.isServing, detectionMs);
    const value = latin1FromBytes(lagging.member?.store.get(latin1ToBytes('marker')) ?? new Uint8Array(0));
    piloted.check('dispute', value.endsWith(marker), `${lagging.name} has got the damaged value`);
    // No majority decides while the damaged member leads, so an operator does.
    if (!isCaughtUp) {
      this.replaceDisk(node);
      cluster.startNode(node);
    }
    await piloted.until(() => !node.isServing);
    await this.recover();
  }

  /**
   * Inverts a bit anywhere in the database. If that has no effect that a member can find, the disk is replaced later.
   */
  async rot(): Promise<void> {
    const { piloted } = this;
    const { random, cluster } = piloted;
    const node = pick(random, piloted.members);
    if (!this.mayDamage(node) || node === piloted.founders[0]) return;
    const id = node.member?.memberId;
    cluster.markSuspect(node);
    const disk = this.stop(node);
    const bytes = await disk.readFile(databaseOf(node));
    if (chance(random, 0.7)) removeStamps(node);
    const used = [...bytes.keys()].filter((position) => bytes[position] !== 0);
    disk.rot(databaseOf(node), pick(random, used), 1 << nextBelow(random, 8));
    cluster.startNode(node);
    const isRepaired = () => (node.member?.memberId ?? id) !== id;
    if (await piloted.until(isRepaired, detectionMs)) piloted.check('rot repaired', true, '');
    else {
      piloted.check(`rot ${node.failureCode ?? 'not found'}`, true, '');
      this.replaceDisk(node);
      cluster.startNode(node);
    }
    cluster.suspectNodes.remove(node);
    await this.recover();
  }

  private mayDamage(node: SimulatedNode): boolean {
    const count = (this.damageCounts.get(node) ?? 0) + 1;
    if (this.piloted.members.length < 3 || count > 2) return false;
    this.damageCounts.set(node, count);
    return true;
  }

  /** @returns the copies of the database that the member had before */
  private async damageHeader(node: SimulatedNode): Promise<string[]> {
    const { cluster } = this.piloted;
    this.stop(node);
    const before = await this.asideNames(node);
    rotHeader(node);
    cluster.corruptedNodes.add(node);
    cluster.startNode(node);
    return before;
  }

  /** @returns false if the member has not moved its files aside within the time limit */
  private async whenMoved(
    node: SimulatedNode,
    before: readonly string[],
    limitMs = Number.POSITIVE_INFINITY,
  ): Promise<boolean> {
    for (let waitedMs = 0; waitedMs <= limitMs; waitedMs += 500) {
      if ((await this.asideNames(node)).some((name) => !before.includes(name))) return true;
      await this.piloted.cluster.scheduler.delay(500);
    }
    return false;
  }

  /** A stopped disk rejects all operations. */
  private async asideNames(node: SimulatedNode): Promise<string[]> {
    const names = await Promise.race([
      node.disk.disk.list(memberDirectory(node)).catch(() => undefined),
      this.piloted.cluster.scheduler.delay(200).then(() => undefined),
    ]);
    if (names !== undefined) return names.filter((name) => name.startsWith('snap.aside'));
    await this.piloted.cluster.scheduler.delay(200);
    return this.asideNames(node);
  }

  private stop(node: SimulatedNode): MemoryDisk {
    return this.piloted.stop(node).disk;
  }

  private replaceDisk(node: SimulatedNode): void {
    this.piloted.cluster.stopNode(node);
    node.wipe();
    this.damageCounts.delete(node);
  }

  private async recover(): Promise<void> {
    const { piloted } = this;
    await piloted.disturb();
    await piloted.settle();
    piloted.cluster.corruptedNodes.clear();
    piloted.cluster.leavingNodes.clear();
  }
}

/** Destroys both meta pages, and what a healing could use instead: the checksum file and the first entries. */
export function rotHeader(node: SimulatedNode): void {
  const { disk } = node.disk;
  for (const position of [16, 4112]) disk.rot(databaseOf(node), position, 1);
  const [segment] = disk.inspect(`${memberDirectory(node)}/wal`, '0000000000000000.wal').keys();
  if (segment !== undefined) disk.damage(segment, 80, new Uint8Array(240).fill(0x55));
  for (const path of disk.inspect(`${memberDirectory(node)}/snap`, 'db.checksums').keys()) disk.cut(path, 0);
}

async function rotMarker(node: SimulatedNode): Promise<void> {
  const { disk } = node.disk;
  removeStamps(node);
  const text = latin1FromBytes(await disk.readFile(databaseOf(node)));
  for (const { index } of text.matchAll(new RegExp(marker, 'g'))) disk.rot(databaseOf(node), index, 1);
}
