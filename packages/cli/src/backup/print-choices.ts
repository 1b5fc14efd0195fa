import type { Moment, Question } from '@quorate/backup/parts';
import { type CodedError, hasCode } from '@quorate/base';
import { shellWord } from '@quorate/text-formats';
import { ExitError, exitCodes, type Invocation } from '../command-line/command.ts';
import { localTime } from '../local-time.ts';
import { momentFlags } from './moment-flags.ts';

/** Returns the command line of an invocation without the flags of its moment, quoted for a shell. */
export function commandWithoutMoment({ path, args, flags }: Invocation): string {
  const names = flags.givenNames().filter((name) => !momentFlags.some((flag) => flag.name === name));
  const words = names.map((name) => `--${name}=${shellWord(flags.text(name))}`);
  // The flags of a choice follow, so `--` cannot protect a prefix that begins with a dash. An escape does.
  return [path, ...args.map((one) => shellWord(one.replace(/^-/, '\\x2d'))), ...words].join(' ');
}

/** Returns the flags that select a moment, quoted for a shell. A relative time becomes absolute. */
export function flagsOfMoment({ timeline, snapshot, usersFrom, revision, timeMs }: Moment): string {
  const time = timeMs === undefined ? undefined : localTime(timeMs);
  return Object.entries({ timeline, snapshot, 'users-from': usersFrom, revision, time })
    .flatMap(([name, value]) => (value === undefined ? [] : `--${name}=${shellWord(String(value))}`))
    .join(' ');
}

/** The command that each printed choice repeats. */
export interface RepeatedCommand {
  /** The command line without the flags of the moment, quoted for a shell. */
  readonly command: string;
  /** This flag skips the confirmation. A choice that drops the asked time does not get the flag. */
  readonly confirmFlag?: string | undefined;
}

/** Runs a step that may stop for a choice, and then fails with a complete command for each choice. */
export async function withChoices<Result>(
  { command, confirmFlag }: RepeatedCommand,
  moment: Moment,
  work: () => Promise<Result>,
): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    if (!hasCode(error, 'backup/choice')) throw error;
    const { problem, choices } = (error as CodedError<string, Question>).data as Question;
    const lines = choices.map(({ change, effect }) => {
      const chosen = { ...moment, ...change };
      const words = [command, chosen.timeMs === moment.timeMs ? confirmFlag : undefined, flagsOfMoment(chosen)];
      return `\n\nFor ${effect}:\n  ${words.filter(Boolean).join(' ')}`;
    });
    throw new ExitError(exitCodes.failure, `${problem}. Choose what to restore.${lines.join('')}`, { cause: error });
  }
}
