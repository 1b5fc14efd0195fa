import { humanBytes } from '@quorate/base';
import { chance, pick } from '@quorate/simulated-io';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { electionMs, type PilotedCluster, quotaBytes } from './piloted-cluster.ts';

/** Even an empty database is larger. */
const tinyQuotaBytes = 1024;
/** The live data fits into this quota, but the history does not. */
const smallQuotaBytes = quotaBytes / 2;

const otherFlags = ['--max-txn-ops=64', '--max-request-bytes=1000000', '--auth-token-ttl=60', '--memory-limit=1GiB'];

/**
 * Runs one member with other settings than the rest. The writer checks meanwhile that no write fails for lack of space.
 */
export class DifferingSettings {
  private readonly piloted: PilotedCluster;
  /** This node has a smaller quota than the others. */
  private small: SimulatedNode | undefined;

  constructor(piloted: PilotedCluster) {
    this.piloted = piloted;
  }

  /** Checks the log line of an action of the autopilot. */
  observe(node: SimulatedNode, line: string): void {
    if (this.small === undefined || !line.includes('compacts history that is less')) return;
    const isForOwnQuota = node === this.small && !line.includes(`quota of ${humanBytes(quotaBytes)}`);
    this.piloted.check('smaller limit', !isForOwnQuota, `a smaller quota compacts for all: ${line}`);
  }

  /** Restarts a voter with a smaller quota and one more differing setting, and then with its usual flags. */
  async restartVoter(): Promise<void> {
    const { piloted } = this;
    const node = pick(piloted.random, piloted.members);
    const usual = node.flags;
    const flags = [`--quota-backend-bytes=${smallQuotaBytes}`, pick(piloted.random, otherFlags)];
    this.restart(node, [...usual, ...flags]);
    this.small = node;
    await this.expectDifferences(flags);
    await piloted.disturb();
    await piloted.cluster.scheduler.delay(10 * electionMs);
    await this.correct(node, usual);
  }

  /** Starts a new member whose quota cannot hold the data. It may become a voter only with the usual quota. */
  async join(node: SimulatedNode): Promise<void> {
    const { piloted } = this;
    const usual = node.flags;
    const flags = [`--quota-backend-bytes=${tinyQuotaBytes}`];
    node.flags = [...usual, ...flags];
    this.small = node;
    piloted.members.push(node);
    piloted.cluster.startNode(node);
    if (chance(piloted.random, 0.5)) await piloted.disturb();
    // A learner serves clients once its autopilot has decided on the promotion.
    await piloted.until(() => node.isServing);
    await this.expectDifferences(flags);
    await piloted.cluster.scheduler.delay(10 * electionMs);
    const id = node.member?.memberId;
    const isVoter = piloted.members.some(({ member }) => member?.cluster.voters.some((voter) => voter.id === id));
    piloted.check('smaller limit', !isVoter, `${node.name} is a voter, although it cannot hold the data`);
    await this.correct(node, usual);
  }

  private restart(node: SimulatedNode, flags: readonly string[]): void {
    this.piloted.stop(node);
    node.flags = flags;
    this.piloted.cluster.startNode(node);
  }

  private async correct(node: SimulatedNode, usual: readonly string[]): Promise<void> {
    this.restart(node, usual);
    this.small = undefined;
    await this.piloted.settle();
    await this.expectDifferences([]);
  }

  /** Waits until each member reports exactly the settings of these flags. */
  private async expectDifferences(flags: readonly string[]): Promise<void> {
    const { piloted } = this;
    const expected = String(flags.map((flag) => flag.slice(2, flag.indexOf('='))).sort());
    const reported = ({ metrics }: SimulatedNode) =>
      String(
        [...(metrics?.expose() ?? '').matchAll(/^quorate_setting_differs\{setting="(.*)"\} 1$/gm)]
          .map(([, name]) => name)
          .sort(),
      );
    const agree = await piloted.until(() => piloted.members.every((node) => reported(node) === expected), 60_000);
    piloted.check(
      'settings',
      agree,
      `expected [${expected}], but the members report ${piloted.members.map(reported).join(' / ')}`,
    );
  }
}
