// Replaces and removes members. The disruption budget counts pods, and learns of a failure only after several probes.
// So this file also asks each member whether it is ready, and asks the cluster which members it has.
import { isIPv6 } from 'node:net';
import { podNames } from './cluster.mjs';
import { deleteClaim, deletePod, evict, getPod, getStatefulSet, statusOf } from './kubernetes.mjs';
import { PermanentError } from './retry.mjs';

/**
 * @typedef {import('./cluster.mjs').Settings} Settings
 * @typedef {import('./cluster.mjs').WithClient} WithClient
 */

const isReported = (pod) => pod.status.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True');

const hasStarted = (pod) => statusOf(pod)?.started === true;
const isOutdated = ({ metadata }, set) =>
  metadata.labels['controller-revision-hash'] !== set.status.updateRevision && metadata.deletionTimestamp === undefined;
const isNoticed = (set) => set.status.observedGeneration === set.metadata.generation;
const noticeText = 'Waiting for Kubernetes to notice the change.';

/**
 * Returns the outdated pods whose deletion cannot take a majority away, although the disruption budget may refuse it. A
 * member that still starts may vote, so it is among them only if no member has started.
 */
export const failedPods = (pods, set) =>
  pods.filter((pod) => isOutdated(pod, set) && (statusOf(pod)?.state.running === undefined || !pods.some(hasStarted)));

async function replaceFailed(pods, set) {
  const failed = failedPods(pods, set);
  await Promise.all(failed.map(deletePod));
  return failed.length === 0
    ? undefined
    : `Replacing ${failed.map(({ metadata }) => metadata.name).join(', ')}, which did not start.`;
}

export async function isReady(pod) {
  if (pod === undefined || pod.metadata.deletionTimestamp !== undefined || !isReported(pod)) return false;
  const { podIP } = pod.status;
  const url = `http://${isIPv6(podIP) ? `[${podIP}]` : podIP}:2381/readyz`;
  const response = await fetch(url, { signal: AbortSignal.timeout(2_000) }).catch(() => undefined);
  await response?.body?.cancel();
  return response?.ok === true;
}

/**
 * Returns the pods that the values want, and the reason to wait if some of them are not ready.
 * @param {Settings} settings
 */
async function inspectPods(settings) {
  const names = podNames(settings);
  const pods = await Promise.all(names.map(getPod));
  const readiness = await Promise.all(pods.map(isReady));
  const down = names.filter((_, ordinal) => !readiness[ordinal]);
  const waiting = down.length === 0 ? undefined : `Waiting for ${down.join(', ')} to respond with 200 on :2381/readyz.`;
  return { pods: pods.filter(Boolean), waiting };
}

/**
 * Removes the last member whose pod the values do not want. Returns undefined if there is none.
 * @param {import('./cluster.mjs').Client} client
 * @param {Settings} settings
 * @param {Set<number>} leaving has the ordinals whose removal has begun, because a removal may succeed without a
 * response
 */
async function removeSurplusMember(client, { name, replicas }, leaving) {
  const host = new RegExp(`//${name}-(\\d+)\\.${name}-members:`);
  const members = (await client.cluster.members()).map((member) => ({
    ...member,
    ordinal: Number(host.exec(member.peerUrls[0])?.[1]),
  }));
  const stranger = members.find(({ ordinal, isLearner }) => Number.isNaN(ordinal) && !isLearner);
  if (stranger !== undefined)
    throw new PermanentError(
      `The member ${stranger.id.toString(16)} at ${stranger.peerUrls} is no pod of this release, so the job cannot ` +
        'tell whether it is ready. Remove it with `etcdctl member remove`.',
    );
  const gone = [...leaving].find((ordinal) => !members.some((member) => member.ordinal === ordinal));
  if (gone !== undefined) {
    // A later pod of this name could not start with the data of a removed member.
    await deleteClaim(`data-${name}-${gone}`);
    leaving.delete(gone);
    return `Removed the member ${name}-${gone} and its volume.`;
  }
  const [last] = members.filter(({ ordinal }) => ordinal >= replicas).sort((a, b) => b.ordinal - a.ordinal);
  if (last === undefined) return undefined;
  leaving.add(last.ordinal);
  await client.cluster.remove(last.id);
  return `Removing the member ${name}-${last.ordinal}.`;
}

/**
 * Returns a step that removes at most one member. It runs before the StatefulSet deletes all surplus pods at once.
 * @param {Settings} settings
 * @param {WithClient} asRoot
 */
export function shrinkCluster(settings, asRoot) {
  const leaving = new Set();
  let isFirst = true;
  return async () => {
    const set = await getStatefulSet(settings.name);
    if (set === undefined || set.spec.replicas <= settings.replicas) return undefined;
    // An interrupted job may have removed a member, but not its volume.
    for (let ordinal = settings.replicas; isFirst && ordinal < set.spec.replicas; ordinal++) leaving.add(ordinal);
    isFirst = false;
    return (await inspectPods(settings)).waiting ?? asRoot((client) => removeSurplusMember(client, settings, leaving));
  };
}

/**
 * Replaces the outdated pods that do not start. It has finished when no such pod is left.
 * @param {Settings} settings
 */
export async function repairMembers(settings) {
  const set = await getStatefulSet(settings.name);
  if (!isNoticed(set)) return noticeText;
  const { pods, waiting } = await inspectPods(settings);
  if (pods.every((pod) => hasStarted(pod) || !isOutdated(pod, set))) return undefined;
  return (await replaceFailed(pods, set)) ?? waiting;
}

/**
 * Returns a step that stops at most one outdated member. It has finished when all pods are up to date and ready.
 * @param {Settings} settings
 * @param {WithClient} asRoot
 */
export function replaceMembers(settings, asRoot) {
  const { name, replicas, stableSeconds } = settings;
  const leaving = new Set();
  /** @type {number | undefined} */
  let readySinceMs;

  async function replace(pod, advice = '') {
    if (!(await evict(pod))) return `Waiting for the disruption budget to release ${pod.metadata.name}.${advice}`;
    readySinceMs = undefined;
    return `Replacing ${pod.metadata.name}.`;
  }

  return async () => {
    const set = await getStatefulSet(name);
    if (set?.spec.replicas !== replicas)
      throw new PermanentError(`The StatefulSet ${name} no longer has ${replicas} replicas. Run the upgrade again.`);
    if (!isNoticed(set)) return noticeText;
    const { pods, waiting } = await inspectPods(settings);
    readySinceMs = waiting === undefined ? (readySinceMs ?? performance.now()) : undefined;
    const repair = await replaceFailed(pods, set);
    if (repair !== undefined) return repair;
    const outdated = pods.filter((pod) => isOutdated(pod, set));
    // A member that is not ready comes first, because the change may be its repair.
    const broken = outdated.find((pod) => !isReported(pod));
    if (broken !== undefined)
      return replace(broken, ' If the change repairs several members that are down, delete their pods yourself.');
    if (readySinceMs === undefined) return waiting;
    if (performance.now() - readySinceMs < 1000 * stableSeconds) return 'Waiting for all members to stay ready.';
    const removal = await asRoot((client) => removeSurplusMember(client, settings, leaving));
    if (removal !== undefined || outdated.length === 0) return removal;
    // The cluster may have taken seconds to respond.
    return (await inspectPods(settings)).waiting ?? replace(outdated[0]);
  };
}
