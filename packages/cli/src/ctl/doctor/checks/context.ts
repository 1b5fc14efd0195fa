import { shellWord } from '../../../command-line/shell-word.ts';
import type { ClusterView } from '../cluster-view.ts';
import type { CommandWriter } from '../command-writer.ts';
import { groupsOf, type Skipped } from '../finding.ts';
import type { Failure, ListedMember, Observations } from '../observations.ts';

/** The input of every check. */
export interface Context {
  readonly observations: Observations;
  readonly view: ClusterView;
  readonly command: CommandWriter;
}

/** Reports that a check has left out some members, once for each reason. */
export function skippedFor(
  { view }: Context,
  check: Skipped['check'],
  failures: readonly (readonly [bigint, Failure])[],
): Skipped[] {
  return groupsOf(failures, ([, { problem }]) => problem).map((group) => {
    const names = group.length === view.responders.length ? '' : `${view.namesOf(group.map(([id]) => id))}: `;
    return { check, reason: `${names}${group[0][1].problem}` };
  });
}

export const removeWords = (id: bigint): string => `member remove ${id.toString(16)}`;

export function addWords({ id, name, peerUrls }: ListedMember): string {
  const word = `${name.startsWith('-') ? '-- ' : ''}${shellWord(name || id.toString(16))}`;
  return `member add --learner --peer-urls=${shellWord(peerUrls.join(','))} ${word}`;
}

/** Returns the commands that give a member a new id, after which it can start without data. */
export function replaceCommands({ view, command }: Context, id: bigint, avoided: readonly bigint[] = [id]): string[] {
  const member = view.members.find((one) => one.id === id);
  const words = [removeWords(id), ...(member === undefined ? [] : [addWords(member)])];
  return words.map((one) => command(view.endpointsWithout(...avoided), one));
}

/** Tells how a member that was added as a learner becomes a voter. */
export const rejoinText =
  'start it with an empty data directory and the settings that "member add" prints, and run the doctor for the command that promotes it';

/** Tells how a member with the autopilot gets the data again. */
export const wipeText = 'stop it, move its data directory aside, and start it with its usual flags';
