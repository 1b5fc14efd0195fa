/*
 * `npm start` and `npx` run a command with `sh -c`, and pass SIGTERM and SIGINT only to that shell. Debian's shell does
 * not replace itself with the command, so it ends at the signal and leaves the command running.
 */
import type { EventEmitter } from 'node:events';
import { readFileSync } from 'node:fs';

const checkMs = 200;

/** The bundles of the commands share no module, so they talk through the process. */
const signalEvent = 'quorate:signal';
const events: EventEmitter = process;

/**
 * Tells whether a process is the shell of a package manager, and waits for its command. Such a shell ends before the
 * command only at a signal.
 * @param words the command line of the process
 * @param script the script that the package manager runs
 */
export function isWaitingShell(words: readonly string[], script: string): boolean {
  const [, option, command = ''] = words;
  const operators = command.replace(/'[^']*'|"(?:\\.|[^"\\])*"|\\./gs, '');
  return option === '-c' && command.startsWith(script) && !/(?<![&<>])&(?!&)/.test(operators);
}

function commandLineOf(pid: number): string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
  } catch {
    return [];
  }
}

/** Sends SIGTERM to this process when its parent ends, but only if that parent is the waiting shell of npm. */
export function endWithNpmShell(): void {
  const { ppid: parent, env } = process;
  if (!env.npm_lifecycle_script || process.platform !== 'linux') return;
  if (!isWaitingShell(commandLineOf(parent), env.npm_lifecycle_script)) return;
  let hasEnded = false;
  const timer = setInterval(() => {
    // A signal for the whole process group has one more interval to arrive here.
    if (hasEnded) {
      clearInterval(timer);
      process.kill(process.pid, 'SIGTERM');
    }
    hasEnded = process.ppid !== parent;
  }, checkMs).unref();
  events.once(signalEvent, () => clearInterval(timer));
}

/**
 * Reports that this process has got a signal that may also have ended the shell. A further SIGTERM would interrupt an
 * orderly stop, or stop a member under `nohup`.
 */
export const noteSignal = (): void => void events.emit(signalEvent);
