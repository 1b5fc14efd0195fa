import { reasonOf } from '@quorate/base';
import { createLogger, type ProgramLogger } from '@quorate/telemetry/node';
import { type Explanation, nearestName } from 'quorate/config';
import { explainError } from './command-line/advice.ts';
import type { Command, CommandTree, Program } from './command-line/command.ts';
import { explainFlagMistake } from './command-line/explain-mistake.ts';
import { findCommand } from './command-line/find-command.ts';
import type { Flag, FlagValues } from './command-line/flag.ts';
import { helpText, usageText } from './command-line/help.ts';
import { argumentMistake } from './command-line/ignored-arguments.ts';
import { FlagError, readFlags } from './command-line/read-flags.ts';
import { didYouMean } from './command-line/suggest-command.ts';
import { failureText } from './describe-error.ts';

/** `quorate gateway ...` is such a group. Its only command is `start`. */
export interface CommandGroup {
  readonly name: string;
  /** Describes the command `start` in a few words. */
  readonly purpose: string;
  readonly flags: readonly Flag[];
}

/** A command line either prints `text`, or runs `start` with the values of all flags. */
export type Invocation = { readonly text: string } | { readonly values: FlagValues };

/** The command line is invalid. The message includes the usage text. */
export class CommandUsageError extends Error {
  readonly explanation: Explanation;

  constructor(message: string, explanation: Explanation) {
    super(message);
    this.explanation = explanation;
  }
}

export function treeOf({ name, purpose, flags }: CommandGroup): CommandTree {
  const start: Command = { name: 'start', summary: purpose, flags, usedArguments: { count: 0 }, run: () => {} };
  const root: Command = { name, summary: `${name} related command`, sharedFlags: flags, commands: [start] };
  return { program: `quorate ${name}`, root, help: { hidesRootFlags: true } };
}

/**
 * Reads a command line as etcd does. Flags may come before `start`.
 * @throws CommandUsageError
 */
export function readCommandLine({ program, root, help: style }: CommandTree, args: readonly string[]): Invocation {
  const flags = root.sharedFlags ?? [];
  const found = findCommand(root, program, args);
  const fail = (problem: string, explanation: Explanation, hint?: string): CommandUsageError =>
    new CommandUsageError(
      `Error: ${problem}\n${hint === undefined ? '' : `${hint}\n`}${usageText(found, style)}\n${problem}`,
      explanation,
    );
  if (found.isRoot) {
    const flag = args.find((argument) => argument.startsWith('-') && !['--', '-h', '--help'].includes(argument));
    const advice = `Did you mean: ${program} start`;
    if (flag === undefined) {
      const word = args.find((argument) => !argument.startsWith('-') && !['help', 'start'].includes(argument));
      if (word === undefined) return { text: helpText(found, style) };
      const problem = `${program} has no command ${JSON.stringify(word)}`;
      throw fail(problem, { problem, advice });
    }
    const explanation = { problem: `${program} needs a command`, advice: didYouMean([`${program} start`], args) };
    throw fail(`unknown flag: ${flag.replace(/=.*$/s, '')}`, explanation, `flags belong to: ${program} start`);
  }
  try {
    const read = readFlags(flags, found.rest);
    if (read.wantsHelp) return { text: helpText(found, style) };
    const mistake = argumentMistake(found, read);
    if (mistake !== undefined) throw fail(mistake.problem, mistake);
    return { values: read.values };
  } catch (error) {
    if (!(error instanceof FlagError)) throw error;
    const [, unknown] = (error.mistake.kind === 'unknown' && /^--([^=]*)/.exec(error.mistake.argument)) || [];
    const names = flags.map((flag) => flag.name);
    const nearest = unknown === undefined ? undefined : nearestName(unknown, names);
    throw fail(
      error.message,
      explainFlagMistake(found, error.mistake),
      nearest === undefined ? undefined : `did you mean --${nearest}?`,
    );
  }
}

/** Tells a person why the command does not start. Scripts get the message alone, on the stream that etcd uses. */
export function reportRefusal(program: Program, error: unknown, message: string, stream = program.stderr): void {
  const explanation = error instanceof CommandUsageError ? error.explanation : { reason: reasonOf(error) };
  if (program.stderr.isTTY !== true || stream.isTTY !== true) stream.write(`${message}\n`);
  else explainError(program, failureText(error), explanation);
}

/** Returns the log of the command. A person gets readable lines, and by default only warnings. */
export function openLog({ stderr }: Program, isVerbose = false): ProgramLogger {
  const isShown = stderr.isTTY === true;
  const level = isVerbose ? 'debug' : isShown ? 'warn' : 'info';
  return createLogger({ level, format: isShown ? 'terminal' : 'json', outputs: [] });
}
