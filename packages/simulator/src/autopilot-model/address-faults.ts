import { between, chance, pick } from '@quorate/simulated-io';
import type { SimulatedNode } from '../cluster/simulated-node.ts';
import { memberDirectory, readImage, writeImage } from './disk-image.ts';
import type { PilotedCluster } from './piloted-cluster.ts';

/** A copy that reaches its original stops within this time. */
const detectionMs = 10_000;

/** Moves and copies members of a whole cluster. */
export class AddressFaults {
  private readonly piloted: PilotedCluster;
  private addressCount = 0;

  constructor(piloted: PilotedCluster) {
    this.piloted = piloted;
  }

  /** Starts a copy of a running member at another address. The copy's first requests are delayed or lost. */
  async copy(): Promise<void> {
    const { piloted } = this;
    const { cluster, members, random } = piloted;
    const { scheduler, network } = cluster;
    const [original, copy] = [pick(random, members), cluster.nodes.at(-1) as SimulatedNode];
    const image = await readImage(piloted.stop(original).disk, memberDirectory(original));
    cluster.startNode(original);
    await piloted.settle();
    await writeImage(piloted.replaceVolume(copy, piloted.history).disk, memberDirectory(copy), image);
    [copy.flags, copy.joinToken, copy.movedUrl] = [original.flags, original.joinToken, this.newUrl()];
    const unreachable = pick(random, [[], [original], members]);
    const untilMs = scheduler.nowMs + between(random, 50, 5_000);
    network.cutBetween([copy], unreachable, pick(random, ['drop', 'clog'] as const), untilMs);
    cluster.observer = {
      sent: (node) => piloted.check('copy is silent', node !== copy, `a copy of ${original.name} sends a message`),
      applied() {},
      opened() {},
    };
    // The copy replays entries that its database already has.
    piloted.history.agreement.passed(copy.name, Number.MAX_SAFE_INTEGER);
    cluster.leavingNodes.add(copy);
    cluster.startNode(copy);
    await piloted.until(() => !copy.isAlive, untilMs - scheduler.nowMs + detectionMs);
    piloted.check('copy stops', copy.failureCode === 'config/start', `the copy has ended with ${copy.failureCode}`);
    cluster.stopNode(copy);
    cluster.leavingNodes.delete(copy);
    cluster.observer = undefined;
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
