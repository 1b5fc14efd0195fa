import type { FoundCommand } from './find-command.ts';
import { useLine } from './help.ts';
import { longFlag, type ReadFlags } from './read-flags.ts';

interface ArgumentMistake {
  readonly problem: string;
  readonly advice: string;
}

/** Finds words that etcd's tools ignore, or read otherwise than a person expects. */
export function argumentMistake(found: FoundCommand, read: ReadFlags): ArgumentMistake | undefined {
  const { command, path } = found;
  // If the usage has `--`, the words after it are a program to run.
  const own = command.usage?.includes('[--]') ? read.args.slice(0, read.argsBeforeDashes) : read.args;
  // An empty word comes from an empty variable of a script.
  const ignored = own.slice(command.usedArguments?.count ?? own.length).filter((word) => word !== '');
  const detached = detachedValues(found);
  const [first] = detached;
  // The switch is on, as the person wants it, and the word changes nothing.
  const isHarmless = [...ignored, ...detached.map(({ value }) => value)].every((word) => word === 'true');
  if (isHarmless && ignored.length === detached.length) return undefined;
  if (first !== undefined)
    return {
      problem: `"${first.value}" is no value of ${first.name}, but an argument`,
      advice: `Write ${first.name}=${first.value}. If you mean an argument, put it before ${first.name}.`,
    };
  return {
    problem: `${command.name} does not take the argument ${JSON.stringify(ignored.join(' '))}`,
    advice: command.usedArguments?.advice?.(own) ?? `Usage: ${useLine(command, path)}`,
  };
}

function detachedValues({ flags, rest }: FoundCommand): { name: string; value: string }[] {
  const words = rest.includes('--') ? rest.slice(0, rest.indexOf('--')) : rest;
  return words.flatMap((name, position) => {
    const value = words[position + 1];
    const isSwitch = name.startsWith('--') && longFlag(flags, name.slice(2))?.kind === 'bool';
    return isSwitch && (value === 'true' || value === 'false') ? [{ name, value }] : [];
  });
}
