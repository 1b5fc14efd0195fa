import { listed } from '@quorate/text-formats';
import { type Explanation, nearestName } from 'quorate/config';
import type { CommandTree } from './command.ts';
import type { FoundCommand } from './find-command.ts';
import { expectedValue, type Flag } from './flag.ts';
import { useLine } from './help.ts';
import type { FlagMistake } from './read-flags.ts';
import { didYouMean, suggestCommands } from './suggest-command.ts';

// These functions describe a wrong command line to a person. Scripts get the messages of etcd's tools.

/** A longer list of commands does not fit into a sentence. */
const listedCommandsMax = 8;

export async function explainUnknownCommand(
  tree: CommandTree,
  found: FoundCommand,
  word: string,
): Promise<Explanation> {
  const { command, path, rest } = found;
  if (command.commands === undefined) return explainArguments(found, [word], []);
  const trees = tree.related === undefined ? [tree] : [tree, await tree.related()];
  const names = command.commands.map(({ name }) => name).filter((name) => name !== 'help');
  const overview =
    names.length <= listedCommandsMax ? `Use ${listed(names, 'or')}.` : `"${path} --help" lists the commands.`;
  return {
    problem: `${path} has no command ${JSON.stringify(word)}`,
    advice: didYouMean(suggestCommands(trees, path, word), rest.toSpliced(rest.indexOf(word), 1)) ?? overview,
  };
}

export function explainFlagMistake(found: FoundCommand, mistake: FlagMistake): Explanation {
  switch (mistake.kind) {
    case 'unknown':
      return explainUnknownFlag(found, mistake.argument.replace(/=.*$/s, ''));
    case 'no-value':
      return { problem: `--${mistake.flag.name} needs a value`, advice: meaningOf(mistake.flag) };
    case 'invalid-value':
      return {
        problem: `${JSON.stringify(mistake.text)} is not a valid value for --${mistake.flag.name}`,
        advice: `Use ${expectedValue(mistake.flag)}.`,
      };
    default:
      return mistake satisfies never;
  }
}

const meaningOf = ({ name, meaning }: Flag): string => `--${name}: ${meaning}.`;

function explainUnknownFlag({ command, path, flags }: FoundCommand, written: string): Explanation {
  const problem = `${path} has no flag ${written}`;
  const name = written.replace(/^-+/, '').toLowerCase();
  const nearest = nearestName(
    name,
    flags.map((flag) => flag.name),
  );
  const meant =
    flags.find((flag) => flag.suggestFor?.includes(name)) ??
    flags.find((flag) => flag.name === nearest) ??
    flags.find((flag) => name.length > 2 && flag.name.startsWith(name));
  if (meant !== undefined) return { problem, advice: `Did you mean --${meant.name}?` };
  if (command.commands?.some((one) => one.name === name))
    return { problem, advice: didYouMean([`${path} ${name}`], []) };
  if (/^-\d/.test(written)) return { problem, advice: 'Put "--" before an argument that begins with "-".' };
  return { problem, advice: `"${path} --help" lists the flags.` };
}

/** Explains a wrong number of arguments, or required flags that are missing. */
export function explainArguments(found: FoundCommand, args: readonly string[], missing: readonly Flag[]): Explanation {
  const { command, path } = found;
  if (missing.length > 0) {
    return {
      problem: `${path} needs ${listed(missing.map(({ name }) => `--${name}`))}`,
      advice: missing.map(meaningOf).join('\n'),
    };
  }
  const advice = args.at(-1) === 'help' ? didYouMean([path], ['--help']) : `Usage: ${useLine(command, path)}`;
  if (args.length === 0) return { problem: `${path} needs an argument`, advice };
  return { problem: `${path} does not take the argument ${JSON.stringify(args.at(-1))}`, advice };
}
