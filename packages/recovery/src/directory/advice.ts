import { CodedError, findDamage } from '@quorate/base';
import { shellWord } from '@quorate/text-formats';

export const keepFlag = (value: string): string => `--keep=${shellWord(value)}`;
const command = (keep?: string): string => `\`quorate recover${keep === undefined ? '' : ` ${keepFlag(keep)}`}\``;
const run = (keep?: string, who = 'this member'): string =>
  `stop ${who}, and run ${command(keep)} with its usual flags`;

/** The sentences with which a member points to `quorate recover`. The URLs are peer URLs of other members. */
export const recoverAdvice = {
  /** The files are damaged or lost. */
  repair: `Check the flags and the mounts of the directories. If they are right, ${run()}.`,
  /** The member repairs the damage by itself. */
  checkDisk: 'Unless the machine has lost power, check its disk.',
  /** The member applies its log to an older database, of which this file is a copy. */
  olderDatabase: (path: string): string => `If you have put that database there to undo writes, ${run(path)}.`,
  lostMajority: `If a majority is lost for good, stop the member with the newest data, and run ${command()} with its usual flags`,
  /** The member gives up its data and joins the others. */
  rejoin: ([url = 'PEER-URL']: readonly string[]): string => run(url),
  /** Another member gives up its data and joins this one, which has these URLs. */
  addOthers: ([url]: readonly string[]): string => `To add another member, ${run(url, 'that member')}`,
  /** The operator chooses between the history of this member and that of the others. */
  choose: `If the other members have the wrong directories, give them the right ones. Otherwise ${run()}: it compares both histories, and you choose one.`,
};

/** Adds the way out to an error about damaged files. Other errors stay as they are. */
export function withAdvice(error: unknown): unknown {
  if (!(error instanceof CodedError) || error.damage === undefined || error.damage.text !== undefined) return error;
  const { code, message, data, cause, reason } = error;
  const finding = /[.?]$/.test(message) ? message : `${message}.`;
  const damage = { ...error.damage, text: findDamage(error)?.text ?? message };
  return new CodedError(code, `${finding} ${recoverAdvice.repair}`, { data, cause, reason, damage });
}
