import { type Command, ExitError, exitCodes, SilentExit } from './command.ts';
import { findCommand } from './find-command.ts';
import { helpText, usageText } from './help.ts';

/** The command `help`, which shows what `--help` shows. */
export function helpCommand(group?: string): Command {
  return {
    name: 'help',
    usage: '[command]',
    summary: 'Shows the help of a command',
    ...(group === undefined ? {} : { group }),
    run: async ({ program, args, tree }) => {
      const found = findCommand(tree.root, tree.program, args);
      const isUnknown = found.isRoot && args.length > 0;
      if (!isUnknown) {
        program.stdout.write(helpText(found, tree.help));
        return;
      }
      if (program.stderr.isTTY === true) {
        const { explainUnknownCommand } = await import('./explain-mistake.ts');
        const explanation = await explainUnknownCommand(
          tree,
          { ...found, rest: [...args, '--help'] },
          args[0] as string,
        );
        throw new ExitError(exitCodes.failure, 'unknown help topic', explanation);
      }
      program.stderr.write(`Unknown help topic ${JSON.stringify(args.join(' '))}\n${usageText(found, tree.help)}`);
      throw new SilentExit(exitCodes.failure);
    },
  };
}
