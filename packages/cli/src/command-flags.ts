import { nearestName } from 'quorate/config';
import type { Command, CommandTree } from './command-line/command.ts';
import { findCommand } from './command-line/find-command.ts';
import type { Flag, FlagValues } from './command-line/flag.ts';
import { helpText, usageText } from './command-line/help.ts';
import { FlagError, readFlags } from './command-line/read-flags.ts';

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
export class CommandUsageError extends Error {}

export function treeOf({ name, purpose, flags }: CommandGroup): CommandTree {
  const start: Command = { name: 'start', summary: purpose, flags, run: () => {} };
  const root: Command = { name, summary: `${name} related command`, sharedFlags: flags, commands: [start] };
  return { program: `quorate ${name}`, root, help: { hidesRootFlags: true } };
}

/**
 * Reads a command line as etcd does. Flags may come before `start`, and other words are ignored.
 * @throws CommandUsageError
 */
export function readCommandLine({ program, root, help: style }: CommandTree, args: readonly string[]): Invocation {
  const flags = root.sharedFlags ?? [];
  const found = findCommand(root, program, args);
  const fail = (problem: string, hint?: string): CommandUsageError =>
    new CommandUsageError(
      `Error: ${problem}\n${hint === undefined ? '' : `${hint}\n`}${usageText(found, style)}\n${problem}`,
    );
  if (found.isRoot) {
    const flag = args.find((argument) => argument.startsWith('-') && !['--', '-h', '--help'].includes(argument));
    if (flag === undefined) return { text: helpText(found, style) };
    throw fail(`unknown flag: ${flag.replace(/=.*$/s, '')}`, `flags belong to: ${program} start`);
  }
  try {
    const { values, wantsHelp } = readFlags(flags, found.rest);
    return wantsHelp ? { text: helpText(found, style) } : { values };
  } catch (error) {
    if (!(error instanceof FlagError)) throw error;
    const [, unknown] = /^unknown flag: --(.*)$/s.exec(error.message) ?? [];
    const names = flags.map((flag) => flag.name);
    const nearest = unknown === undefined ? undefined : nearestName(unknown, names);
    throw fail(error.message, nearest === undefined ? undefined : `did you mean --${nearest}?`);
  }
}
