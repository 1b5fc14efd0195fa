import { type CommandTree, DifferenceExit, ExitError, exitCodes, type Program, SilentExit } from './command.ts';
import { type FoundCommand, findCommand, firstWord } from './find-command.ts';
import type { Flag } from './flag.ts';
import { helpText, usageText } from './help.ts';
import { FlagError, readFlags } from './read-flags.ts';

/** Runs a command line and returns the exit code. The messages are those of the library cobra, which etcd uses. */
export async function runCommand(tree: CommandTree, args: readonly string[], program: Program): Promise<number> {
  if (args[0] === '__complete') {
    const { proposals } = await import('./completion.ts');
    program.stdout.write(
      proposals(tree, args.slice(1))
        .map((line) => `${line}\n`)
        .join(''),
    );
    return 0;
  }
  const found = findCommand(tree.root, tree.program, args);
  const unknown = found.isRoot ? firstWord(found.rest, found.flags) : undefined;
  if (unknown !== undefined) {
    const name = found.rest[unknown] as string;
    // Only this error needs the module.
    const { similarNames } = await import('./similar-names.ts');
    const similar = similarNames(
      name,
      (tree.root.commands ?? []).map((command) => command.name),
    );
    const hint = similar.length === 0 ? '' : `\n\nDid you mean this?\n${similar.map((one) => `\t${one}\n`).join('')}`;
    const problem = `Error: unknown command ${JSON.stringify(name)} for "${tree.program}"${hint}\n`;
    const end = tree.help.repeatsErrors === true ? problem : '';
    program.stderr.write(`${problem}Run '${tree.program} --help' for usage.\n${end}`);
    return exitCodes.failure;
  }
  const { failureCode } = found.command;
  if (failureCode !== undefined) program.setCrashCode?.(failureCode);
  const ownCode = (code: number): number => (code === exitCodes.failure ? (failureCode ?? code) : code);
  try {
    return ownCode(await runFound(tree, found, program));
  } catch (error) {
    if (error instanceof DifferenceExit) return exitCodes.failure;
    if (error instanceof SilentExit) return ownCode(error.exitCode);
    if (error instanceof ExitError) {
      program.stderr.write(`Error: ${error.message}\n`);
      return ownCode(error.exitCode);
    }
    throw error;
  }
}

async function runFound(tree: CommandTree, found: FoundCommand, program: Program): Promise<number> {
  const { help } = tree;
  const { command, path, flags, rest } = found;
  const failWithUsage = (problem: string): number => {
    const end = help.repeatsErrors === true ? `Error: ${problem}\n` : '';
    program.stderr.write(`Error: ${problem}\n${usageText(found, help)}\n${end}`);
    return exitCodes.failure;
  };
  let read: ReturnType<typeof readFlags>;
  try {
    read = readFlags(flags, rest);
  } catch (error) {
    if (error instanceof FlagError) return failWithUsage(error.message);
    throw error;
  }
  const { values, args, argsBeforeDashes } = read;
  // cobra prints the help and exits with 0 here, so that a script continues as if the command had worked.
  if (!read.wantsHelp && command.run === undefined && args.length > 0) {
    return failWithUsage(`unknown command ${JSON.stringify(args[0])} for "${path}"`);
  }
  if (read.wantsHelp || command.run === undefined) {
    program.stdout.write(helpText(found, help));
    return 0;
  }
  const problem = command.argumentProblem?.(args, path) ?? missingFlags(flags, (name) => values.isSet(name));
  if (problem !== undefined) return failWithUsage(problem);
  await command.run({ program, args, argsBeforeDashes, flags: values, path, tree });
  return 0;
}

function missingFlags(flags: readonly Flag[], isSet: (name: string) => boolean): string | undefined {
  const missing = flags.filter(({ isRequired, name }) => isRequired === true && !isSet(name));
  return missing.length === 0
    ? undefined
    : `required flag(s) "${missing.map(({ name }) => name).join('", "')}" not set`;
}
