import { hasDifference, knownDifferences } from '@quorate/api';
import { shellWord } from '@quorate/text-formats';
import { type Step, step } from '../finding.ts';
import type { ListedMember } from '../observations.ts';
import type { Context } from './context.ts';
import { mayHaveUsers } from './releases.ts';

export const removeWords = (id: bigint): string => `member remove ${id.toString(16)}`;

export function addWords({ id, name, peerUrls }: ListedMember, asLearner = true): string {
  const word = `${name.startsWith('-') ? '-- ' : ''}${shellWord(name || id.toString(16))}`;
  return `member add ${asLearner ? '--learner ' : ''}--peer-urls=${shellWord(peerUrls.join(','))} ${word}`;
}

/** Tells how a member starts after `member add`. */
export const addedText =
  'move its data directory and any --wal-dir aside, and start it with the settings that "member add" prints in place of its own';

const restartText = `With authentication, etcd before ${knownDifferences['snapshot-permissions'].fixedIn.join(' or ')} does not read the permissions in the snapshot that it gets when it joins, and then drops writes. So keep the writes of your clients stopped while you add such a member. Wait until "endpoint status" shows the same raft index for it as for the leader, and restart it. Resume the writes only after that restart.`;

/**
 * Adds the restart that an old etcd needs to a step in which members join without data.
 * @param mayBeOld the members may run such a release, although none of the responders does
 */
export function withRestart(context: Context, joining: Step, mayBeOld = false): Step {
  const isOld = context.view.etcdResponders.some(({ now }) => hasDifference(now.version, 'snapshot-permissions'));
  if (!(isOld || mayBeOld) || !mayHaveUsers(context)) return joining;
  return { ...joining, details: [...(joining.details ?? []), restartText] };
}

export const promoteText = 'Run the doctor for the command that promotes it';

/**
 * Returns the step that gives a member a new id, after which it can start without data.
 * @param opening ends where "these commands" follows
 * @param replaced all members that the advice replaces
 */
export function replaceStep(context: Context, opening: string, id: bigint, replaced: readonly bigint[] = [id]): Step {
  const { view, command } = context;
  const member = view.memberOf(id);
  const missing = view.voters.filter((one) => one.id !== id && one.presence === 'down').map((one) => one.id);
  // No call tells --max-learners, whose default is 1. Only the removal of a learner is sure to leave room for one.
  const hasRoom = view.learners.length === 0 && replaced.length === 1 && missing.length === 0;
  const isLearner = member?.isLearner === true;
  const words = [removeWords(id), ...(member === undefined ? [] : [addWords(member, isLearner || hasRoom)])];
  const text = `${opening} these commands. Then ${addedText}${hasRoom ? `. ${promoteText}` : ''}:`;
  const replacing = step(text, ...words.map((one) => command(view.endpointsWithout(...replaced), one)));
  if (missing.length === 0) return withRestart(context, replacing);
  const first = `First bring back or remove ${view.namesOf(missing)}: a cluster may refuse new members while a voter is down.`;
  return withRestart(context, { ...replacing, details: [first] });
}

/** Tells how a member with the autopilot gets the data again. {@link joinCommand} follows. */
export const wipeText =
  'stop it, move its data directory and any --wal-dir aside, and start it with this flag, which it can keep';

/**
 * Returns the flag that names members with data. The shell rejects the placeholder for members whose URLs are unknown.
 */
export function joinFlag(sources: readonly Pick<ListedMember, 'peerUrls'>[]): string {
  const urls = sources.flatMap(({ peerUrls }) => peerUrls);
  return `--join=${urls.length === 0 ? '<peer URLs of that member>' : shellWord(urls.join(','))}`;
}

/**
 * Returns the command that starts a member with the autopilot and an empty directory. Without `--join`, a member whose
 * flags name only itself would found a second cluster. The flag is the last one, so that it overrides a `--join` that
 * names former members.
 */
export const joinCommand = (sources: readonly Pick<ListedMember, 'peerUrls'>[]): string =>
  `quorate <its usual flags> ${joinFlag(sources)}`;

/** Returns the voters that keep their data when some members start without theirs. */
export function sourcesWithout({ view }: Context, ids: readonly bigint[]): ListedMember[] {
  return view.running.filter(({ id }) => !ids.includes(id));
}
