import type { LaunchPlan } from './launch-plan.ts';

/** Node.js passes on neither inherited files nor arguments that are not UTF-8. */
export const canRelaunch = (args: readonly string[]): boolean =>
  !args.some((arg) => /\/(dev|proc\/self)\/fd\/|\ufffd/.test(arg));

/**
 * Replaces this process by the same program with other arguments. It returns only on Windows.
 * @param name the first word of the new command line
 */
export function relaunch({ variables, wrapper }: LaunchPlan, name: string, args: readonly string[]): void {
  if (process.platform === 'win32') return;
  const start = wrapper.length === 0 ? [name] : [...wrapper, process.execPath];
  process.execve?.(wrapper[0] ?? process.execPath, [...start, ...args], { ...process.env, ...variables });
}
