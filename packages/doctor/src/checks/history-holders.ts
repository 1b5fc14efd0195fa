import type { History } from '@quorate/api';
import { shownName } from '@quorate/text-formats';
import { type ClusterView, factsOf, foreignPeersOf, programOf } from '../cluster-view.ts';
import { type Step, step } from '../finding.ts';
import {
  type Directory,
  historyOfDirectory,
  isFailure,
  type ListedMember,
  metricsOf,
  type Responder,
} from '../observations.ts';
import { areRivals, combinedHistory, groupByHistory, isSameAddress } from '../two-histories.ts';
import { type Context, shownPath } from './context.ts';

/** A process or a data directory with the data of one history. */
export interface Holder {
  readonly history: History;
  readonly name: string;
  /** The member of the examined cluster at whose address the process runs. */
  readonly member?: ListedMember | undefined;
  readonly peerUrls?: readonly string[] | undefined;
  /** Is undefined unless the doctor has reached the process. */
  readonly endpoint?: string | undefined;
  readonly isEtcd?: boolean | undefined;
}

/** Takes the place of all advice that discards data. */
export const decideFirst: Step = step('Discard no data before you have followed the steps of history-mismatch.');

function holderOf(responder: Responder, history: History, member: ListedMember | undefined): Holder {
  const { endpoint, memberId, members } = factsOf(responder);
  const entry = member ?? members.find(({ id }) => id === memberId);
  const isEtcd = programOf(responder) === 'etcd';
  return { history, name: shownName(entry?.name || endpoint), member, peerUrls: entry?.peerUrls, endpoint, isEtcd };
}

/** Returns the processes with other histories that the doctor has reached, or that the members report. */
function otherProcesses(view: ClusterView): Holder[] {
  const reached = view.rivals.map((one) => {
    const { endpoint, history } = factsOf(one);
    const member = view.members.find(({ clientUrls }) => clientUrls.some((url) => isSameAddress(url, endpoint)));
    return holderOf(one, history, member);
  });
  const reported = view.responders.flatMap((one) => [
    ...(metricsOf(one.now)?.otherInstances ?? []).map(({ instance, peerUrl }) => ({
      history: { clusterId: view.history.clusterId, instance: instance || undefined },
      peerUrl,
      isEtcd: false,
    })),
    ...foreignPeersOf(one),
  ]);
  const unreached = reported
    .filter(({ peerUrl }) => !reached.some(({ peerUrls }) => peerUrls?.includes(peerUrl)))
    .map(({ history, peerUrl, isEtcd }) => {
      const member = view.members.find(({ peerUrls }) => peerUrls.includes(peerUrl));
      return { history, name: shownName(member?.name || peerUrl), member, peerUrls: [peerUrl], isEtcd };
    });
  return [...reached, ...unreached];
}

/** A directory matters only for a recovery. An old copy beside a working cluster is no problem. */
function directories({ view, observations }: Context): Holder[] {
  const readable = observations.directories.filter((one): one is Directory => !isFailure(one));
  return view.isDown ? readable.map((one) => ({ history: historyOfDirectory(one), name: shownPath(one) })) : [];
}

/** Groups the holders by their history. The history of the members that the doctor has examined is the first. */
export function historiesOf(context: Context): Holder[][] {
  const { view } = context;
  const examined = view.responders.map((one) => holderOf(one, view.history, view.memberOf(one.now.id)));
  const [own = [], ...others] = groupByHistory([...examined, ...directories(context)]);
  const rivals = others.filter((group) => areRivals(combinedHistory(own), combinedHistory(group)));
  return [own, ...groupByHistory([...otherProcesses(view), ...rivals.flat()])];
}

export const hasOtherHistory = (context: Context): boolean => historiesOf(context).length > 1;

/** Returns the ids of the listed members at whose addresses another history runs or waits. */
export function membersOfOtherHistories(context: Context): bigint[] {
  const others = historiesOf(context).slice(1).flat();
  return [...new Set(others.flatMap(({ member }) => member?.id ?? []))];
}
