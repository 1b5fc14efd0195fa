import type { Command, CommandTree, Program } from '../command-line/command.ts';
import { runCommand } from '../command-line/run-command.ts';
import { commands as utlCommands } from '../utl/commands.ts';
import { accessCommands } from './commands/access.ts';
import { clusterCommands } from './commands/cluster.ts';
import { extraCommands } from './commands/extras.ts';
import { keyCommands } from './commands/keys.ts';
import { toolCommands } from './commands/tools.ts';
import { globalFlags } from './global-flags.ts';

const root: Command = {
  name: 'etcdctl',
  summary: 'Reads, writes and manages a cluster of etcd or Quorate.',
  sharedFlags: globalFlags,
  commands: [
    ...keyCommands,
    ...clusterCommands,
    ...toolCommands.slice(0, 2),
    ...accessCommands,
    ...toolCommands.slice(2),
    ...extraCommands,
  ],
};

export const tree: CommandTree = { program: 'quorate ctl', root, help: { hidesRootFlags: true } };

/** Runs `etcdctl` with these arguments. @returns the exit code */
export function runCtl(programName: string, args: readonly string[], program: Program): Promise<number> {
  const footer = `Use "${programName} options" for a list of global command-line options (applies to all commands).`;
  const related = async () => ({ ...tree, program: programName.replace(/ctl$/, 'utl'), root: utlCommands });
  return runCommand({ program: programName, root, help: { ...tree.help, footer }, related }, args, program);
}
