import { shellWord } from '@quorate/text-formats';
import type { Invocation } from '../command-line/command.ts';

/** The output may end up in a log. */
const secretNames = ['user', 'password'];
/** A restore of the backup uses none of these flags. */
const otherSourceNames = ['backup', 'salvage', 'combine'];

/** Returns the command line of this run, in which these words replace the flags of the same names. */
export function repeatCommand(
  { flags, args, tree }: Invocation,
  words: readonly string[],
  omitted: readonly string[] = [],
): string {
  const names = words.map((word) => /^--([\w-]+)/.exec(word)?.[1]);
  const dropped = [...names, ...omitted, ...secretNames, ...(names.includes('keep') ? otherSourceNames : [])];
  const kept = (tree.root.flags ?? [])
    .filter(({ name }) => flags.isSet(name) && !dropped.includes(name))
    .map(({ name, kind }) =>
      kind === 'bool' && flags.isOn(name) ? `--${name}` : `--${name}=${shellWord(flags.text(name))}`,
    );
  const settings = args.map((word) => {
    const [name = ''] = /^--[\w-]+=/.exec(word) ?? [];
    return name + shellWord(word.slice(name.length));
  });
  return ['quorate recover', ...words, ...kept, ...settings].join(' ');
}

/** Returns the lines that offer each choice as a command. */
export function choiceLines(
  invocation: Invocation,
  choices: readonly { readonly flags: readonly string[]; readonly effect: string }[],
): string[] {
  return choices.flatMap(({ flags, effect }) => [`This command ${effect}:`, `  ${repeatCommand(invocation, flags)}`]);
}
