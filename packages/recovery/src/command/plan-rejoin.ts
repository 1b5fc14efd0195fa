import type { MemberInfo } from '@quorate/api';
import { isStarted, memberIdText } from '@quorate/state-machine';
import { listed } from '@quorate/text-formats';
import { keepFlag } from '../directory/advice.ts';
import type { Space } from '../directory/check-space.ts';
import {
  type Copy,
  damageOf,
  type Findings,
  hasInstanceId,
  isAt,
  isDescribed,
  memberAt,
  nameOfMember,
  newestOf,
  ownerOf,
  type RunningMember,
  urlsOf,
} from './findings.ts';
import { askForChoice, needless, refused, startText, type Verdict } from './verdict.ts';

/** Plans to give up the files for the data of these members, which have a majority. */
export function planRejoin(
  findings: Findings,
  group: readonly RunningMember[],
  space: Space = { ...findings.own.sizes, logBytes: 0 },
): Verdict {
  const { own, ownUrls, advertisedUrls, name, choice, learnersMax } = findings;
  const cluster = newestOf(group) as RunningMember;
  if (isMemberOf(findings, group)) return needless(belongingText(own, cluster.url, group));
  // After a change of the address, only the id shows the former self. A member that responds is never that.
  const moved = cluster.members.find(
    (member) => member.id === own.contents.ids?.memberId && member.name === name && !isAt(member, urlsOf(group)),
  );
  const former = memberAt(cluster.members, ownUrls) ?? (cluster.objection === undefined ? moved : undefined);
  if (former !== undefined && isStarted(former) && former.name !== name && choice === undefined)
    return askForChoice(findings, `The cluster knows this member as ${former.name}, but the flags name it ${name}.`);
  const rest = cluster.members.filter((member) => member !== former);
  const namesake = rest.find((member) => member.name === name && name !== 'default');
  if (namesake !== undefined) {
    const removal = isAt(namesake, urlsOf(group))
      ? 'That member responds, so correct the flags.'
      : `That member does not respond. Correct the flags, or, if it is gone for good, run "quorate ctl member remove ${memberIdText(namesake.id)}".`;
    return refused(`The cluster has a member ${name} at ${namesake.peerUrls}. ${removal}`);
  }
  const instance = group.find(hasInstanceId)?.instance;
  const join = { clusterId: cluster.clusterId, instance, peerUrls: rest.flatMap(({ peerUrls }) => peerUrls) };
  const base = {
    kind: 'plan',
    work: { kind: 'rejoin', join },
    losses: lossesOf(findings, group),
    space,
    next: startText,
  } as const;
  const aside = own.state.kind === 'empty' ? '' : 'set the files of this member aside, and ';
  const joining = `${aside}join the cluster at ${cluster.url} as ${name} (${advertisedUrls})`;
  const wasLearner = (former ?? ownerOf(own))?.isLearner === true;
  // The autopilot would promote a learner.
  if (!wasLearner && former === memberAt(cluster.members, ownUrls) && group.some(({ admits }) => admits))
    return { ...base, summary: `${joining}. The autopilot does that at the next start` };
  const added = former === undefined || isStarted(former) ? undefined : former;
  const learners = rest.filter(({ isLearner }) => isLearner);
  const hasRoom = learners.length < learnersMax || former?.isLearner === true;
  // A new voter counts for the majority before it runs.
  if (added === undefined && !hasRoom && (wasLearner || rest.length - learners.length < 2)) {
    const names = listed(learners.map(nameOfMember));
    const reason = `The cluster has no room for another learner. Start ${names}, and repeat the command when that is a voter. If it stays a learner, run "quorate ctl member remove ${memberIdText((learners[0] as MemberInfo).id)}", and recover it after the voters.`;
    return refused(reason, true);
  }
  const isLearner = added?.isLearner ?? hasRoom;
  // A learner that has never started may be the seat from an interrupted recovery.
  const promotes = isLearner && (added === undefined ? !wasLearner : ownerOf(own)?.isLearner !== true);
  const removed = added === undefined ? former : undefined;
  const place = removed && `, in place of member ${memberIdText(removed.id)} (${removed.name}, ${removed.peerUrls})`;
  const asVoter =
    added === undefined && !isLearner
      ? '. It joins as a voter, because the cluster has no room for another learner'
      : '';
  const role = promotes ? '. The member is a learner until it has the data' : asVoter;
  const voters = rest.filter((member) => !member.isLearner && isAt(member, urlsOf(group)));
  const clientUrls = voters.flatMap((member) => member.clientUrls);
  const replacement = { cluster, clientUrls, removedId: removed?.id, added, isLearner, promotes };
  return { ...base, summary: `${joining}${place ?? ''}${role}`, replacement };
}

/** Without an instance id, the command can find evidence of another history, but cannot always rule one out. */
function belongingText({ layout }: Copy, url: string, group: readonly RunningMember[]): string {
  if (group.some(hasInstanceId)) return 'The cluster has a majority, and this member belongs to it.';
  return `The cluster has a majority, and lists this member. Only if the members have ever started without their data, choose a history first, with ${keepFlag(layout.root)} or ${keepFlag(url)}.`;
}

/** The operator may know that the files differ from the data of members that cannot prove their history. */
const distrustsFiles = ({ own, replaces, choice }: Findings, group: readonly RunningMember[]): boolean =>
  replaces || (choice !== undefined && own.state.kind !== 'empty' && !group.some(hasInstanceId));

/** Tells whether the member only has to start to be part of this cluster. */
function isMemberOf(findings: Findings, group: readonly RunningMember[]): boolean {
  const { own } = findings;
  const { state, contents } = own;
  if (distrustsFiles(findings, group)) return false;
  if (state.kind === 'incomplete' || damageOf(own) !== undefined || contents.mayLackEntries) return false;
  if (contents.record?.successor !== undefined || group.some(({ objection }) => objection !== undefined)) return false;
  const lastIndex = contents.last?.index ?? Infinity;
  if (group.some(({ acknowledgedIndex = 0 }) => acknowledgedIndex > lastIndex)) return false;
  const id = state.kind === 'empty' ? state.join?.seat?.memberId : contents.ids?.memberId;
  return newestOf(group)?.members.some((member) => member.id === id && isDescribed(findings, member)) === true;
}

function lossesOf(findings: Findings, group: readonly RunningMember[]): string[] {
  const { own } = findings;
  const cluster = newestOf(group) as RunningMember;
  const emptiness = cluster.revision === 1 ? ['That cluster has no keys.'] : [];
  if (own.state.kind === 'empty')
    return [
      ...emptiness,
      'If the files of this member are only elsewhere, such as on a volume that is not mounted, they become useless.',
    ];
  const isKnown = group.every(({ objection }) => objection === undefined);
  const isListed = cluster.members.some(({ id }) => id === own.contents.ids?.memberId);
  if (isKnown && isListed && !distrustsFiles(findings, group)) return emptiness;
  return [
    ...emptiness,
    'The cluster does not get keys that only this directory has. They stay in the files that are set aside.',
  ];
}
