import { ownProgram } from '../command-line/own-program.ts';
import { ownArguments } from '../command-line/words.ts';
import { applySignalPolicy } from '../signal-policy.ts';
import { runCtl } from './main.ts';

/**
 * Runs the command line of this process, which begins with `ctl` or `etcdctl`. The bundle of this module loads faster
 * than `quorate` itself.
 */
export async function run(): Promise<void> {
  applySignalPolicy();
  const [name = '', ...args] = ownArguments();
  process.exitCode = await runCtl(name === 'ctl' ? 'quorate ctl' : name, args, ownProgram());
}
