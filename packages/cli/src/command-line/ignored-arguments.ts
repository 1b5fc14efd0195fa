import type { FoundCommand } from './find-command.ts';
import { useLine } from './help.ts';
import { longFlag, type ReadFlags } from './read-flags.ts';

/** Returns a warning about words that the command ignores, or that it reads otherwise than a person expects. */
export function argumentWarning(found: FoundCommand, read: ReadFlags): string | undefined {
  const warning = detachedValue(found) ?? ignoredArguments(found, read);
  return warning === undefined ? undefined : `Warning: ${warning}`;
}

function detachedValue({ flags, rest }: FoundCommand): string | undefined {
  for (const [position, word] of rest.entries()) {
    if (word === '--') break;
    const value = rest[position + 1];
    const isSwitch = word.startsWith('--') && longFlag(flags, word.slice(2))?.kind === 'bool';
    if (isSwitch && (value === 'true' || value === 'false')) {
      return `"${value}" counts as an argument, not as the value of ${word}.\nWrite ${word}=${value}.`;
    }
  }
  return undefined;
}

function ignoredArguments({ command, path }: FoundCommand, { args, argsBeforeDashes }: ReadFlags): string | undefined {
  const { usedArguments } = command;
  if (usedArguments === undefined) return undefined;
  // If the usage has `--`, the words after it are a program to run.
  const own = command.usage?.includes('[--]') ? args.slice(0, argsBeforeDashes) : args;
  if (own.length <= usedArguments.count) return undefined;
  const ignored = JSON.stringify(own.slice(usedArguments.count).join(' '));
  return `${command.name} ignores ${ignored}.\n${usedArguments.advice?.(own) ?? `Usage: ${useLine(command, path)}`}`;
}
