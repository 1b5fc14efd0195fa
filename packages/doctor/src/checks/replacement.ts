import { hasDifference, knownDifferences } from '@quorate/api';
import { shellWord } from '@quorate/text-formats';
import { programOf } from '../cluster-view.ts';
import { type Step, step } from '../finding.ts';
import { isFailure, type ListedMember } from '../observations.ts';
import type { Context } from './context.ts';
import { decideFirst, hasOtherHistory, historiesOf } from './history-holders.ts';
import { mayHaveUsers } from './releases.ts';

/** No call tells the flags of a member. The shell rejects the placeholder, so nobody recovers the wrong directory. */
export const recoverCommand = (...flags: readonly string[]): string =>
  ['quorate recover', ...flags, '<its usual flags>'].join(' ');

const recoverText = 'run this command on its machine, and start it as usual:';
export const keepDirectoryFlag = '--keep=<its data directory>';
const keepFlag = (source: ListedMember | undefined): string => `--keep=${shellWord(source?.peerUrls[0] ?? 'PEER-URL')}`;

const backupText =
  'Does the cluster have a continuous backup? It may have acknowledged writes that every remaining member lacks. The command compares the member with that backup, and keeps the newer writes. If there is no backup, use --without-backup instead of --backup.';

const gapText =
  'A restore skips revisions, and etcd cannot see that gap, so its watchers would not learn that writes were lost. Before a member runs etcd on the new data, run "compaction" with the revision that "endpoint status" shows for the first member. If you use "snapshot restore" or "backup restore" instead, give it --mark-compacted.';

/** Returns what the operator must know before a restore, if a member may run etcd afterwards. */
export const gapDetails = (context: Context): string[] => (runsEtcd(context) ? [gapText] : []);

/** No call tells whether a backup exists, so the command runs only after the operator has answered that. */
export const recoverStep = (context: Context, opening: string, ...flags: readonly string[]): Step => ({
  ...step(`${opening}, ${recoverText}`, recoverCommand(...flags, '--backup=<location of the backup>')),
  details: [backupText, ...gapDetails(context)],
});

/**
 * Returns the step that gives a member a new id and the data of the others.
 * @param differing all members that must give up usable data; empty if the data of the member is lost
 */
export function replaceStep(context: Context, opening: string, id: bigint, differing: readonly bigint[] = []): Step {
  const { view, command } = context;
  if (hasOtherHistory(context)) return decideFirst;
  if (!runsEtcd(context, id)) {
    const source = [...view.working, ...view.running].find((one) => one.id !== id && !differing.includes(one.id));
    const flags = [keepFlag(source), ...(differing.length > 0 ? ['--replace'] : [])];
    return step(`${opening} Stop it, ${recoverText}`, recoverCommand(...flags));
  }
  const member = view.memberOf(id);
  const missing = view.voters.filter((one) => one.id !== id && one.presence === 'down').map((one) => one.id);
  // No call tells --max-learners, whose default is 1. Only the removal of a learner is sure to leave room for one.
  const hasRoom = view.learners.length === 0 && differing.length <= 1 && missing.length === 0;
  const words = [removeWords(id), ...(member === undefined ? [] : [addWords(member, member.isLearner || hasRoom)])];
  const commands = words.map((one) => command(view.endpointsWithout(id, ...differing), one));
  const first = `First bring back or remove ${view.namesOf(missing)}: a cluster may refuse new members while a voter is down.`;
  const replacing = step(`${opening} Run these commands.`, ...commands);
  return withEtcdStart(context, { ...replacing, details: missing.length > 0 ? [first] : [] }, hasRoom);
}

/**
 * Returns the steps in which the other members join the data that the operator keeps.
 * @param followers is empty if the members are unknown
 * @param source is undefined if the operator chooses it
 */
export function followSteps(
  context: Context,
  followers: readonly ListedMember[],
  source?: { readonly member: ListedMember | undefined; readonly endpoints: readonly string[] },
): Step[] {
  const etcd = followers.filter(({ id }) => runsEtcd(context, id));
  // The members of each history may be the ones that follow.
  const holders = hasOtherHistory(context) ? historiesOf(context).flat() : [];
  const hasEtcd =
    (followers.length === 0 ? runsEtcd(context) : etcd.length > 0) || holders.some(({ isEtcd }) => isEtcd);
  const hasQuorate = !hasEtcd || etcd.length < followers.length || holders.some(({ isEtcd }) => isEtcd === false);
  // A learner that stays one takes the room that each voter needs to join.
  const opening = (program: string) =>
    `Let the other members${hasEtcd && hasQuorate ? ` that run ${program}` : ''} join one at a time, the voters first.`;
  const url = source?.member === undefined ? ' PEER-URL belongs to a running member with the right data.' : '';
  const recovering = `${opening('Quorate')}${url} Stop each one, ${recoverText}`;
  const commands = etcd
    .toSorted((a, b) => Number(a.isLearner) - Number(b.isLearner))
    .flatMap((member) => (source?.endpoints.length ? context.command(source.endpoints, addWords(member, true)) : []));
  const how = commands.length > 0 ? 'its command' : '"member add --learner" ("member remove" first, if it is listed)';
  const adding = step(`${opening('etcd')} Stop each one, and add it with ${how}.`, ...commands);
  return [
    ...(hasQuorate ? [step(recovering, recoverCommand(keepFlag(source?.member)))] : []),
    ...(hasEtcd ? [withEtcdStart(context, adding, true)] : []),
  ];
}

/**
 * Only Quorate can start on a directory with which `quorate recover` joins a cluster, so etcd needs `member add`. That
 * command works for both programs, so it also serves a member whose program is unknown and may be etcd.
 */
function runsEtcd(context: Context, id?: bigint): boolean {
  const { view, observations } = context;
  const [program] = view.responders.filter(({ now }) => now.id === id).map(programOf);
  if (program !== undefined) return program === 'etcd';
  if (
    id === undefined &&
    historiesOf(context)
      .flat()
      .some(({ isEtcd }) => isEtcd)
  )
    return true;
  if (view.responders.length > 0) return view.etcdResponders.length > 0;
  return observations.directories.every((one) => isFailure(one) || one.instance === undefined);
}

export const removeWords = (id: bigint): string => `member remove ${id.toString(16)}`;

function addWords({ id, name, peerUrls }: ListedMember, asLearner: boolean): string {
  const word = `${name.startsWith('-') ? '-- ' : ''}${shellWord(name || id.toString(16))}`;
  return `member add ${asLearner ? '--learner ' : ''}--peer-urls=${shellWord(peerUrls.join(','))} ${word}`;
}

const restartText = `With authentication, etcd before ${knownDifferences['snapshot-permissions'].fixedIn.join(' or ')} does not read the permissions in the snapshot that it gets when it joins, and then drops writes. So keep the writes of your clients stopped while you add such a member. Wait until "endpoint status" shows the same raft index for it as for the leader, and restart it. Resume the writes only after that restart.`;

/** Completes a step that ends with `member add`. */
function withEtcdStart(context: Context, { text, details = [], commands }: Step, promotes: boolean): Step {
  const { responders, etcdResponders } = context.view;
  const isOld = etcdResponders.some(({ now }) => hasDifference(now.version, 'snapshot-permissions'));
  const all = [...details, ...((isOld || responders.length === 0) && mayHaveUsers(context) ? [restartText] : [])];
  const start =
    'Then move its data directory and any --wal-dir aside, and start it with the settings that "member add" prints in place of its own';
  const promotion = promotes ? '. If it should vote, run the doctor for the command that promotes it' : '';
  const whole = step(`${text} ${start}${promotion}${commands.length > 0 ? ':' : '.'}`, ...commands);
  return all.length === 0 ? whole : { ...whole, details: all };
}
