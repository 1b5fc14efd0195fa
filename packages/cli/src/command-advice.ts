import { nearestName } from 'quorate/config';
import { didYouMean, suggestCommands } from './command-line/suggest-command.ts';
import { commandNames } from './command-names.ts';

/** A member gets the function as an argument, so that its bundle does not contain all other commands. */
export type CommandAdvisor = typeof adviceForCommand;

/** Says what to write instead of a word that is not a command of `quorate`. */
export async function adviceForCommand(word: string, rest: readonly string[]): Promise<string> {
  if (/^(?:start|run|serve|server|up)$/.test(word)) return 'A member starts without a command: quorate [flags]';
  const tools = await Promise.all([import('./ctl/main.ts'), import('./utl/main.ts'), import('./backup/main.ts')]);
  const trees = tools.map(({ tree }) => tree);
  const nearest =
    nearestName(word.toLowerCase(), commandNames) ??
    commandNames.find((name) => word.length > 3 && name.includes(word));
  const suggestions =
    [suggestCommands(trees, 'quorate', word), nearest === undefined ? [] : [`quorate ${nearest}`]].find(
      ({ length }) => length > 0,
    ) ?? [];
  // Of `ctl snapshot` and `utl snapshot`, the next word selects one.
  const fitting = suggestions.filter((command) =>
    suggestCommands(trees, command, rest[0] ?? '').includes(`${command} ${rest[0]}`),
  );
  return didYouMean(fitting.length > 0 ? fitting : suggestions, rest) ?? '"quorate help" lists the commands.';
}
