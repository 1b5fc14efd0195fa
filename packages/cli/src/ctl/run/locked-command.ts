import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import type { Timer } from '@quorate/base';
import { nodeClock } from '@quorate/base/node';
import type { Lock } from '@quorate/client';
import { ExitError, exitCodes } from '../../command-line/command.ts';
import { ChildCommand } from './child-command.ts';

/** The command gets SIGTERM and SIGKILL when only these shares of the TTL are left. */
const terminateShare = 1 / 5;
const killShare = 1 / 20;
/** Timers stand still while the machine sleeps. */
const checkMsMax = 250;

/** Kills the command `$1` and, on Linux, the processes with the variable `$2`, if its input ends without a line. */
const watchdogScript = `read -r _ && exit
kill -s KILL -- "$1" "-$1"
for _ in 1 2 3; do kill -s KILL $(grep -lasF -e "$2" /proc/[0-9]*/environ | cut -d/ -f3); done`;

/**
 * Runs a command, and ends it with its children before another client can hold the lock.
 * @throws ExitError unless the command has succeeded while it had the lock
 */
export async function runLocked(lock: Lock, command: readonly string[], env: NodeJS.ProcessEnv): Promise<void> {
  if (!lock.isHeld) throw new ExitError(exitCodes.failure, 'lock lost on init');
  // The name has the lease, so that the command of an inner lock keeps the variable of the outer lock too.
  const variable = `QUORATE_LOCK_${lock.lease.id.toString(16)}`;
  const mark = `${variable}=1`;
  const child = new ChildCommand(command, { ...env, [variable]: '1' }, mark);
  const dismissWatchdog = startWatchdog(child.pid, mark);
  const guard = endWithLock(lock, child);
  const { code, signal } = await child.ended
    .catch((error: NodeJS.ErrnoException) => {
      const missing = `exec: ${JSON.stringify(command[0])}: executable file not found in $PATH`;
      throw new ExitError(exitCodes.failure, error.code === 'ENOENT' ? missing : String(error));
    })
    .finally(() => {
      guard.stop();
      dismissWatchdog();
    });
  if (guard.hasIntervened() || !lock.isHeld)
    throw new ExitError(exitCodes.failure, 'the lock is lost, and the command may not have finished', {
      advice: 'Check the connection to the cluster. With a larger --ttl, the lock outlasts a longer outage.',
    });
  if (code === null) throw new ExitError(255, `signal: ${signalText(signal)}`);
  if (code !== 0) throw new ExitError(code, `exit status ${code}`);
}

function endWithLock(lock: Lock, child: ChildCommand) {
  let sent: 'nothing' | 'SIGTERM' | 'SIGKILL' = 'nothing';
  let timer: Timer | undefined;
  const check = () => {
    timer?.cancel();
    if (sent === 'SIGKILL') return;
    const { remainingMs, ttlSeconds } = lock.lease;
    const leftMs = remainingMs - ttlSeconds * 1000 * (sent === 'nothing' ? terminateShare : killShare);
    if (leftMs > 0) {
      timer = nodeClock.setTimer(Math.min(checkMsMax, Math.ceil(leftMs)), check);
      return;
    }
    sent = sent === 'nothing' && remainingMs > 0 ? 'SIGTERM' : 'SIGKILL';
    void (sent === 'SIGTERM' ? child.terminate() : child.kill());
    check();
  };
  lock.signal.addEventListener('abort', check);
  check();
  const stop = () => {
    timer?.cancel();
    lock.signal.removeEventListener('abort', check);
  };
  return { stop, hasIntervened: () => sent !== 'nothing' };
}

/** Starts a process that outlives this one, in case this one is killed. Returns a function that ends it. */
function startWatchdog(pid: number | undefined, mark: string): () => void {
  // On Windows, the children of Node.js end with it.
  if (pid === undefined || process.platform === 'win32') return () => {};
  const watchdog = spawn('/bin/sh', ['-c', watchdogScript, 'quorate-lock', String(pid), mark], {
    env: { PATH: process.env.PATH },
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  // A container may have no shell.
  for (const emitter of [watchdog, watchdog.stdin]) emitter.on('error', () => {});
  return () => void watchdog.stdin.end('\n');
}

const signalTexts: Readonly<Record<string, string>> = {
  SIGHUP: 'hangup',
  SIGINT: 'interrupt',
  SIGKILL: 'killed',
  SIGPIPE: 'broken pipe',
  SIGSEGV: 'segmentation fault',
  SIGTERM: 'terminated',
};

const signalText = (signal: NodeJS.Signals | null): string =>
  signalTexts[signal ?? ''] ?? `signal ${constants.signals[signal ?? 'SIGTERM']}`;
