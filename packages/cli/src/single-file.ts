import { basename } from 'node:path';
import { ownArguments } from './command-line/words.ts';
import { planLaunch } from './launch-plan.ts';
import { canRelaunch, relaunch } from './relaunch.ts';
import { run } from './run.ts';
import { applySignalPolicy } from './signal-policy.ts';

/** Runs the single file. That is a CommonJS script, which cannot wait for the command as main.ts does. */
export function runSingleFile(): void {
  applySignalPolicy();
  const { argv0, env, pid, versions } = process;
  const isRelaunched = env.QUORATE_RELAUNCHED_PID === String(pid);
  // Under the names of etcd's programs, which are links to the file, it is that program.
  const name = basename(argv0, '.exe');
  const args = /^etcd(ctl|utl)?$/.test(name) && !isRelaunched ? [name, ...ownArguments()] : ownArguments();
  const plan = isRelaunched ? undefined : planLaunch(args, { ...env, QUORATE_NODE_OPTIONS: undefined }, versions);
  // The file contains its other options. It accepts these ones only from a variable.
  const options = plan?.nodeOptions.filter((option) => /^--(max-|disable-sigusr1)/.test(option)).join(' ');
  if (plan !== undefined && options !== '' && canRelaunch(args)) {
    const own = { NODE_OPTIONS: `${options} ${env.NODE_OPTIONS ?? ''}`, QUORATE_RELAUNCHED_PID: String(pid) };
    relaunch({ ...plan, variables: { ...plan.variables, ...own } }, argv0, args);
  }
  void run(args);
}
