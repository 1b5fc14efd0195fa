import { basename } from 'node:path';
import { ownArguments } from './command-line/words.ts';
import { endOnSignals } from './end-on-signals.ts';
import { planLaunch } from './launch-plan.ts';
import { canRelaunch, relaunch } from './relaunch.ts';
import { run } from './run.ts';

/** Runs the single file. That is a CommonJS script, which cannot wait for the command as main.ts does. */
export function runSingleFile(): void {
  const { argv0, env, pid, versions } = process;
  const isRelaunched = env.QUORATE_RELAUNCHED_PID === String(pid);
  // Under the names of etcd's programs, which are links to the file, it is that program.
  const name = basename(argv0, '.exe');
  const args = /^etcd(ctl|utl)?$/.test(name) && !isRelaunched ? [name, ...ownArguments()] : ownArguments();
  const plan = isRelaunched ? undefined : planLaunch(args, { ...env, QUORATE_NODE_OPTIONS: undefined }, versions);
  // The file contains its other options. It accepts the size of the heap only from a variable.
  const heapOption = plan?.nodeOptions.find((option) => option.startsWith('--max-semi-space-size'));
  if (plan !== undefined && heapOption !== undefined && canRelaunch(args)) {
    const own = { NODE_OPTIONS: `${heapOption} ${env.NODE_OPTIONS ?? ''}`, QUORATE_RELAUNCHED_PID: String(pid) };
    relaunch({ ...plan, variables: { ...plan.variables, ...own } }, argv0, args);
  }
  endOnSignals();
  void run(args);
}
