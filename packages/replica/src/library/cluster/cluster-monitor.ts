import { PeriodicTask, quorumOf } from '@quorate/base';
import type { NodeContext } from '../node-context.ts';
import { changedUrlAdvice, emptyDirectoryAdvice, lostMajorityAdvice } from '../replica-error.ts';
import type { Address } from '../settings.ts';
import { otherInitialStateError } from '../state/founders.ts';
import { Membership } from '../state/membership.ts';
import { type Description, isOtherCluster } from './description.ts';
import { otherCluster } from './first-start.ts';
import { type Survey, survey, surveyContacts } from './survey.ts';

export interface ClusterMonitorDeps {
  readonly describe: () => Description;
  readonly hasLeader: () => boolean;
  readonly isRecovering: () => boolean;
  readonly isRestoring: () => boolean;
}

const firstWarningChecks = 5;
const warnEveryChecks = 60;

/**
 * Finds out why a node does not work, and stops it when its directory belongs to another cluster than most of its
 * peers.
 */
export class ClusterMonitor {
  private readonly context: NodeContext;
  private readonly deps: ClusterMonitorDeps;
  private readonly task: PeriodicTask;
  private problems: readonly string[] = [];
  private checksWithoutLeader = 0;

  constructor(context: NodeContext, deps: ClusterMonitorDeps) {
    this.context = context;
    this.deps = deps;
    this.task = new PeriodicTask(context.deps.clock, context.settings.electionMs, () => this.run().catch(context.fail));
  }

  /** Compares the directory with the options. @throws ReplicaError replica/other-cluster */
  checkOptions(): void {
    const { deps, settings } = this.context;
    const membership = new Membership(this.deps.describe().members);
    for (const { id, url } of settings.peers) {
      const known = membership.current.find((member) => member.id === id);
      if (known === undefined || known.url === url) continue;
      throw otherCluster(
        `${settings.dataDir} belongs to a cluster in which node ${id} has the URL ${known.url}, not ${url}. ${changedUrlAdvice}`,
      );
    }
    const others = membership.current.filter(({ id }) => id !== settings.id);
    if (
      !settings.join &&
      others.length > 0 &&
      !others.some(({ id }) => settings.peers.some((peer) => peer.id === id))
    ) {
      const message =
        'peers has none of the other members: without its directory, this node may start a second cluster';
      deps.logger.warn(`${message}. Add them to peers, and set join: true`, { ids: others.map(({ id }) => id) });
    }
    const ids = this.strangers().map(({ id }) => id);
    if (ids.length === 0 || ids.includes(settings.id)) return;
    deps.logger.warn('some peers are not known as members; only addMember adds a node to an existing cluster', { ids });
  }

  /**
   * Compares the directory with the other nodes, now and while something is wrong.
   * @throws ReplicaError replica/other-cluster
   */
  async start(): Promise<void> {
    await this.check();
    this.task.start();
  }

  stop(): void {
    this.task.stop();
  }

  /** Returns why calls may get no result. */
  explain(): string {
    const { describe, hasLeader, isRecovering, isRestoring } = this.deps;
    let cause = hasLeader() ? 'the cluster is slow, or has just lost its majority' : 'there is no leader';
    if (isRestoring()) cause = 'this node is restoring a snapshot from the leader, and waits for machine.restore';
    else if (isRecovering())
      cause =
        'this node has lost its directory, and gets the data again once all other nodes run and can elect a leader';
    else if (!describe().members.some(({ id }) => id === this.context.settings.id)) {
      cause = 'this node has no data yet; a new node needs addMember on a node of the cluster';
    }
    return [cause, ...this.problems].join('; ');
  }

  private async run(): Promise<void> {
    const hasLeader = this.deps.hasLeader();
    this.checksWithoutLeader = hasLeader ? 0 : this.checksWithoutLeader + 1;
    if (hasLeader && this.strangers().length === 0) this.problems = [];
    else await this.check();
    await this.checkContacts();
    if (this.checksWithoutLeader % warnEveryChecks === firstWarningChecks)
      this.context.deps.logger.warn(this.explain());
  }

  /** Returns the configured peers that have never been members. */
  private strangers(): Address[] {
    const { members } = this.deps.describe();
    return this.context.settings.peers.filter(({ id }) => !members.some((member) => member.id === id));
  }

  private async check(): Promise<void> {
    const nodes = [...new Membership(this.deps.describe().members).voters, ...this.strangers()];
    const { responses, problems } = await survey(this.context, nodes);
    const own = this.deps.describe();
    const others = responses.filter(({ description }) => isOtherCluster(own, description));
    const mismatch = 'it belongs to another cluster, or was first started with other peers';
    this.problems = [...problems, ...others.map(({ id, url }) => `node ${id} at ${url}: ${mismatch}`)];
    const founders = responses.filter(
      ({ description }) => !isOtherCluster(own, description) && description.initial !== undefined,
    );
    const different = founders.filter(
      ({ description }) => description.initial !== (own.initial ?? description.initial),
    );
    if (different.length >= nodes.length / 2) throw otherInitialStateError(different.map(({ id }) => id));
    const running = others.filter(({ description }) => description.instance !== undefined);
    if (running.length >= quorumOf(nodes.length)) throw this.twoClustersError(running);
  }

  /** Stops a node that has lost its directory and started a cluster of one, when its earlier cluster calls. */
  private async checkContacts(): Promise<void> {
    const contacts = await surveyContacts(this.context);
    const own = this.deps.describe();
    const earlier = contacts.filter(
      ({ description }) => description.clusterId === own.clusterId && isOtherCluster(own, description),
    );
    if (earlier.length > 0 && new Membership(own.members).current.length === 1) throw this.twoClustersError(earlier);
  }

  /** Either side may have the only data, so the advice discards none. */
  private twoClustersError(others: Survey['responses']): Error {
    const ids = others.map(({ id }) => id).join(', ');
    const own = this.deps.describe();
    const commandsOf = ({ position = Infinity, unconfirmed = 0 }: Description) => position + unconfirmed;
    const count = commandsOf(own);
    const theirs = Math.max(...others.map(({ description }) => commandsOf(description)));
    const counts = `This node has ${count} commands${theirs === Infinity ? '' : `, and they have ${theirs}`}.`;
    // Members that have lost their logs do not vote, so this node would find no majority with them.
    const keepOwn = others.some(({ id }) => own.members.some((member) => member.id === id))
      ? `To keep the data of this node, stop all nodes. ${lostMajorityAdvice}`
      : `To keep the data of this node, stop the nodes ${ids}, move their directories aside, start them with join: true, and call addMember for them.`;
    const advice = [
      ...(count > 0 || theirs === 0 ? [keepOwn] : []),
      ...(theirs > 0 || count === 0 ? [emptyDirectoryAdvice] : []),
    ];
    return otherCluster(
      `${this.context.settings.dataDir} belongs to another cluster than the nodes ${ids}. Check dataDir and peers. ${counts} ${advice.join(' ')}`,
    );
  }
}
