import { delay } from '@quorate/base';
import type { NodeContext } from '../node-context.ts';
import { onlyMachineAdvice, ReplicaError } from '../replica-error.ts';
import type { Address } from '../settings.ts';
import { hashOf, Membership } from '../state/membership.ts';
import { checkOwner, recoveryInstance, storedPositionOf } from '../state/stored-position.ts';
import { survey, surveyContacts } from './survey.ts';

/** The metadata of the log, as JSON. */
export interface Identity extends Address {
  /** It is 2 for a recovered node, whose initial state a preview build would replace with that of the machine. */
  readonly format: 1 | 2;
  readonly cluster: string;
  readonly clusterId: string;
  /** The instance of the running cluster that this node has joined. Earlier builds have not recorded it. */
  readonly instance?: string | undefined;
  /** The members at the first start of this node. */
  readonly firstPeers: readonly Address[];
  /** The log begins with one entry for each of `firstPeers`. Otherwise the node gets all entries from the leader. */
  readonly isFounder: boolean;
}

const warnEveryAttempts = 50;
/** Running nodes try to reach each of their members ten times a second. */
const contactWaitMs = 300;

/** Decides for a node without a log whether it starts a cluster or joins one. */
export async function findIdentity(context: NodeContext): Promise<Identity> {
  const { deps, settings, user } = context;
  const { id, url, peers, cluster } = settings;
  const own = { format: 1, id, url, cluster } as const;
  // The directory of a machine that has run in a cluster is lost, or only not mounted.
  const stored = storedPositionOf(user.machine);
  const hasRun = !settings.join && stored.instance !== '';
  for (let attempt = 1; ; attempt++) {
    const { responses, problems } = await survey(context, peers);
    // The first node of a cluster that has grown may still have only itself in its options.
    if (peers.length === 1) await delay(deps.clock, contactWaitMs);
    const contacts = responses.some(({ description }) => description.instance) ? [] : await surveyContacts(context);
    user.checkRunning();
    const running = [...responses, ...contacts].filter(({ description }) => description.instance !== undefined);
    const [first] = running;
    if (first !== undefined) {
      const { description } = first;
      const other = running.find((each) => each.description.instance !== description.instance);
      if (other !== undefined) throw otherCluster(`the nodes ${first.id} and ${other.id} belong to different clusters`);
      if (description.cluster !== cluster) {
        throw otherCluster(
          `node ${first.id} at ${first.url} belongs to the cluster ${JSON.stringify(description.cluster)}, not ${JSON.stringify(cluster)}. ` +
            'If this node is not one of its members, use another address',
        );
      }
      checkOwner(stored, description, `that of node ${first.id}`);
      const membership = new Membership(description.members);
      checkOwnAddress(membership, own, `the cluster of ${first.url}`);
      const { clusterId, instance } = description;
      return { ...own, clusterId, instance, firstPeers: membership.current, isFounder: false };
    }
    if (!settings.join && !hasRun) {
      return {
        ...own,
        clusterId: String(hashOf(JSON.stringify([cluster, peers]))),
        firstPeers: peers,
        isFounder: true,
      };
    }
    if (hasRun && attempt % warnEveryAttempts === 1) {
      const text = `the machine has the state of a cluster, but ${settings.dataDir} is empty, so this node waits for that cluster`;
      const advice =
        stored.instance === recoveryInstance
          ? 'A recovery may not have finished: call recoverReplica again.'
          : onlyMachineAdvice;
      deps.logger.warn(`${text}. Check dataDir and its volume. ${advice}`);
    }
    if (attempt % warnEveryAttempts === 0) deps.logger.warn('waiting for a running cluster to join', { problems });
    await delay(deps.clock, 2 * settings.heartbeatMs);
  }
}

export const otherCluster = (message: string): ReplicaError => new ReplicaError('replica/other-cluster', message);

export const removedError = (id: string): ReplicaError =>
  new ReplicaError(
    'replica/removed',
    `node ${id} was removed from the cluster; to add it again, use a new id and an empty directory`,
  );

function checkOwnAddress(membership: Membership, { id, url }: Address, where: string): void {
  const known = membership.get(id);
  if (known?.stage === 'removed') throw removedError(id);
  if (known !== undefined && known.url !== url)
    throw otherCluster(`in ${where}, node ${id} has the URL ${known.url}, not ${url}`);
}
