import { CodedError, findDamage } from '@quorate/base';
import { shellWord } from '@quorate/text-formats';

export const keepFlag = (value: string): string => `--keep=${shellWord(value)}`;
const command = (keep?: string): string => `\`quorate recover${keep === undefined ? '' : ` ${keepFlag(keep)}`}\``;
/** Follows an advised command. An embedded member replaces these words with its flags. */
export const withUsualFlags = ' with its usual flags';
const run = (keep?: string, who = 'this member'): string => `stop ${who}, and run ${command(keep)}${withUsualFlags}`;

const compare = `${run()}: it compares both histories, and you choose one.`;

/**
 * The sentences with which a member points to `quorate recover`. Without `--keep`, that command asks the members and
 * prints their data before it changes anything. So a sentence has `--keep` only beside the evidence for that choice.
 */
export const recoverAdvice = {
  /** The files are damaged or lost. */
  repair: `Check the flags and the mounts of the directories. If they are right, ${run()}.`,
  /** The member repairs the damage by itself. */
  checkDisk: 'Unless the machine has lost power, check its disk.',
  /** The member applies its log to an older database, of which this file is a copy. */
  olderDatabase: (path: string): string => `If you have put that database there to undo writes, ${run(path)}.`,
  lostMajority: `If a majority is lost for good, stop the member with the newest data, and run ${command()}${withUsualFlags}`,
  /** The member gives up its data and joins the member that has responded at this URL. */
  rejoin: (url: string): string => run(url),
  /** The member has stopped, and joins the member at this URL. */
  join: (url: string): string => `run ${command(url)}${withUsualFlags}`,
  /** The member has stopped, and its directory replaces the data of the running cluster. */
  takeOver: (path: string): string => `stop all members of that cluster, and run ${command(path)}${withUsualFlags}`,
  compare,
  /** Another member joins this one. Its data is unknown, so the command does not choose. */
  addOthers: `To add another member, ${run(undefined, 'that member')}: it compares both histories, and you choose one.`,
  /** The operator chooses between the history of this member and that of the others. */
  choose: `If the other members have the wrong directories, give them the right ones. Otherwise ${compare}`,
};

/** Adds the way out to an error about damaged files. Other errors stay as they are. */
export function withAdvice(error: unknown): unknown {
  if (!(error instanceof CodedError) || error.damage === undefined || error.damage.text !== undefined) return error;
  const { code, message, data, cause, reason } = error;
  const finding = /[.?]$/.test(message) ? message : `${message}.`;
  const damage = { ...error.damage, text: findDamage(error)?.text ?? message };
  return new CodedError(code, `${finding} ${recoverAdvice.repair}`, { data, cause, reason, damage });
}
