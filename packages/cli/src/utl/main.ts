import type { CommandTree, Program } from '../command-line/command.ts';
import { runCommand } from '../command-line/run-command.ts';
import { commands } from './commands.ts';

export const tree: CommandTree = {
  program: 'quorate utl',
  root: commands,
  help: { hidesRootFlags: false, repeatsErrors: true },
};

/** Runs `etcdutl` with these arguments. @returns the exit code */
export function runUtl(programName: string, args: readonly string[], program: Program): Promise<number> {
  return runCommand({ ...tree, program: programName }, args, program);
}
