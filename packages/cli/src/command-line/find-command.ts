import type { Command } from './command.ts';
import type { Flag } from './flag.ts';
import { isValueOptional, longFlag, shortFlag } from './read-flags.ts';

/** The command that a command line names. */
export interface FoundCommand {
  readonly command: Command;
  /** The names from the root to the command. */
  readonly path: string;
  /** The flags that the command accepts, with those of its parents. */
  readonly flags: readonly Flag[];
  /** The flags that all commands of the program share. */
  readonly rootFlags: readonly Flag[];
  /** The flags of the parents below the root. */
  readonly inherited: readonly Flag[];
  /** The arguments and flags without the names of the commands. */
  readonly rest: readonly string[];
  readonly isRoot: boolean;
}

/** Finds the command as the library cobra does: a unique prefix is enough for a name, and flags may come first. */
export function findCommand(root: Command, program: string, args: readonly string[]): FoundCommand {
  const rootFlags = root.sharedFlags ?? [];
  let command = root;
  let path = program;
  let inherited: readonly Flag[] = [];
  let rest = args;
  for (;;) {
    const own = [...(command === root ? [] : (command.sharedFlags ?? [])), ...(command.flags ?? [])];
    const flags = [...rootFlags, ...inherited, ...own];
    const position = firstWord(rest, flags);
    const next = position === undefined ? undefined : subcommand(command, rest[position] as string);
    if (position === undefined || next === undefined) {
      return { command, path, flags, rootFlags, inherited, rest, isRoot: command === root };
    }
    if (command !== root) inherited = [...inherited, ...(command.sharedFlags ?? [])];
    rest = rest.toSpliced(position, 1);
    command = next;
    path += ` ${next.name}`;
  }
}

/** Returns the position of the first argument that is neither a flag nor its value. */
export function firstWord(args: readonly string[], flags: readonly Flag[]): number | undefined {
  for (let i = 0; i < args.length; i++) {
    const argument = args[i] as string;
    if (argument === '--') return undefined;
    if (argument !== '' && !argument.startsWith('-')) return i;
    if (argument.includes('=')) continue;
    const isLong = argument.startsWith('--');
    if (!isLong && argument.length !== 2) continue;
    const flag = isLong ? longFlag(flags, argument.slice(2)) : shortFlag(flags, argument.slice(1));
    if (flag === undefined || !isValueOptional(flag)) i++;
  }
  return undefined;
}

function subcommand({ commands = [] }: Command, name: string): Command | undefined {
  const exact = commands.find((command) => command.name === name);
  if (exact !== undefined) return exact;
  const matches = commands.filter((command) => command.name.startsWith(name));
  const preferred = matches.length > 1 ? matches.filter(({ isLegacy }) => isLegacy !== true) : matches;
  return preferred.length === 1 ? preferred[0] : undefined;
}
