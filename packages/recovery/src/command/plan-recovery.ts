import type { MemberInfo } from '@quorate/api';
import { quorumOf } from '@quorate/base';
import { isStarted, memberIdText } from '@quorate/state-machine';
import { listed, shellWord } from '@quorate/text-formats';
import { bootstrapTerm } from '../directory/inspect-directory.ts';
import type { Progress, Source, Work } from '../directory/recovery-file.ts';
import {
  type Copy,
  damageOf,
  type Findings,
  memberAt,
  nameAt,
  nameOfMember,
  type RunningMember,
  withData,
} from './findings.ts';

/** The change of the members with which a cluster gives this member a seat. */
export interface Replacement {
  readonly cluster: RunningMember;
  /** The client URLs of the voters that have responded as members of this cluster. */
  readonly clientUrls: readonly string[];
  readonly removedId: bigint | undefined;
  /** The cluster already lists a member that has never started, which this member can become. */
  readonly added: MemberInfo | undefined;
  readonly isLearner: boolean;
  readonly promotes: boolean;
}

export interface Plan {
  readonly kind: 'plan';
  readonly summary: string;
  readonly losses: readonly string[];
  /** Tells the operator what to do afterwards. */
  readonly next: string;
  readonly work: Work;
  readonly replacement?: Replacement | undefined;
  /** The plan finishes this earlier one. */
  readonly progress?: Progress | undefined;
}

export type Verdict =
  | Plan
  | { readonly kind: 'needless'; readonly reason: string }
  /** `mayPass` means that the reason normally ends within seconds. */
  | { readonly kind: 'refused'; readonly reason: string; readonly mayPass: boolean };

const refused = (reason: string, mayPass = false): Verdict => ({ kind: 'refused', reason, mayPass });
const needless = (reason: string): Verdict => ({ kind: 'needless', reason });
const keepFlag = (value: string): string => `--keep=${shellWord(value)}`;
const startText = 'Start this member as usual.';
const backupText = 'To restore a saved snapshot, add --keep=FILE.';

/** Chooses the one recovery that the findings justify. Where they allow several, the operator must choose. */
export function planRecovery(findings: Findings): Verdict {
  const { own, choice, others, ownUrls } = findings;
  const twin = others.find(({ url, kind }) => ownUrls.includes(url) && (kind === 'running' || kind === 'waiting'));
  if (twin !== undefined) return refused(`This member still runs at ${twin.url}. Stop it first.`);
  const progress = own.state.kind === 'incomplete' ? own.state.progress : undefined;
  if (progress !== undefined && (choice === undefined || choice.text === progress.keep))
    return resume(findings, progress);
  if (choice === undefined) return planWithoutChoice(findings);
  if (choice.kind === 'directory') return continueWith(findings, choice.copy);
  if (choice.kind === 'snapshot') return restore(findings, choice.copy, { snapshotPath: choice.copy.layout.database });
  const named = withData(others).find(({ url }) => url === choice.url);
  if (named === undefined) return refused(`No member with data responds at ${choice.url}.`, true);
  const group = withData(others).filter((one) => isSameCluster(one, named));
  if (!isAlive(group))
    return refused(`The cluster at ${choice.url} has no majority. Recover its newest member first, and start it.`);
  return isMemberOf(findings, group)
    ? needless(`This member belongs to that cluster. ${startText}`)
    : rejoin(findings, group);
}

function planWithoutChoice(findings: Findings): Verdict {
  const { own, compared, others } = findings;
  const { state, contents } = own;
  const running = withData(others);
  const related = running.filter(({ objection }) => objection === undefined);
  if (compared.length > 0) return askForChoice(findings, 'Choose the copy whose keys you want to keep.');
  if (state.kind === 'incomplete' && state.program === 'restore')
    return askForChoice(findings, 'Run the interrupted restore again, or choose other data.');
  const [first] = related;
  const isDivided = first !== undefined && related.some((one) => !isSameCluster(one, first));
  if (isDivided || (related.length < running.length && !isAlive(related)))
    return askForChoice(findings, 'There may be two histories, and only you know which one is right.');
  if (isAlive(related)) {
    if (!isMemberOf(findings, related)) return rejoin(findings, related);
    return needless(`The cluster has a majority, and this member belongs to it. ${startText}`);
  }
  if (findings.replaces) return refused('--replace needs a cluster with a majority, and none responds.');
  if (state.kind === 'empty') {
    return refused(
      `${own.layout.root} has no data, and no cluster with a majority responds. Check the flags and the mount of the directory. ` +
        `If another member has the data, recover that member first, and then add --keep=PEER-URL here. ${backupText}`,
    );
  }
  const isAlone = contents.members.length <= 1 && others.length === 0;
  if ((damageOf(own) !== undefined || !isListed(own) || contents.mayLackEntries) && !isAlone) {
    return refused(
      'This member cannot start with its files, and no cluster with a majority responds. Start or recover the other members first. ' +
        `Only if none has the data, add ${keepFlag(own.layout.root)} to use what is left here. ${backupText}`,
    );
  }
  return continueWith(findings, own);
}

function askForChoice({ own, compared, others }: Findings, reason: string): Verdict {
  const copies = [own, ...compared].filter(({ contents }) => contents.database !== undefined || contents.hasWholeLog);
  const clusters = withData(others).filter((one, i, all) => all.findIndex((each) => isSameCluster(one, each)) === i);
  const choices = [
    ...copies.map(({ layout }) => `${keepFlag(layout.root)} continues with that directory`),
    ...clusters.map(({ url, revision }) => `${keepFlag(url)} joins that cluster${revision === 1 ? ', which has no keys' : ''}`),
    '--keep=FILE restores a saved snapshot',
  ];
  return refused([`${reason} Repeat the command with one of these flags:`, ...choices].join('\n  '));
}

/** A member without an instance id, such as etcd, fits every cluster with its cluster id. */
function isSameCluster(one: RunningMember, other: RunningMember): boolean {
  const ids = [one.instance?.id, other.instance?.id];
  return one.clusterId === other.clusterId && (ids.includes(undefined) || ids[0] === ids[1]);
}

/** Returns the member with the newest list. */
const newestOf = (group: readonly RunningMember[]): RunningMember | undefined =>
  group.find(({ hasMajority }) => hasMajority) ?? group.toSorted((a, b) => (b.revision ?? 0) - (a.revision ?? 0))[0];

/** Tells whether the members at these URLs are a majority of a list. */
function areMajority(members: readonly MemberInfo[], urls: readonly string[]): boolean {
  const voters = members.filter(({ isLearner }) => !isLearner);
  return voters.filter((voter) => memberAt([voter], urls) !== undefined).length >= quorumOf(voters.length);
}

/** etcd 3.4 cannot confirm a majority, and neither can a cluster during an election. */
function isAlive(group: readonly RunningMember[]): boolean {
  const urls = group.map(({ url }) => url);
  return group.some(({ hasMajority }) => hasMajority) || areMajority(newestOf(group)?.members ?? [], urls);
}

const ownMemberOf = ({ contents }: Copy): MemberInfo | undefined =>
  contents.members.find(({ id }) => id === contents.ids?.memberId);

/** The database of a member that has just started has no members yet. */
const isListed = (copy: Copy): boolean => copy.contents.members.length === 0 || ownMemberOf(copy) !== undefined;

/** Tells whether the member only has to start to be part of this cluster. */
function isMemberOf({ own, replaces }: Findings, group: readonly RunningMember[]): boolean {
  const { state, contents } = own;
  if (replaces) return false;
  if (state.kind === 'incomplete' || damageOf(own) !== undefined || contents.mayLackEntries) return false;
  if (group.some(({ objection }) => objection !== undefined)) return false;
  const id = state.kind === 'empty' ? state.join?.seat?.memberId : contents.ids?.memberId;
  return newestOf(group)?.members.some((member) => member.id === id) === true;
}

function rejoin(findings: Findings, group: readonly RunningMember[]): Verdict {
  const { own, ownUrls, name, choice, learnersMax } = findings;
  const cluster = newestOf(group) as RunningMember;
  const isRelated = cluster.objection === undefined;
  const former =
    memberAt(cluster.members, ownUrls) ??
    cluster.members.find(({ id }) => isRelated && id === own.contents.ids?.memberId);
  if (former !== undefined && isStarted(former) && former.name !== name && choice === undefined)
    return askForChoice(findings, `The cluster knows this member as ${former.name}, but the flags name it ${name}.`);
  const rest = cluster.members.filter((member) => member !== former);
  const namesake = rest.find((member) => member.name === name && name !== 'default');
  if (namesake !== undefined) {
    return refused(
      `The cluster has a member ${name} at ${namesake.peerUrls}. Correct the flags, or run "quorate ctl member remove ${memberIdText(namesake.id)}".`,
    );
  }
  const instance = group.find((one) => one.instance?.id !== undefined)?.instance;
  const join = { clusterId: cluster.clusterId, instance, peerUrls: rest.flatMap(({ peerUrls }) => peerUrls) };
  const base = { kind: 'plan', work: { kind: 'rejoin', join }, losses: lossesOfRejoin(findings, group) } as const;
  const aside = own.state.kind === 'empty' ? '' : 'set the files of this member aside, and ';
  const where = `the cluster at ${cluster.url}`;
  const wasLearner = (former ?? ownMemberOf(own))?.isLearner === true;
  // The autopilot would promote a learner.
  if (!wasLearner && group.some(({ admits }) => admits))
    return { ...base, summary: `${aside}let the autopilot join ${where} at the next start`, next: startText };
  const added = former === undefined || isStarted(former) ? undefined : former;
  const learners = rest.filter(({ isLearner }) => isLearner);
  const hasRoom = learners.length < learnersMax;
  // A new voter counts for the majority before it runs.
  if (added === undefined && !hasRoom && rest.length - learners.length < 2) {
    const names = listed(learners.map(nameOfMember));
    const reason = `The cluster has no room for another learner. Start ${names}, and repeat the command when that is a voter.`;
    return refused(reason, true);
  }
  const isLearner = added?.isLearner ?? (hasRoom || wasLearner);
  // A learner that has never started may be the seat from an interrupted recovery.
  const promotes = isLearner && (added === undefined ? !wasLearner : ownMemberOf(own)?.isLearner !== true);
  const removedId = added === undefined ? former?.id : undefined;
  const how = removedId === undefined ? 'add this member to' : `replace its id ${memberIdText(removedId)} in`;
  const role = promotes ? ', as a learner that becomes a voter when it has the data' : '';
  const voters = rest.filter(
    (member) =>
      !member.isLearner &&
      memberAt(
        [member],
        group.map(({ url }) => url),
      ),
  );
  const replacement = {
    cluster,
    clientUrls: voters.flatMap(({ clientUrls }) => clientUrls),
    removedId,
    added,
    isLearner,
    promotes,
  };
  return { ...base, summary: `${aside}${how} ${where}${role}`, next: startText, replacement };
}

function lossesOfRejoin({ own, replaces }: Findings, group: readonly RunningMember[]): string[] {
  if (own.state.kind === 'empty')
    return [
      'The files of this member become useless if they are only elsewhere, such as on a volume that is not mounted.',
    ];
  const isKnown = group.every(({ objection }) => objection === undefined);
  const isFormer = newestOf(group)?.members.some(({ id }) => id === own.contents.ids?.memberId) !== true;
  if (isKnown && !isFormer && !replaces) return [];
  const emptiness = newestOf(group)?.revision === 1 ? ['That cluster has no keys.'] : [];
  return [...emptiness, 'The cluster does not get keys that only this directory has. They stay in the files that are set aside.'];
}

/** Plans to continue with the files of a directory, as much of them as is usable. */
function continueWith(findings: Findings, copy: Copy): Verdict {
  const { own, choice, others, ownUrls, name } = findings;
  const { state, contents, layout } = copy;
  const source = copy === own ? 'own' : layout;
  if (state.kind === 'incomplete') return askForChoice(findings, `${layout.root} is incomplete.`);
  const related = withData(others).filter(({ objection }) => objection === undefined);
  const self = ownMemberOf(copy);
  const isOwnMember = self === undefined ? isListed(copy) : self.name === name || memberAt([self], ownUrls) === self;
  if (!isOwnMember && choice === undefined && self !== undefined)
    return refused(`${layout.root} has the data of ${nameOfMember(self)}, but the flags name the member ${name}.`);
  const isIntact = contents.damage === undefined && contents.last !== undefined && isOwnMember;
  const members = contents.members.length > 0 ? contents.members : (newestOf(related)?.members ?? []);
  const urls = [...related.map(({ url }) => url), ...(self?.peerUrls ?? ownUrls)];
  const hasMajority = isAlive(related) || areMajority(members, urls);
  if (copy === own && isIntact && hasMajority) {
    if (state.kind !== 'damaged')
      return needless(`The files are usable, and this member completes a majority. ${startText}`);
    const work = { kind: 'continue', rebuilds: false, forces: false } as const;
    const losses = related.length === 0 ? [] : ['If the running members have the wrong data, stop them first.'];
    return { kind: 'plan', summary: 'let this member use its files again', losses, next: startText, work };
  }
  const living = isAlive(related) ? newestOf(related) : undefined;
  if (living !== undefined) {
    return refused(
      `The cluster of that directory runs with a majority, and has its writes. Add ${keepFlag(living.url)} to join it. To go back to the directory, stop all members first.`,
    );
  }
  const hasLed = (contents.last?.term ?? contents.database?.appliedTerm ?? 0) > bootstrapTerm;
  if (!contents.hasWrites && !(hasLed && choice !== undefined))
    return refused(
      `${layout.root} has no keys, so the cluster would be empty. Check the flags and the mounts. ${backupText}`,
    );
  const obstacle = choice === undefined ? objectToOwnCluster(findings, related) : undefined;
  if (obstacle !== undefined) return refused(obstacle);
  const rebuilds = contents.damage?.place === 'database' && contents.hasWholeLog;
  if (!isIntact && !rebuilds) {
    if (contents.database !== undefined && contents.damage?.place !== 'database')
      return restore(findings, copy, source);
    return refused(`The database in ${layout.root} is lost, and the log cannot rebuild it. ${backupText}`);
  }
  const work = {
    kind: 'continue',
    source: copy === own && !rebuilds ? undefined : source,
    rebuilds,
    forces: true,
  } as const;
  const files = rebuilds ? `a database that is rebuilt from the log in ${layout.wal}` : `the data in ${layout.root}`;
  const lacking = contents.mayLackEntries ? ['This log may lack writes that the member has acknowledged.'] : [];
  return newCluster(findings, copy, { summary: `continue with ${files}`, losses: lacking, work });
}

/** Returns why this member must not become a cluster of its own, unless the operator chooses that. */
function objectToOwnCluster(findings: Findings, related: readonly RunningMember[]): string | undefined {
  const { own, others } = findings;
  const unclear = others.find(({ kind }) => kind === 'unclear');
  const anyway = `To continue with this member anyway, add ${keepFlag(own.layout.root)}.`;
  if (unclear !== undefined) {
    return `${nameAt(findings, unclear.url)} may still run: it accepts connections at ${unclear.url}. Wait for it, stop it, or correct the peer certificates. ${anyway}`;
  }
  const newer = related.find((other) => isNewer(other, own));
  if (newer === undefined) return undefined;
  return `${nameAt(findings, newer.url)} has newer data. Stop that member, and run this command there. ${anyway}`;
}

/** Logs compare as in an election. etcd tells only its revision. */
function isNewer({ last, revision }: RunningMember, { contents }: Copy): boolean {
  if (last === undefined || contents.last === undefined) return (revision ?? 0) > (contents.database?.revision ?? 0);
  return (last.term - contents.last.term || last.index - contents.last.index) > 0;
}

function restore(findings: Findings, copy: Copy, source: Source | { readonly snapshotPath: string }): Verdict {
  const { damage, database } = copy.contents;
  const { database: path } = copy.layout;
  if (database === undefined) return refused(`${path} is no usable database: ${damage?.text ?? 'it is empty'}`);
  const losses = [
    `Writes after revision ${database.revision} are lost.`,
    ...(damage?.place === 'log' ? ['If the log is only elsewhere, correct --wal-dir or its mount instead.'] : []),
    'The revision jumps by a billion, so that clients read all keys again.',
  ];
  const summary = `start a new cluster with the keys in ${path}`;
  return newCluster(findings, copy, { summary, losses, work: { kind: 'restore', source } });
}

/** Completes a plan after which this member is the only one. */
function newCluster(findings: Findings, copy: Copy, plan: Pick<Plan, 'summary' | 'losses' | 'work'>): Plan {
  const { own, others: rest } = findings;
  const namesOf = (members: readonly { url: string }[]) =>
    listed([...new Set(members.map(({ url }) => nameAt(findings, url)))]);
  const onlyOf = (members: readonly { url: string }[]) =>
    `Writes that only ${namesOf(members)} ${members.length === 1 ? 'has' : 'have'}`;
  const unseen = rest.filter(({ kind }) => kind === 'gone' || kind === 'unclear');
  const serving = withData(rest).filter(({ hasMajority }) => hasMajority);
  const ahead = withData(rest).filter((one) => one.objection !== undefined || isNewer(one, copy));
  const losses = [
    ...plan.losses,
    ...(copy === own || own.state.kind === 'empty' ? [] : [`The present files in ${own.layout.root} are set aside.`]),
    ...(ahead.length === 0 ? [] : [`${onlyOf(ahead)} are lost.`]),
    ...(serving.length === 0
      ? []
      : [`Clients of ${namesOf(serving)} use the other data until you stop those members.`]),
    ...(unseen.length === 0
      ? []
      : [
          `${onlyOf(unseen)} are lost. If you can start those members, or have just recovered one of them, start them instead.`,
        ]),
  ];
  const summary = `${plan.summary}${rest.length === 0 ? '' : ', and make this member the only one of the cluster'}`;
  return { ...plan, kind: 'plan', summary, losses, next: nextOfNewCluster(findings) };
}

function nextOfNewCluster({ others, ownUrls }: Findings): string {
  if (others.length === 0) return startText;
  return `${startText} Then, on one other machine after the other, stop the member, run "quorate recover ${keepFlag(ownUrls[0] as string)}" with its usual flags, and start it.`;
}

function resume(findings: Findings, progress: Progress): Verdict {
  const { work, keep } = progress;
  const living = withData(findings.others).find(({ hasMajority }) => hasMajority);
  if (work.kind !== 'rejoin' && keep === undefined && living !== undefined)
    return askForChoice(findings, `A recovery was interrupted, and the cluster at ${living.url} has a majority now.`);
  const summary = `finish the interrupted recovery${keep === undefined ? '' : ` with ${keepFlag(keep)}`}`;
  const next = work.kind === 'rejoin' ? startText : nextOfNewCluster(findings);
  const losses = work.kind === 'rejoin' ? [] : ['Writes that only other members have are lost.'];
  return { kind: 'plan', summary, losses, next, work, progress };
}
