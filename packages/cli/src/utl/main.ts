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
  const related = async () => ({
    ...(await import('../ctl/main.ts')).tree,
    program: programName.replace(/utl$/, 'ctl'),
  });
  return runCommand({ ...tree, program: programName, related }, args, program);
}
