import { reasonOf } from '@quorate/base';
import {
  type Explanation,
  ExtraArgumentError,
  UnknownFlagError,
  type UsageError,
  type UsageErrorData,
} from 'quorate/config';
import type { CommandAdvisor } from './command-advice.ts';
import { explainError } from './command-line/advice.ts';
import type { Program } from './command-line/command.ts';
import { didYouMean } from './command-line/suggest-command.ts';
import { tellPerson } from './command-line/tell-person.ts';
import { commandNames } from './command-names.ts';
import { failureText, stackOf } from './describe-error.ts';

// These functions tell a person why no member starts. Scripts get the log of etcd.

const title = 'quorate cannot start';

/** Reports an error that has ended the start of a member. */
export function explainStartFailure(program: Program, error: unknown, explanation?: Explanation): void {
  explainError(program, failureText(error), { reason: reasonOf(error), ...explanation }, title);
  tellPerson(program, stackOf(error).stacktrace);
}

/** Reports a wrong command line, variable or configuration file. */
export async function explainUsageError(
  program: Program,
  args: readonly string[],
  error: UsageError,
  adviceForCommand: CommandAdvisor,
): Promise<void> {
  const { message, explanation } = error;
  if (error instanceof ExtraArgumentError) {
    explainError(program, message, await explainWord(args, error.position, adviceForCommand));
    return;
  }
  const { hint } = (error.data as UsageErrorData).fields ?? {};
  const advice =
    explanation.advice ??
    (typeof hint === 'string' ? sentenceOf(hint) : undefined) ??
    (error instanceof UnknownFlagError ? await adviceForFlag(error.flag) : undefined);
  explainError(program, message, { ...explanation, advice }, title);
}

const sentenceOf = (hint: string): string =>
  `${hint.charAt(0).toUpperCase()}${hint.slice(1)}${hint.endsWith('?') ? '' : '.'}`;

async function adviceForFlag(name: string): Promise<string> {
  const { globalFlags } = await import('./ctl/global-flags.ts');
  return globalFlags.some((flag) => flag.name === name)
    ? `--${name} is a flag of "quorate ctl". Write the command first, and its flags after it.`
    : '"quorate help flags" lists the flags.';
}

/** Explains the argument at `position`, which is neither a command nor a flag. */
async function explainWord(
  args: readonly string[],
  position: number,
  adviceForCommand: CommandAdvisor,
): Promise<Explanation> {
  const [word = '', ...rest] = args.slice(position);
  const shown = JSON.stringify(word);
  const previous = args[position - 1];
  const isFile = /\.(?:ya?ml|json|conf)$/i.test(word);
  const fileAdvice = didYouMean(['quorate --config-file'], [word]);
  if (previous === undefined) {
    return {
      problem: `quorate has no command ${shown}`,
      advice: isFile ? fileAdvice : await adviceForCommand(word, rest),
    };
  }
  const problem = `${shown} is neither a flag nor the value of a flag`;
  if (isFile) return { problem, advice: fileAdvice };
  if (/^(?:true|false)$/.test(word) && /^-[^=]+$/.test(previous))
    return { problem, advice: `Write ${previous}=${word}.` };
  if (commandNames.includes(word)) return { problem, advice: 'Write the command first, and its flags after it.' };
  return { problem, advice: 'Separate several values with commas and no spaces. Begin each flag with "--".' };
}
