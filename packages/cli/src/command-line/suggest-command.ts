import { listed, shellWord } from '@quorate/text-formats';
import { nearestName } from 'quorate/config';
import type { Command, CommandTree } from './command.ts';

interface Place {
  readonly command: Command;
  /** The names of the program and of the commands above this command. */
  readonly parent: string;
}

function placesBelow({ commands = [] }: Command, parent: string): Place[] {
  return commands
    .filter(({ isLegacy }) => isLegacy !== true)
    .flatMap((command) => [{ command, parent }, ...placesBelow(command, `${parent} ${command.name}`)]);
}

const depthOf = ({ parent }: Place): number => parent.split(' ').length;

/**
 * Returns the full names of the commands that a person may have meant with an unknown word.
 * @param parent the names before the word, beginning with the program
 */
export function suggestCommands(trees: readonly CommandTree[], parent: string, word: string): string[] {
  const places = trees.flatMap(({ root, program }) => placesBelow(root, program));
  const siblings = places.filter((place) => place.parent === parent);
  const name = word.toLowerCase();
  const answersTo = ({ command }: Place): boolean =>
    command.name === name || command.suggestFor?.includes(name) === true;
  const group = parent.slice(trees.find(({ program }) => parent.startsWith(program))?.program.length ?? parent.length);
  const elsewhere = places.filter((place) => place.parent.endsWith(group) && answersTo(place));
  const nearest = nearestName(
    name,
    siblings.map(({ command }) => command.name),
  );
  const ranks = [
    siblings.filter(answersTo),
    elsewhere.filter((place) => depthOf(place) === Math.min(...elsewhere.map(depthOf))),
    siblings.filter(({ command }) => command.name.startsWith(name)),
    siblings.filter(({ command }) => command.name === nearest),
  ];
  return (ranks.find((rank) => rank.length > 0) ?? []).map((place) => `${place.parent} ${place.command.name}`);
}

/** Returns the sentence that suggests commands. A single command gets the remaining arguments, so it can be copied. */
export function didYouMean(commands: readonly string[], rest: readonly string[]): string | undefined {
  if (commands.length === 0) return undefined;
  if (commands.length > 1)
    return `Did you mean ${listed(
      commands.map((command) => `"${command}"`),
      'or',
    )}?`;
  const words = rest.map((word) => (/^[\w.,/:@=-]+$/.test(word) ? word : shellWord(word)));
  return `Did you mean: ${[...commands, ...words].join(' ')}`;
}
