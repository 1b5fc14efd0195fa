import { sharedResolver } from '@quorate/base/node';
import type { Explanation } from 'quorate/config';
import { type CommandTree, DifferenceExit, ExitError, exitCodes, type Program, SilentExit } from './command.ts';
import { type FoundCommand, findCommand, firstWord } from './find-command.ts';
import type { Flag } from './flag.ts';
import { helpText, usageText, useLine } from './help.ts';
import { argumentMistake } from './ignored-arguments.ts';
import { FlagError, readFlags } from './read-flags.ts';

/**
 * Runs a command line and returns the exit code. Scripts get the messages of the library cobra, which etcd uses. A
 * person gets the problem and its remedy.
 */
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
    await reportUnknownCommand(tree, found, found.rest[unknown] as string, program);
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
      await reportFailure(found, error, program);
      return ownCode(error.exitCode);
    }
    throw error;
  } finally {
    // A lookup outlasts the connection that has begun it, and would keep the process alive.
    sharedResolver.cancel();
  }
}

// Only errors need these modules.
const mistakes = () => import('./explain-mistake.ts');

async function explain(program: Program, message: string, explanation: Explanation): Promise<void> {
  (await import('./advice.ts')).explainError(program, message, explanation);
}

async function reportUnknownCommand(
  tree: CommandTree,
  found: FoundCommand,
  name: string,
  program: Program,
): Promise<void> {
  if (program.stderr.isTTY === true) {
    await explain(program, name, await (await mistakes()).explainUnknownCommand(tree, found, name));
    return;
  }
  const { similarNames } = await import('./similar-names.ts');
  const similar = similarNames(
    name,
    (tree.root.commands ?? []).map((command) => command.name),
  );
  const hint = similar.length === 0 ? '' : `\n\nDid you mean this?\n${similar.map((one) => `\t${one}\n`).join('')}`;
  const problem = `Error: unknown command ${JSON.stringify(name)} for "${tree.program}"${hint}\n`;
  const end = tree.help.repeatsErrors === true ? problem : '';
  program.stderr.write(`${problem}Run '${tree.program} --help' for usage.\n${end}`);
}

async function reportFailure({ command, path }: FoundCommand, error: ExitError, program: Program): Promise<void> {
  const { message, explanation } = error;
  if (program.stderr.isTTY !== true) {
    program.stderr.write(`Error: ${message}\n`);
    return;
  }
  const advice =
    explanation.advice ?? (explanation.reason === 'usage' ? `Usage: ${useLine(command, path)}` : undefined);
  await explain(program, message, { ...explanation, advice });
}

async function runFound(tree: CommandTree, found: FoundCommand, program: Program): Promise<number> {
  const { help } = tree;
  const { command, path, flags, rest } = found;
  type Explain = (module: Awaited<ReturnType<typeof mistakes>>) => Explanation | Promise<Explanation>;
  const failWithUsage = async (problem: string, explanationOf: Explain): Promise<number> => {
    const end = help.repeatsErrors === true ? `Error: ${problem}\n` : '';
    if (program.stderr.isTTY === true) await explain(program, problem, await explanationOf(await mistakes()));
    else program.stderr.write(`Error: ${problem}\n${usageText(found, help)}\n${end}`);
    return exitCodes.failure;
  };
  let read: ReturnType<typeof readFlags>;
  try {
    read = readFlags(flags, rest);
  } catch (error) {
    if (!(error instanceof FlagError)) throw error;
    return failWithUsage(error.message, ({ explainFlagMistake }) => explainFlagMistake(found, error.mistake));
  }
  const { values, args, argsBeforeDashes } = read;
  const [first] = args;
  // cobra prints the help and exits with 0 here, so that a script continues as if the command had worked.
  if (!read.wantsHelp && command.run === undefined && first !== undefined) {
    const problem = `unknown command ${JSON.stringify(first)} for "${path}"`;
    return failWithUsage(problem, ({ explainUnknownCommand }) => explainUnknownCommand(tree, found, first));
  }
  if (read.wantsHelp || command.run === undefined) {
    program.stdout.write(helpText(found, help));
    return 0;
  }
  const mistake = argumentMistake(found, read);
  if (mistake !== undefined) return failWithUsage(mistake.problem, () => mistake);
  const missing = flags.filter(({ isRequired, name }) => isRequired === true && !values.isSet(name));
  const problem = command.argumentProblem?.(args, path) ?? missingFlagsProblem(missing);
  if (problem !== undefined)
    return failWithUsage(problem, ({ explainArguments }) => explainArguments(found, args, missing));
  await command.run({ program, args, argsBeforeDashes, flags: values, path, tree });
  return 0;
}

function missingFlagsProblem(missing: readonly Flag[]): string | undefined {
  return missing.length === 0
    ? undefined
    : `required flag(s) "${missing.map(({ name }) => name).join('", "')}" not set`;
}
