import { between, chance, pick } from '@quorate/simulated-io';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { type Image, memberDirectory, readImage, writeImage } from './disk-image.ts';
import { disturbanceMsMax, type PilotedCluster } from './piloted-cluster.ts';

/** A copy that reaches its original stops within this time. */
const detectionMs = 10_000;

/** Moves and copies members of a whole cluster. */
export class AddressFaults {
  private readonly piloted: PilotedCluster;
  private addressCount = 0;

  constructor(piloted: PilotedCluster) {
    this.piloted = piloted;
  }

  /** Starts a copy of a running member at another address. */
  async copy(): Promise<void> {
    const { piloted } = this;
    const original = pick(piloted.random, piloted.members);
    const image = await readImage(piloted.stop(original).disk, memberDirectory(original));
    piloted.cluster.startNode(original);
    await piloted.settle();
    await this.runCopy(original, image, this.newUrl(), true);
  }

  /** Moves a member, and then starts its old directory at its old address. That directory has the old member list. */
  async oldMachine(): Promise<void> {
    const { piloted } = this;
    const original = pick(piloted.random, piloted.members);
    const { url } = original;
    const image = await readImage(piloted.stop(original).disk, memberDirectory(original));
    await this.restartAt(new Map([[original, this.newUrl()]]));
    await this.runCopy(original, image, url, false);
  }

  /**
   * The first requests of the copy are delayed or lost.
   * @param knowsOfMove the list of the copy has another address than `url`
   */
  private async runCopy(original: SimulatedNode, image: Image, url: string, knowsOfMove: boolean): Promise<void> {
    const { piloted } = this;
    const { cluster, members, random } = piloted;
    const { scheduler, network, onReceived } = cluster;
    const copy = cluster.nodes.at(-1) as SimulatedNode;
    // No check finds an original that has crashed or is cut off, so the earlier faults must have ended.
    for (const { disk } of members) disk.plannedFaults.length = 0;
    await scheduler.delay(disturbanceMsMax);
    await piloted.settle();
    await writeImage(piloted.replaceVolume(copy, piloted.history).disk, memberDirectory(copy), image);
    [copy.flags, copy.joinToken, copy.movedUrl] = [original.flags, original.joinToken, url];
    const unreachable = pick(random, [[], [original], members]);
    const untilMs = scheduler.nowMs + between(random, 50, 5_000);
    network.cutBetween([copy], unreachable, pick(random, ['drop', 'clog'] as const), untilMs);
    const checkSilence = (holds: boolean, verb: string) =>
      piloted.check('copy is silent', holds, `a copy of ${original.name} ${verb} a message`);
    cluster.observer = {
      sent: (node) => checkSilence(node !== copy || !knowsOfMove, 'sends'),
      applied() {},
      opened() {},
    };
    cluster.onReceived = (from, to, senderOpenedMs) => {
      checkSilence(from !== copy.disk, 'delivers');
      onReceived(from, to, senderOpenedMs);
    };
    // The copy replays entries that its database already has.
    piloted.history.agreement.passed(copy.name, Number.MAX_SAFE_INTEGER);
    cluster.leavingNodes.add(copy);
    cluster.startNode(copy);
    await piloted.until(() => !copy.isAlive, untilMs - scheduler.nowMs + detectionMs);
    piloted.check('copy stops', copy.failureCode === 'config/start', `the copy has ended with ${copy.failureCode}`);
    cluster.stopNode(copy);
    cluster.leavingNodes.delete(copy);
    [cluster.observer, cluster.onReceived] = [undefined, onReceived];
    await this.whenListed();
  }

  move(): Promise<void> {
    const { members, random } = this.piloted;
    return this.restartAt(new Map([[pick(random, members), this.newUrl()]]));
  }

  swap(): Promise<void> {
    const { members, random } = this.piloted;
    const one = pick(random, members);
    const other = pick(
      random,
      members.filter((node) => node !== one),
    );
    return this.restartAt(
      new Map([
        [one, other.url],
        [other, one.url],
      ]),
    );
  }

  /** A member that stays away for long may need a snapshot, which the leader sends to the listed address. */
  private async restartAt(urls: ReadonlyMap<SimulatedNode, string>): Promise<void> {
    const { piloted } = this;
    const { cluster, random } = piloted;
    for (const node of urls.keys()) piloted.stop(node);
    for (const [node, url] of urls) {
      node.movedUrl = url;
      const delayMs = between(random, 0, chance(random, 0.3) ? 15_000 : 1_000);
      cluster.scheduler.after(delayMs, () => cluster.startNode(node));
    }
    await piloted.disturb();
    await this.whenListed();
  }

  /** Waits until all members list each member at its address. */
  private async whenListed(): Promise<void> {
    const { piloted } = this;
    const isListed = ({ member, url }: SimulatedNode) =>
      piloted.members.every((other) => String(other.member?.cluster.member(member?.memberId ?? 0n)?.peerUrls) === url);
    await piloted.until(() => piloted.members.every(isListed));
    await piloted.settle();
  }

  private newUrl(): string {
    return `http://localhost:${14_000 + this.addressCount++}`;
  }
}
