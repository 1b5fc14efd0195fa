import { listed } from '@quorate/text-formats';
import type { ClusterView } from '../cluster-view.ts';
import { type Finding, groupsOf, step } from '../finding.ts';
import { type Directory, instanceOf, isFailure, type ListedMember, metricsOf } from '../observations.ts';
import { type Context, shownPath } from './context.ts';
import { followSteps, keepDirectoryFlag, recoverStep } from './replacement.ts';

/** A process or a data directory with the data of one history. */
interface Holder {
  /** Is undefined if the examined members have no instance, and empty if a peer that they refuse has none. */
  readonly instance: string | undefined;
  readonly name: string;
  /** The listed member at whose address the process runs. */
  readonly member?: ListedMember | undefined;
}

/** Takes the place of all advice that discards data. */
export const decideFirstText = 'Discard no data before you have followed the steps of history-mismatch.';

function processes(view: ClusterView): Holder[] {
  const holder = (instance: string | undefined, member: ListedMember | undefined, address: string): Holder => ({
    instance,
    member,
    name: member === undefined ? address : view.nameOf(member.id),
  });
  const own = view.responders.map(({ now, endpoint }) => holder(view.instance, view.memberOf(now.id), endpoint));
  const foreign = view.ofOtherInstances.map(({ now, endpoint }) =>
    holder(instanceOf(now) ?? '', view.memberAtClientUrl(endpoint), endpoint),
  );
  const reported = view.responders
    .flatMap(({ now }) => metricsOf(now)?.otherInstances ?? [])
    .map(({ instance, peerUrl }) => {
      const member = view.members.find(({ peerUrls }) => peerUrls.includes(peerUrl));
      return holder(instance, member, peerUrl);
    });
  return [...own, ...foreign, ...reported];
}

/** A directory matters only for a recovery. An old copy beside a working cluster is no problem. */
function directories({ view, observations }: Context): Holder[] {
  if (!view.isDown) return [];
  const readable = observations.directories.filter((one): one is Directory => !isFailure(one));
  const clusterId = view.clusterId ?? readable[0]?.clusterId;
  const holders = readable.flatMap((one) =>
    one.clusterId === clusterId && one.instance !== undefined ? { instance: one.instance, name: shownPath(one) } : [],
  );
  // Members that show no instance may have that of the directories.
  return view.instance === undefined && groupsOf(holders, ({ instance }) => instance).length < 2 ? [] : holders;
}

/** Groups the holders by their history. The history of the members that the doctor has examined is the first. */
function historiesOf(context: Context): [Holder, ...Holder[]][] {
  const holders = [...processes(context.view), ...directories(context)];
  const isOwn = ([first]: readonly Holder[]) => Number(first === holders[0]);
  return groupsOf(holders, ({ instance }) => instance).sort((a, b) => isOwn(b) - isOwn(a));
}

export const hasOtherHistory = (context: Context): boolean => historiesOf(context).length > 1;

/** Returns the ids of the listed members at whose addresses another history runs or waits. */
export function membersOfOtherHistories(context: Context): bigint[] {
  const others = historiesOf(context).slice(1).flat();
  return [...new Set(others.flatMap(({ member }) => member?.id ?? []))];
}

export function checkHistories(context: Context): Finding[] {
  const histories = historiesOf(context);
  if (histories.length < 2) return [];
  const titleOf = ([{ instance }]: readonly [Holder, ...Holder[]]) =>
    instance ? `instance ${instance}` : 'a history without an instance';
  const sides = histories.map(
    (holders) => `${titleOf(holders)} at ${listed([...new Set(holders.map(({ name }) => name))].sort())}`,
  );
  const details = histories.flatMap((holders) => {
    const urls = [...new Set(holders.flatMap(({ member }) => member?.peerUrls ?? []))].sort();
    return urls.length === 0 ? [] : `The peer URLs of ${titleOf(holders)}: ${urls.join(', ')}`;
  });
  const decide =
    'Decide which history is right. Often volumes were not mounted at a start. If a restore is half done, finish it instead.';
  const stop =
    'Stop ALL members of the other history. Start those that you can give their right directories, and skip the other steps for them.';
  const force =
    'Only if the right history has no majority left, continue with its newest member, which the doctor names when it sees only this history. Stop it';
  return [
    {
      code: 'history-mismatch',
      severity: 'critical',
      summary: `The members have different histories, and refuse each other: ${sides.join('; ')}. The autopilot changes nothing.`,
      members: membersOfOtherHistories(context),
      steps: [
        { ...step(decide), details },
        step(stop),
        recoverStep(force, keepDirectoryFlag),
        ...followSteps(context, context.view.members),
      ],
    },
  ];
}
