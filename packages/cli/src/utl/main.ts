import type { CommandTree, Program } from '../command-line/command.ts';
import { runCommand } from '../command-line/run-command.ts';
import { commands } from './commands.ts';

export const tree: CommandTree = {
  program: 'quorate utl',
  root: commands,
  help: { hidesRootFlags: false, repeatsErrors: true },
};

/**
 * Runs `etcdutl` with these arguments.
 * @param loadCtl returns the commands of `etcdctl`, which the advice for an unknown command may name
 * @returns the exit code
 */
export function runUtl(
  programName: string,
  args: readonly string[],
  program: Program,
  loadCtl: () => Promise<CommandTree>,
): Promise<number> {
  const related = async () => ({ ...(await loadCtl()), program: programName.replace(/utl$/, 'ctl') });
  return runCommand({ ...tree, program: programName, related }, args, program);
}
