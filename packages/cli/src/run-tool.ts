import type { Program } from './command-line/command.ts';
import { ownProgram } from './command-line/own-program.ts';
import { ownArguments } from './command-line/words.ts';
import { applySignalPolicy } from './signal-policy.ts';

/** The launcher adds the names of etcd's tools when it is started under them. */
export type ToolName = 'ctl' | 'etcdctl' | 'utl' | 'etcdutl';

/** Runs `ctl` or `utl`. @returns the exit code */
export async function runTool(name: ToolName, args: readonly string[], program: Program): Promise<number> {
  const shownName = name.startsWith('etcd') ? name : `quorate ${name}`;
  const loadCtl = () => import('./ctl/main.ts');
  if (name.endsWith('ctl')) return (await loadCtl()).runCtl(shownName, args, program);
  return (await import('./utl/main.ts')).runUtl(shownName, args, program, async () => (await loadCtl()).tree);
}

/**
 * Runs the command line of this process, which begins with the name of a tool. The bundle of this module loads faster
 * than `quorate` itself.
 */
export async function runOwnTool(): Promise<void> {
  applySignalPolicy();
  const [name, ...args] = ownArguments();
  process.exitCode = await runTool(name as ToolName, args, ownProgram());
}
